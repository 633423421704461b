from confluent_kafka import OFFSET_BEGINNING, OFFSET_END, Consumer, KafkaError, Producer, TopicPartition

CONFIG = {"bootstrap.servers": "localhost:9092"}
PARTITION = TopicPartition("single", 0)

producer = Producer(CONFIG)
for number in range(6):
    producer.produce("single", str(number), timestamp=1700000000000 + 1000 * number)
producer.flush()

consumer = Consumer({**CONFIG, "group.id": "manual", "enable.partition.eof": True})
consumer.assign([TopicPartition("single", 0, 4)])
for _ in range(3):
    message = consumer.poll(10)
    is_end = message.error() and message.error().code() == KafkaError._PARTITION_EOF
    print("end at" if is_end else message.timestamp(), message.offset())
consumer.seek(TopicPartition("single", 0, OFFSET_BEGINNING))
print(consumer.poll(10).value())
consumer.pause([PARTITION])
print("paused:", consumer.poll(1))
consumer.resume([PARTITION])
print(consumer.poll(10).value())
print(consumer.get_watermark_offsets(PARTITION), [it.partition for it in consumer.assignment()])
for time in [1700000002500, 1800000000000]:
    print([it.offset for it in consumer.offsets_for_times([TopicPartition("single", 0, time)])])
consumer.close()


def rewind(consumer, partitions):
    for partition in partitions:
        partition.offset = OFFSET_BEGINNING
    consumer.assign(partitions)


consumer = Consumer({**CONFIG, "group.id": "manual"})
consumer.subscribe(["^sin.*"], on_assign=rewind)
print("after on_assign:", consumer.poll(20).offset())
consumer.unsubscribe()
consumer.poll(1)
consumer.assign([TopicPartition("single", 0, OFFSET_END)])
consumer.unsubscribe()
print("unsubscribe() keeps an assignment:", len(consumer.assignment()))
print("at the end:", consumer.poll(1))
consumer.close()
