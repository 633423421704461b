from confluent_kafka import Consumer, Producer

config = {"bootstrap.servers": "localhost:9092"}
