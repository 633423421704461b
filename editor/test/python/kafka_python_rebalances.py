import threading

from kafka import ConsumerRebalanceListener, KafkaConsumer, KafkaProducer

with KafkaProducer() as producer:
    for partition in range(3):
        producer.send("orders", b"tea", partition=partition)

CONFIG = {"group_id": "billing", "auto_offset_reset": "earliest", "heartbeat_interval_ms": 500}
events = []


class Listener(ConsumerRebalanceListener):
    def on_partitions_revoked(self, revoked):
        if revoked:
            events.append(f"revoked {len(revoked)}")

    def on_partitions_assigned(self, assigned):
        if assigned:
            events.append("assigned")


def read_as_second_member():
    with KafkaConsumer("orders", consumer_timeout_ms=6000, **CONFIG) as second:
        print("read again:", list(second), len(second.assignment()) > 0)


first = KafkaConsumer(**CONFIG)
first.subscribe(["orders"], listener=Listener())
print(sorted(next(first).partition for _ in range(3)))
thread = threading.Thread(target=read_as_second_member)
thread.start()
while thread.is_alive() or len(first.assignment()) < 3:
    first.poll(5000)
print(events[:3], events[-1])
first.close()
print(events[-1])
