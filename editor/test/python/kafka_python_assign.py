from kafka import KafkaConsumer, KafkaProducer, TopicPartition

with KafkaProducer() as producer:
    for partition in range(2):
        producer.send("orders", b"tea", partition=partition)

# The automatic commits include the partition that the second assign() has replaced.
with KafkaConsumer(group_id="billing", auto_offset_reset="earliest") as consumer:
    for partition in range(2):
        consumer.assign([TopicPartition("orders", partition)])
        print(next(consumer).partition)
