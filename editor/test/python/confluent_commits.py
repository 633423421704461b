import time

from confluent_kafka import Consumer, Producer, TopicPartition

CONFIG = {"bootstrap.servers": "localhost:9092"}
PARTITION = TopicPartition("single", 0)

producer = Producer(CONFIG)
for number in range(10):
    producer.produce("single", str(number), "key", headers={"number": str(number)} if number else None)
producer.flush()


def start(group, config):
    consumer = Consumer({**CONFIG, "group.id": group, "auto.offset.reset": "earliest", **config})
    consumer.subscribe(["single"])
    return consumer


def committed(consumer):
    return consumer.committed([PARTITION])[0].offset


# By default, a timer commits a message while the program still works on it.
consumer = start("default", {"auto.commit.interval.ms": 1000})
message = consumer.poll(20)
print(message.topic(), message.partition(), message.offset(), message.key(), message.value(), message.headers())
time.sleep(3)
print("in the background:", committed(consumer))
print(consumer.poll(1).headers(), len(message), consumer.position([PARTITION])[0].offset)
consumer.close()

consumer = start("stored", {"auto.commit.interval.ms": 1000, "enable.auto.offset.store": False})
first, second, third = consumer.consume(3, 20)
time.sleep(2)
print("nothing is stored:", committed(consumer))
consumer.store_offsets(second)
time.sleep(2)
print("stored:", committed(consumer))
consumer.close()

on_commit = lambda error, partitions: print("on_commit", error, [(it.partition, it.offset) for it in partitions])
consumer = start("manual", {"enable.auto.commit": False, "on_commit": on_commit})
message = consumer.poll(20)
consumer.commit(message)
time.sleep(1)
print("the callback waits for a poll")
consumer.poll(1)
consumer.close()

consumer = start("synchronous", {"enable.auto.commit": False})
consumer.consume(4, 20)
print([it.offset for it in consumer.commit(asynchronous=False)])
consumer.commit(offsets=[TopicPartition("single", 0, 7, "why")], asynchronous=False)
print([(it.offset, it.metadata) for it in consumer.committed([PARTITION])])
consumer.close()

consumer = start("synchronous", {})
print("continues at", consumer.poll(20).offset())
consumer.close()

consumer = Consumer({**CONFIG, "group.id": "latest"})
consumer.subscribe(["single"])
print("latest:", consumer.poll(3))
consumer.close()
