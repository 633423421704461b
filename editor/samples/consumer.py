from confluent_kafka import Consumer

consumer = Consumer({
    "bootstrap.servers": "localhost:9092",
    "group.id": "python-consumer",
    "auto.offset.reset": "earliest",
    # Commit only what store_offsets() has marked.
    "enable.auto.offset.store": False,
})
consumer.subscribe(["orders"])

try:
    while True:
        message = consumer.poll(1.0)
        if message is None:
            continue
        if message.error():
            print("Error:", message.error())
            continue
        place = message.partition(), message.offset()
        print(*place, message.value())
        consumer.store_offsets(message)
finally:
    consumer.close()
