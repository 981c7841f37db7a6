"""The aiokafka driver. aiokafka cannot delete groups."""

import contextlib

import aiokafka
from aiokafka.abc import AbstractTokenProvider
from aiokafka.admin import AIOKafkaAdminClient, NewTopic

import driver


class Token(AbstractTokenProvider):
    async def token(self):
        return driver.secret


def connection(bootstrap):
    return {"bootstrap_servers": bootstrap} | driver.login(Token())


@contextlib.asynccontextmanager
async def connect_admin(bootstrap):
    admin = AIOKafkaAdminClient(**connection(bootstrap))
    await admin.start()
    yield admin
    await admin.close()


def version(_):
    print(aiokafka.__version__)


async def create(bootstrap, topic, replicas):
    async with connect_admin(bootstrap) as admin:
        print(await admin.create_topics([NewTopic(topic, 3, int(replicas))]))


async def produce(bootstrap, topic, first, end):
    async with aiokafka.AIOKafkaProducer(**connection(bootstrap)) as producer:
        await send(producer, topic, first, end)


async def send(producer, topic, first, end):
    for n in range(int(first), int(end)):
        await producer.send_and_wait(topic, key=b"%d" % n, value=b"%d" % n)


async def transact(bootstrap, topic, name):
    async with aiokafka.AIOKafkaProducer(**connection(bootstrap), transactional_id=name) as producer:
        for action in driver.instructions(
            begin=producer.begin_transaction,
            send=lambda first, end: send(producer, topic, first, end),
            offset=lambda n: producer.send_offsets_to_transaction({aiokafka.TopicPartition(name, 0): n}, name),
            commit=producer.commit_transaction,
            abort=producer.abort_transaction,
        ):
            await action


async def consume(bootstrap, topic, group, *options):
    settings = connection(bootstrap) | driver.isolation(options)
    async with aiokafka.AIOKafkaConsumer(topic, **settings, group_id=group, auto_offset_reset="earliest") as consumer:
        while not driver.stopping:
            for messages in (await consumer.getmany(timeout_ms=500)).values():
                for message in messages:
                    print("record", message.value.decode())


async def list_groups(bootstrap):
    async with connect_admin(bootstrap) as admin:
        for group in await admin.list_consumer_groups():
            print(group[0])


async def describe(bootstrap, group):
    async with connect_admin(bootstrap) as admin:
        (response,) = await admin.describe_consumer_groups([group])
        print(len(response.to_object()["groups"][0]["members"]))


driver.main(globals() | {"list": list_groups})
