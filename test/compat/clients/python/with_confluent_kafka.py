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
    producer = confluent_kafka.Producer(connection(bootstrap))
    results = []
    for n in range(int(first), int(end)):
        producer.produce(topic, key=str(n), value=str(n), on_delivery=lambda error, _: results.append(error))
    producer.flush()
    for error in filter(None, results):
        raise confluent_kafka.KafkaException(error)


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


def transaction(bootstrap):
    """Initializes a transactional producer and prints the error, if any."""
    try:
        confluent_kafka.Producer({"bootstrap.servers": bootstrap, "transactional.id": "compat"}).init_transactions(60)
        print("no exception")
    except confluent_kafka.KafkaException as e:
        print("fatal" if e.args[0].fatal() else "not fatal", e)


driver.main(globals() | {"list": list_groups})
