from confluent_kafka import Consumer, KafkaException, Producer

CONFIG = {"bootstrap.servers": "localhost:9092"}

producer = Producer({**CONFIG, "transactional.id": "copier"})
producer.init_transactions()
for value, end in [("yes", producer.commit_transaction), ("no", producer.abort_transaction)] * 2:
    producer.begin_transaction()
    producer.produce("single", value)
    producer.flush()
    end()

consumer = Consumer({**CONFIG, "group.id": "copier", "auto.offset.reset": "earliest", "enable.auto.commit": False})
consumer.subscribe(["single"])
for _ in range(2):
    message = consumer.poll(20)
    print(message.offset(), message.value())
    producer.begin_transaction()
    producer.produce("out", message.value().upper())
    producer.send_offsets_to_transaction(consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
    producer.commit_transaction()
consumer.close()

consumer = Consumer(
    {**CONFIG, "group.id": "all", "auto.offset.reset": "earliest", "isolation.level": "read_uncommitted"}
)
consumer.subscribe(["single"])
print([message.value() for message in consumer.consume(4, 20)], consumer.poll(1))
consumer.close()

producer.begin_transaction()
producer.produce("out", "of the old producer")
producer.flush()
Producer({**CONFIG, "transactional.id": "copier"}).init_transactions()
try:
    producer.commit_transaction()
except KafkaException as exception:
    error = exception.args[0]
    print(error.name(), error.fatal(), error.retriable(), error.txn_requires_abort())
