import time

from kafka import KafkaConsumer, KafkaProducer, OffsetAndMetadata, TopicPartition

PARTITION = TopicPartition("single", 0)

with KafkaProducer() as producer:
    for number in range(10):
        producer.send("single", b"%d" % number, timestamp_ms=1700000000000 + 1000 * number)


def start(group, **config):
    return KafkaConsumer("single", group_id=group, auto_offset_reset="earliest", consumer_timeout_ms=8000, **config)


# Automatic commits happen only in a poll, and when the consumer closes.
consumer = start("default", auto_commit_interval_ms=1000, value_deserializer=int)
print(next(consumer))
time.sleep(3)
print("while it works:", consumer.committed(PARTITION), consumer.position(PARTITION), consumer.highwater(PARTITION))
print(next(consumer).value, consumer.subscription(), consumer.assignment())
consumer.close()

consumer = start("manual", enable_auto_commit=False, max_poll_records=3)
records = {}
while not records:
    records = consumer.poll(timeout_ms=500)
print({partition: [it.offset for it in batch] for partition, batch in records.items()})
consumer.commit()
print(consumer.committed(PARTITION))
consumer.commit({PARTITION: OffsetAndMetadata(5, "why", -1)})
print(consumer.committed(PARTITION, metadata=True))
next(consumer)
consumer.commit_async(callback=lambda offsets, response: print("callback", offsets[PARTITION].offset, response))
consumer.commit()
consumer.seek(PARTITION, 8)
print("after a seek:", next(consumer).offset)
consumer.pause(PARTITION)
print("paused:", consumer.paused(), consumer.poll(500))
consumer.resume(PARTITION)
print(next(consumer).offset)
consumer.seek_to_beginning()
print(consumer.position(PARTITION))
consumer.seek_to_end(PARTITION)
print(consumer.position(PARTITION), consumer.beginning_offsets([PARTITION]), consumer.end_offsets([PARTITION]))
for timestamp in [1700000002500, 1800000000000]:
    found = consumer.offsets_for_times({PARTITION: timestamp})[PARTITION]
    print(found and (found.offset, found.timestamp))
print(sorted(consumer.topics()), consumer.partitions_for_topic("orders"), consumer.partitions_for_topic("missing"))
consumer.close()

try:
    with start("failing") as consumer:
        raise RuntimeError(next(consumer).value)
except RuntimeError as error:
    print("an exception skips the commit:", error)

consumer = KafkaConsumer("single", auto_offset_reset="earliest", consumer_timeout_ms=3000)
print("without a group:", len(list(consumer)))
for mistake in [consumer.commit, lambda: consumer.seek(TopicPartition("out", 0), 0), lambda: KafkaConsumer(foo=1)]:
    try:
        mistake()
    except Exception as error:
        print(type(error).__name__)

consumer = KafkaConsumer(group_id="pattern", auto_offset_reset="earliest")
consumer.subscribe(pattern="^sin.*")
print("pattern:", next(consumer).topic)
consumer.close()
