from confluent_kafka import Producer

producer = Producer({
    "bootstrap.servers": "localhost:9092",
})


def report(error, message):
    if error:
        print("Not stored:", error)
    else:
        print("Stored at offset", message.offset())


for item in ["tea", "lamp", "chair"]:
    # This only queues the record.
    producer.produce(
        "orders",
        key="alice",
        value=item,
        on_delivery=report,
    )

# This waits for the responses, and calls report().
producer.flush()
