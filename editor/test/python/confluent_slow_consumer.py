import time

from confluent_kafka import Consumer, Producer

CONFIG = {"bootstrap.servers": "localhost:9092"}

producer = Producer(CONFIG)
producer.produce("single", "tea")
producer.flush()

limits = {"session.timeout.ms": 6000, "max.poll.interval.ms": 6000}
consumer = Consumer(
    {**CONFIG, **limits, "group.id": "slow", "auto.offset.reset": "earliest", "enable.auto.commit": False}
)
consumer.subscribe(["single"], on_assign=lambda *_: print("assigned"), on_lost=lambda *_: print("lost"))
print(consumer.poll(20).value())
time.sleep(8)
print(consumer.poll(20).error().name())
print("again:", consumer.poll(20).value())
consumer.close()
