"""The lifecycle test (see tests/clients/README.md) with kafka-python."""
import json
import os
import time

from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer, OffsetAndMetadata, TopicPartition
from kafka.admin import NewTopic

with open(os.environ["KEYS"], encoding="utf-8") as file:
    KEYS = json.load(file)
PARTITIONS, PARTITION_OF = KEYS["partitions"], KEYS["of"]
NAMES = list(PARTITION_OF)
CODECS = [None, "gzip", "snappy", "lz4", "zstd"]
PER_CODEC = 50
RUN = f"{int(time.time() * 1000):x}-{os.getpid()}"
TOPIC, GROUP = f"kafka-python-{RUN}", f"kafka-python-group-{RUN}"
COMMON = {"bootstrap_servers": os.environ["BOOTSTRAP"], "client_id": "lifecycle"}

admin = KafkaAdminClient(**COMMON)
admin.create_topics([NewTopic(TOPIC, num_partitions=PARTITIONS, replication_factor=1)])
producers = {
    codec: KafkaProducer(**COMMON, acks="all", enable_idempotence=True, compression_type=codec, linger_ms=5)
    for codec in CODECS
}

# The acknowledged records, and the members that read them, by partition and offset.
acked = {}
seen = {}


def produce(phase):
    for codec, producer in producers.items():
        waiting = []
        for index in range(PER_CODEC):
            sent = {
                "key": NAMES[index % len(NAMES)].encode(),
                "value": None if index % 10 == 9 else f"{phase}/{codec}/{index}:".encode() + b"kafka " * 40,
                "headers": [("id", f"{phase}/{codec}/{index}".encode()), ("bytes", bytes([0, 255, index])),
                            ("twice", b"1"), ("twice", b"2")],
            }
            waiting.append((producer.send(TOPIC, **sent), sent))
        producer.flush(30)
        for future, sent in waiting:
            done = future.get(30)
            position = (done.partition, done.offset)
            assert done.partition == PARTITION_OF[sent["key"].decode()], (position, sent["key"])
            assert position not in acked, f"{position} was acknowledged twice"
            acked[position] = sent
    for partition in range(PARTITIONS):
        offsets = sorted(offset for where, offset in acked if where == partition)
        assert offsets == list(range(len(offsets))), f"missing offsets in partition {partition}"


def ends():
    return {partition: sum(1 for where, _ in acked if where == partition) for partition in range(PARTITIONS)}


class Member:
    def __init__(self, name):
        self.name = name
        self.consumer = KafkaConsumer(
            TOPIC, **COMMON, group_id=GROUP, auto_offset_reset="earliest", enable_auto_commit=False,
            session_timeout_ms=10_000, heartbeat_interval_ms=300, fetch_max_wait_ms=100)

    def poll(self):
        # If this timeout ends while the client joins its group, the client can forget its partitions.
        for messages in self.consumer.poll(timeout_ms=1000).values():
            for message in messages:
                position = (message.partition, message.offset)
                sent = acked[position]
                assert position not in seen, f"{position} was read by {seen[position]} and {self.name}"
                assert (message.key, message.value) == (sent["key"], sent["value"])
                assert list(message.headers) == sent["headers"]
                seen[position] = self.name

    def assigned(self):
        return sorted(partition.partition for partition in self.consumer.assignment())

    def commit(self):
        now = ends()
        self.consumer.commit({
            TopicPartition(TOPIC, partition): OffsetAndMetadata(now[partition], f"by {self.name}", -1)
            for partition in self.assigned()
        })


def until(what, members, condition):
    deadline = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < deadline, f"timed out: {what}: {len(seen)} of {len(acked)}"
        for member in members:
            member.poll()


def has_read_all():
    return len(seen) == len(acked)


# One member reads everything.
produce("alone")
first = Member("first")
until("the first member reads everything", [first], has_read_all)
first.commit()

# A second member joins. Each gets half of the partitions.
second = Member("second")
until("two members share the partitions", [first, second],
      lambda: len(first.assigned()) == len(second.assigned()) == PARTITIONS // 2)
assert sorted(first.assigned() + second.assigned()) == list(range(PARTITIONS))
produce("together")
until("two members read everything", [first, second], has_read_all)
for (partition, offset), sent in acked.items():
    if dict(sent["headers"])["id"].startswith(b"together"):
        assert seen[partition, offset] == ("first" if partition in first.assigned() else "second")
first.commit()
second.commit()

# The second member leaves. The first one gets all partitions.
second.consumer.close()
until("one member has every partition", [first], lambda: len(first.assigned()) == PARTITIONS)
produce("alone again")
until("the first member reads everything again", [first], has_read_all)
first.commit()
first.consumer.close()

# A new member continues at the committed offsets.
committed = admin.list_group_offsets([GROUP])[GROUP]
assert {where.partition: each.offset for where, each in committed.items()} == ends(), committed
assert {each.metadata for each in committed.values()} == {"by first"}
produce("back")
back = Member("back")
until("the new member reads the new records", [back], has_read_all)
topic_partitions = [TopicPartition(TOPIC, partition) for partition in range(PARTITIONS)]
assert {where.partition: end for where, end in back.consumer.end_offsets(topic_partitions).items()} == ends()
assert set(back.consumer.beginning_offsets(topic_partitions).values()) == {0}
back.consumer.close()
admin.delete_topics([TOPIC])
print(f"{len(acked)} records, {' '.join(codec or 'none' for codec in CODECS)}")
