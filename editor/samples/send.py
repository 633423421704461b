from kafka import KafkaProducer

producer = KafkaProducer(
    bootstrap_servers="localhost:9092",
)

for item in [b"tea", b"lamp", b"chair"]:
    # This only queues the record.
    future = producer.send("orders", item, key=b"alice")
    # This waits for the response.
    stored = future.get(timeout=30)
    print("Stored at offset", stored.offset)

producer.close()
