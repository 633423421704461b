"""The service of tests/web/live.spec.mjs, with librdkafka's defaults."""

import os
import select
import sys

from confluent_kafka import Consumer, Producer

servers = {"bootstrap.servers": os.environ["BOOTSTRAP"]}
producer = Producer({**servers, "client.id": "shop"})
consumer = Consumer({**servers, "client.id": "biller", "group.id": "billing", "auto.offset.reset": "earliest"})
consumer.subscribe(["orders"])
sent = 0
while True:
    consumer.poll(0.05)
    if not select.select([sys.stdin], [], [], 0)[0]:
        continue
    line = sys.stdin.readline()
    if not line:
        break
    for _ in range(int(line)):
        producer.produce("orders", key=f"key-{sent}", value=f"<b>order {sent}</b>")
        sent += 1
    producer.flush()
    print(sent, flush=True)
consumer.close()
