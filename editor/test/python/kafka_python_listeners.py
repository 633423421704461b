from kafka import AsyncConsumerRebalanceListener, ConsumerRebalanceListener, KafkaConsumer, KafkaProducer
from kafka.errors import KafkaError

CONFIG = {"auto_offset_reset": "earliest", "enable_auto_commit": False}

with KafkaProducer() as producer:
    for value in [b"tea", b"lamp"]:
        producer.send("single", value)


class Blocking(ConsumerRebalanceListener):
    def on_partitions_revoked(self, revoked):
        pass

    def on_partitions_assigned(self, assigned):
        if not assigned:
            return
        [partition] = assigned
        calls = {
            "position": lambda: consumer.position(partition),
            "committed": lambda: consumer.committed(partition),
            "end_offsets": lambda: consumer.end_offsets([partition]),
            "seek_to_beginning": consumer.seek_to_beginning,
            "seek": lambda: consumer.seek(partition, 1),
            "commit": consumer.commit,
        }
        for name, call in calls.items():
            try:
                print(name, call())
            except RuntimeError:
                print(name, "cannot block")


class Failing(Blocking):
    def on_partitions_assigned(self, assigned):
        raise ValueError


class Committing(AsyncConsumerRebalanceListener):
    async def on_partitions_revoked(self, revoked):
        if revoked:
            await consumer.commit_async()
            print("committed")

    async def on_partitions_assigned(self, assigned):
        if assigned:
            print("assigned")


for listener in [Blocking(), Failing(), Committing()]:
    consumer = KafkaConsumer(group_id=type(listener).__name__, **CONFIG)
    consumer.subscribe(["single"], listener=listener)
    try:
        print(next(consumer).value)
    except KafkaError as error:
        print(error, repr(error.__cause__))
    consumer.close()
