import time

from kafka import KafkaConsumer, KafkaProducer, errors

with KafkaProducer() as producer:
    producer.send("single", b"tea")

limits = {"session_timeout_ms": 6000, "heartbeat_interval_ms": 1000, "max_poll_interval_ms": 6000}
consumer = KafkaConsumer("single", group_id="slow", auto_offset_reset="earliest", enable_auto_commit=False, **limits)
print(next(consumer).value)
time.sleep(9)
try:
    consumer.commit()
except errors.CommitFailedError as error:
    print(type(error).__name__)
print("again:", next(consumer).value)
consumer.commit()
consumer.close()
