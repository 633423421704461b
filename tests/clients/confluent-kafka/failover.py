"""The failover test (see tests/clients/README.md) with confluent-kafka, which uses librdkafka."""
import json
import os
import time

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic

TOPIC, SECONDS = "failover", 25
COMMON = {"bootstrap.servers": os.environ["BOOTSTRAP"], "client.id": TOPIC}

admin = AdminClient(COMMON)
admin.create_topics([NewTopic(TOPIC, num_partitions=3)])[TOPIC].result(30)

acknowledged = []
found = {}


def note(error, message):
    if error is None:
        acknowledged.append(message.value().decode())


consumer = Consumer(COMMON | {"group.id": TOPIC, "auto.offset.reset": "earliest", "session.timeout.ms": 10_000})
consumer.subscribe([TOPIC])


def read(seconds):
    message = consumer.poll(seconds)
    if message is not None and not message.error():
        found[f"{message.partition()}-{message.offset()}"] = message.value().decode()


producer = Producer(COMMON | {"enable.idempotence": True})
print("ready", flush=True)
start = time.monotonic()
sent = 0
while (elapsed := time.monotonic() - start) < SECONDS:
    if sent < elapsed * 200:
        producer.produce(TOPIC, value=str(sent), on_delivery=note)
        sent += 1
    producer.poll(0)
    read(0.005)
assert producer.flush(60) == 0, "some records have no outcome"
deadline = time.monotonic() + 60
while len(set(found.values())) < len(acknowledged) and time.monotonic() < deadline:
    read(0.1)
consumer.close()
print(json.dumps({"acknowledged": acknowledged, "found": found}))
