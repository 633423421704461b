import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

CONFIG = {"bootstrap.servers": "localhost:9092"}

producer = Producer(CONFIG)
for number in range(3):
    producer.produce("single", str(number))
    producer.produce("orders", str(number), partition=number)
producer.flush()


def start(group, config={}):
    return Consumer({**CONFIG, "group.id": group, "auto.offset.reset": "earliest", **config})


with start("nothing-done", {"enable.auto.commit": False}) as consumer:
    consumer.subscribe(["single"])
    print(len(consumer.consume(3, 20)))
    try:
        consumer.commit(offsets=[], asynchronous=False)
    except KafkaException as error:
        print(error.args[0].name())

with start("assigned") as consumer:
    for partition in range(2):
        consumer.assign([TopicPartition("orders", partition)])
        print(consumer.poll(20).partition())


def join_briefly():
    time.sleep(3)
    with start("rebalanced") as second:
        second.subscribe(["out"])
        second.poll(3)


threading.Thread(target=join_briefly).start()
with start("rebalanced", {"heartbeat.interval.ms": 500}) as consumer:
    consumer.subscribe(["single"])
    deadline = time.time() + 12
    offsets = []
    while time.time() < deadline:
        offsets += [message.offset() for message in consumer.consume(100, 10)]
    print("a rebalance within a batch:", offsets)
