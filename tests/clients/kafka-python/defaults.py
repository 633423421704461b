"""A correct service with the library's defaults, for advice.mjs. It sends and reads RATE records per second."""

import itertools
import os
import threading
import time

from kafka import KafkaConsumer, KafkaProducer

SERVERS = os.environ["BOOTSTRAP"]


def consume():
    for _ in KafkaConsumer("orders", bootstrap_servers=SERVERS, group_id="billing"):
        pass


threading.Thread(target=consume).start()
producer = KafkaProducer(bootstrap_servers=SERVERS)
print("ready", flush=True)
start = time.monotonic()
for number in itertools.count():
    producer.send("orders", key=f"customer-{number % 40}".encode(), value=b"two apples")
    time.sleep(max(0, start + number / int(os.environ["RATE"]) - time.monotonic()))
