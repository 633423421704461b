"""A correct service with the library's defaults, for advice.mjs. It sends and reads RATE records per second."""

import itertools
import os
import time

from confluent_kafka import Consumer, Producer

settings = {"bootstrap.servers": os.environ["BOOTSTRAP"]}
producer = Producer(settings)
consumer = Consumer({**settings, "group.id": "billing"})
consumer.subscribe(["orders"])
print("ready", flush=True)
start = time.monotonic()
for number in itertools.count():
    producer.produce("orders", key=f"customer-{number % 40}", value="two apples")
    producer.poll(0)
    consumer.consume(100, 0)
    time.sleep(max(0, start + number / int(os.environ["RATE"]) - time.monotonic()))
