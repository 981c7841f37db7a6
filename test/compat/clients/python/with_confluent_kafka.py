"""The confluent-kafka driver. Arguments after those of consume are consumer configs (NAME=VALUE)."""

import sys
import time

import confluent_kafka
from confluent_kafka.admin import AdminClient, NewTopic

import driver


def connection(bootstrap):
    config = {"bootstrap.servers": bootstrap}
    if not driver.ca:
        return config
    config["ssl.ca.location"] = driver.ca
    if driver.key_pair:
        return config | {"security.protocol": "SSL", "ssl.certificate.location": driver.key_pair, "ssl.key.location": driver.key_pair}
    config |= {"security.protocol": "SASL_SSL", "sasl.mechanism": driver.mechanism}
    if driver.mechanism == "OAUTHBEARER":
        return config | {"oauth_cb": lambda _: (driver.secret, time.time() + 3600)}
    return config | {"sasl.username": driver.user, "sasl.password": driver.secret}


def version(_):
    print(confluent_kafka.__version__)


def create(bootstrap, topic, replicas):
    admin = AdminClient(connection(bootstrap))
    admin.create_topics([NewTopic(topic, 3, int(replicas))])[topic].result()


def produce(bootstrap, topic, first, end):
    send(confluent_kafka.Producer(connection(bootstrap)), topic, first, end)


def send(producer, topic, first, end):
    results = []
    for n in range(int(first), int(end)):
        producer.produce(topic, key=str(n), value=str(n), on_delivery=lambda error, _: results.append(error))
    producer.flush()
    for error in filter(None, results):
        raise confluent_kafka.KafkaException(error)


def transact(bootstrap, topic, name):
    producer = confluent_kafka.Producer(connection(bootstrap) | {"transactional.id": name})
    consumer = confluent_kafka.Consumer(connection(bootstrap) | {"group.id": name})
    producer.init_transactions()
    driver.execute(
        begin=producer.begin_transaction,
        send=lambda first, end: send(producer, topic, first, end),
        offset=lambda n: producer.send_offsets_to_transaction([confluent_kafka.TopicPartition(name, 0, n)], consumer.consumer_group_metadata()),
        commit=producer.commit_transaction,
        abort=producer.abort_transaction,
    )


def consume(bootstrap, topic, group, *options):
    config = connection(bootstrap) | {"group.id": group, "auto.offset.reset": "earliest"}
    consumer = confluent_kafka.Consumer(config | dict(option.split("=") for option in options))
    consumer.subscribe([topic])
    while not driver.stopping:
        message = consumer.poll(0.5)
        if message is None:
            continue
        if message.error():
            print(message.error(), file=sys.stderr)
        else:
            print("record", message.value().decode())
    consumer.close()


def list_groups(bootstrap):
    admin = AdminClient(connection(bootstrap))
    for group in admin.list_consumer_groups().result().valid:
        print(group.group_id)


def describe(bootstrap, group):
    admin = AdminClient(connection(bootstrap))
    print(len(admin.describe_consumer_groups([group])[group].result().members))


def delete(bootstrap, group):
    admin = AdminClient(connection(bootstrap))
    admin.delete_consumer_groups([group])[group].result()


driver.main(globals() | {"list": list_groups})
