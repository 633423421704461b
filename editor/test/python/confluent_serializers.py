import json

from confluent_kafka import DeserializingConsumer, SerializingProducer
from confluent_kafka.error import ConsumeError
from confluent_kafka.serialization import DoubleSerializer, IntegerDeserializer, IntegerSerializer, StringSerializer

CONFIG = {"bootstrap.servers": "localhost:9092"}

to_json = lambda value, context: json.dumps({context.topic: value})
producer = SerializingProducer({**CONFIG, "key.serializer": IntegerSerializer(), "value.serializer": to_json})
producer.produce("single", key=7, value="tea")
producer.flush()
producer = SerializingProducer({**CONFIG, "key.serializer": StringSerializer(), "value.serializer": DoubleSerializer()})
producer.produce("single", "bob", 1.5)
try:
    producer.produce("single", "bob", "no number")
except Exception as error:
    print(type(error).__name__, error.name)
producer.flush()

deserializers = {"key.deserializer": IntegerDeserializer(), "value.deserializer": lambda value, _: json.loads(value)}
consumer = DeserializingConsumer({**CONFIG, **deserializers, "group.id": "typed", "auto.offset.reset": "earliest"})
consumer.subscribe(["single"])
message = consumer.poll(20)
print(message.key(), message.value())
try:
    consumer.poll(20)
except ConsumeError as error:
    print(type(error).__name__, error.name, error.kafka_message.offset())
consumer.close()
