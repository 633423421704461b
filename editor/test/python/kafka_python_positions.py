import json

from kafka import KafkaConsumer, KafkaProducer, TopicPartition

PARTITION = TopicPartition("single", 0)

with KafkaProducer() as producer:
    for value in [b"1", b"2", b"{broken"]:
        producer.send("single", value)

with KafkaConsumer(group_id="poisoned", auto_offset_reset="earliest", value_deserializer=json.loads) as consumer:
    consumer.assign([PARTITION])
    values = []
    try:
        while True:
            values += [record.value for record in consumer.poll(1000).get(PARTITION, [])]
    except ValueError:
        print(values, "fails at", consumer.position(PARTITION))

with KafkaConsumer(group_id="reset", enable_auto_commit=False) as consumer:
    consumer.assign([PARTITION])
    consumer.seek_to_end()
    consumer.commit()
    print("the seek is lazy:", consumer.committed(PARTITION))
    consumer.position(PARTITION)
    consumer.commit()
    print(consumer.committed(PARTITION))
