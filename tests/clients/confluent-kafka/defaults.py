"""A correct service with the library's defaults, for advice.mjs. It sends and reads RATE records per second.

With FAULTS=stuck, the handler of one record never returns, while the producer continues.
"""

import itertools
import os
import time

from confluent_kafka import Consumer, Producer

settings = {"bootstrap.servers": os.environ["BOOTSTRAP"]}
producer = Producer(settings)
consumer = Consumer({**settings, "group.id": "billing", "client.rack": os.environ.get("RACK", "")})
consumer.subscribe(["orders"])
print("ready", flush=True)
start = time.monotonic()
is_stuck = False
for number in itertools.count():
    producer.produce("orders", key=f"customer-{number % 40}", value=str(number))
    producer.poll(0)
    if os.environ.get("FAULTS") != "stuck":
        consumer.consume(100, 0)
    elif not is_stuck:
        record = consumer.poll(0)
        is_stuck = record is not None and int(record.value()) == 50
    time.sleep(max(0, start + number / int(os.environ["RATE"]) - time.monotonic()))
