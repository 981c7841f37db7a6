"""The kafka-python driver."""

import kafka
from kafka.admin import NewTopic
from kafka.net.sasl.oauth import AbstractTokenProvider

import driver


class Token(AbstractTokenProvider):
    def token(self):
        return driver.secret


def connection(bootstrap):
    return {"bootstrap_servers": bootstrap.split(",")} | driver.login(Token())


def admin(bootstrap):
    return kafka.KafkaAdminClient(**connection(bootstrap))


def version(_):
    print(kafka.__version__)


def create(bootstrap, topic, replicas):
    admin(bootstrap).create_topics([NewTopic(topic, 3, int(replicas))])


def produce(bootstrap, topic, first, end):
    producer = kafka.KafkaProducer(**connection(bootstrap))
    send(producer, topic, first, end)
    producer.close()


def send(producer, topic, first, end):
    sent = [producer.send(topic, key=b"%d" % n, value=b"%d" % n) for n in range(int(first), int(end))]
    for result in sent:
        result.get()


def transact(bootstrap, topic, name):
    producer = kafka.KafkaProducer(**connection(bootstrap), transactional_id=name)
    producer.init_transactions()
    driver.execute(
        begin=producer.begin_transaction,
        send=lambda first, end: send(producer, topic, first, end),
        offset=lambda n: producer.send_offsets_to_transaction({kafka.TopicPartition(name, 0): kafka.OffsetAndMetadata(n, "", -1)}, name),
        commit=producer.commit_transaction,
        abort=producer.abort_transaction,
    )


def consume(bootstrap, topic, group, *options):
    consumer = kafka.KafkaConsumer(topic, **connection(bootstrap), **driver.isolation(options), group_id=group, auto_offset_reset="earliest")
    while not driver.stopping:
        for messages in consumer.poll(timeout_ms=500).values():
            for message in messages:
                print("record", message.value.decode())
    consumer.close()


def list_groups(bootstrap):
    for group in admin(bootstrap).list_groups():
        print(group["group_id"])


def describe(bootstrap, group):
    print(len(admin(bootstrap).describe_groups([group])[group]["members"]))


def delete(bootstrap, group):
    print(admin(bootstrap).delete_groups([group]))


driver.main(globals() | {"list": list_groups})
