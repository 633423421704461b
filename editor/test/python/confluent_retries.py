from confluent_kafka import Consumer, Producer, TopicPartition

CONFIG = {"bootstrap.servers": "localhost:9092"}

producer = Producer(CONFIG)
for number in range(4):
    producer.produce("single", str(number))
producer.flush()


def start(group, config, topic="single"):
    consumer = Consumer({**CONFIG, "group.id": group, "auto.offset.reset": "earliest", **config})
    consumer.subscribe([topic])
    return consumer


# A seek keeps the stored offset.
with start("retry", {"enable.auto.offset.store": False}) as consumer:
    consumer.store_offsets(consumer.poll(20))
    consumer.seek(TopicPartition("single", 0, consumer.poll(20).offset()))

with start("paused", {"heartbeat.interval.ms": 500}) as consumer:
    consumer.poll(20)
    consumer.pause(consumer.assignment())
    with start("paused", {}, "out") as second:
        messages = []
        while not second.assignment():
            messages.append(consumer.poll(0.1))
            second.poll(0.1)
        print("a rebalance keeps the pause:", any(messages), consumer.poll(2))

errors = []
config = {"auto.commit.interval.ms": 1000, "on_commit": lambda error, _: errors.append(error)}
with start("idle", config) as consumer:
    consumer.consume(4, 20)
    consumer.poll(3)
    print("on_commit runs within a poll:", None in errors)

producer = Producer({**CONFIG, "transactional.id": "shop"})
producer.init_transactions()
producer.begin_transaction()
producer.produce("out", "tea")
producer.commit_transaction()
with start("to-the-end", {"enable.partition.eof": True}, "out") as consumer:
    has_record = False
    while not (message := consumer.poll(20)).error() or not has_record:
        has_record = has_record or not message.error()
    print("the position is behind the marker:", consumer.position(consumer.assignment())[0].offset)
