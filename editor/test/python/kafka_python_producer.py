import json

from kafka import JsonSerializer, KafkaProducer
from kafka.errors import KafkaError, for_code
from kafka.partitioner import Partitioner


def attempt(name, function):
    try:
        print(name, "returns", type(function()).__name__)
    except Exception as error:
        print(name, type(error).__name__, isinstance(error, KafkaError))


producer = KafkaProducer(bootstrap_servers=["localhost:9092"])
for key in [b"alice", b"bob", b"carol", b"dave", b"a longer key", b""]:
    print(producer.send("orders", b"tea", key, [("source", b"web")], timestamp_ms=1700000000000).get(timeout=10))
producer.send("single", key=b"tombstone").add_callback(lambda label, it: print(label, it.offset), "stored at")
future = producer.send("created", b"by the first record")
while not future.is_done:
    pass
producer.flush()
print(producer.partitions_for("orders"))
attempt("text", lambda: producer.send("single", "text"))
attempt("nothing", lambda: producer.send("single"))
attempt("headers", lambda: producer.send("single", b"", headers={"a": b"b"}))
attempt("partition", lambda: producer.send("single", b"", partition=5))
attempt("large", lambda: producer.send("single", b"x" * 2_000_000))
attempt("transaction", producer.begin_transaction)
producer.close()
attempt("closed", lambda: producer.send("single", b""))

# The broker's limit is lower than this one.
producer = KafkaProducer(max_request_size=3_000_000)
future = producer.send("single", b"x" * 2_000_000).add_errback(lambda error: print("errback", type(error).__name__))
attempt("refused", lambda: future.get(10))
print(future.is_done, future.succeeded(), future.failed())


class LastPartition(Partitioner):
    def partition(self, topic, key, serialized_key, value, serialized_value, cluster):
        return max(cluster.partitions_for_topic(topic))


for serializer in [JsonSerializer(), lambda value: json.dumps(value).encode()]:
    with KafkaProducer(key_serializer=str.encode, value_serializer=serializer, partitioner=LastPartition()) as producer:
        producer.send("orders", {"item": "lamp"}, "alice")

for config in [{"foo": 1}, {"acks": 1}, {"acks": 1, "enable_idempotence": True}, {"compression_type": "x"}]:
    attempt(config, lambda: KafkaProducer(**config))
print([for_code(code).__name__ for code in range(-1, 91)])
