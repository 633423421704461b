from kafka import KafkaConsumer, KafkaProducer, OffsetAndMetadata, TopicPartition
from kafka.errors import KafkaError

producer = KafkaProducer(transactional_id="copier")
producer.init_transactions()
for value, end in [(b"yes", producer.commit_transaction), (b"no", producer.abort_transaction)] * 2:
    producer.begin_transaction()
    producer.send("single", value).get(10)
    end()

config = {"auto_offset_reset": "earliest", "consumer_timeout_ms": 6000}
consumer = KafkaConsumer(
    "single", group_id="copier", enable_auto_commit=False, isolation_level="read_committed", **config
)
for record in consumer:
    print(record.offset, record.value)
    producer.begin_transaction()
    producer.send("out", record.value.upper())
    offsets = {TopicPartition(record.topic, record.partition): OffsetAndMetadata(record.offset + 1)}
    producer.send_offsets_to_transaction(offsets, consumer.group_metadata())
    producer.commit_transaction()
print("after the last marker:", consumer.position(TopicPartition("single", 0)))
consumer.close()

print("by default:", [record.value for record in KafkaConsumer("single", **config)])

producer.begin_transaction()
producer.send("out", b"of the old producer").get(10)
KafkaProducer(transactional_id="copier").init_transactions()
try:
    producer.commit_transaction()
except KafkaError as error:
    print(type(error).__name__)
