from confluent_kafka import Consumer, Producer

CONFIG = {"bootstrap.servers": "localhost:9092"}

producer = Producer(CONFIG)
for partition in range(3):
    producer.produce("orders", "tea", partition=partition)
producer.flush()


def poll_until(consumers, is_done):
    while not is_done():
        for consumer in consumers:
            consumer.poll(0.1)


def test(group, settings):
    config = {**CONFIG, "group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False, **settings}
    events = []

    def on_revoke(consumer, partitions):
        events.append(f"revoked {len(partitions)}")
        if len(events) == 2:
            events.append(f"committed {[it.offset for it in consumer.commit(asynchronous=False)]}")

    def on_assign(consumer, partitions):
        if partitions:
            events.append("assigned")

    first = Consumer(config)
    first.subscribe(["orders"], on_assign=on_assign, on_revoke=on_revoke)
    print(group, len(first.consume(3, 20)))
    second = Consumer(config)
    second.subscribe(["orders"])
    poll_until([first, second], lambda: second.assignment() and len(first.assignment() + second.assignment()) == 3)
    print("nothing is read again:", second.poll(1), len(events), [it for it in events if "revoked" not in it])
    second.close()
    poll_until([first], lambda: len(first.assignment()) == 3)
    first.close()
    print(events[-1])


test("eager", {"heartbeat.interval.ms": 500})
test("cooperative", {"heartbeat.interval.ms": 500, "partition.assignment.strategy": "cooperative-sticky"})
test("modern", {"group.protocol": "consumer"})
