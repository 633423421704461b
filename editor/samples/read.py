from kafka import KafkaConsumer

with KafkaConsumer(
    "orders",
    bootstrap_servers="localhost:9092",
    group_id="python-reader",
    auto_offset_reset="earliest",
) as consumer:
    for record in consumer:
        print(record.partition, record.offset, record.value)
