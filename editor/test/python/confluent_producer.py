from confluent_kafka import KafkaException, Producer

CONFIG = {"bootstrap.servers": "localhost:9092"}
reports = []


def report(error, message):
    if error:
        reports.append(f"{message.topic()} {error.name()} {error.code()} {error.retriable()} {message.offset()}")
    else:
        reports.append(f"{message.topic()}-{message.partition()}@{message.offset()} {message.key()} {message.value()}")


def print_reports():
    print(*sorted(reports), sep="\n")
    reports.clear()


# Each partitioner has its own hash.
for partitioner in [None, "consistent", "murmur2", "murmur2_random", "fnv1a", "fnv1a_random"]:
    producer = Producer({**CONFIG, "partitioner": partitioner} if partitioner else CONFIG)
    for key in ["alice", "bob", "carol", "dave", "a longer key", "ü"]:
        producer.produce("orders", partitioner, key, callback=report)
    print(partitioner, len(producer), producer.flush())
    print_reports()

producer = Producer(CONFIG)
producer.produce("single", b"\x00\xff", headers={"text": "a", "bytes": b"b", "none": None}, on_delivery=report)
producer.produce("single", key="tombstone", headers=[("twice", "1"), ("twice", "2")], on_delivery=report)
producer.produce("orders", "chosen", partition=2, on_delivery=report)
producer.produce("created", "by the first record", on_delivery=report)
producer.flush()
producer.produce(
    "orders", "nowhere", partition=0, timestamp=1700000000000, on_delivery=lambda _, it: print(it.timestamp())
)
print("callbacks run only in poll:", producer.poll(5))
print_reports()

for arguments in [("single", 1), ("single", {}), ("single", b"x" * 2_000_000)]:
    try:
        producer.produce(*arguments)
    except TypeError as error:
        print("TypeError:", error)
    except KafkaException as error:
        print(error.args[0].name())

# The broker's limit is lower than this one.
large = Producer({**CONFIG, "message.max.bytes": 3_000_000})
large.produce("single", b"x" * 2_000_000, on_delivery=report)
large.flush()
print_reports()

small = Producer({**CONFIG, "queue.buffering.max.messages": 2, "linger.ms": 1000})
try:
    for number in range(3):
        small.produce("out", str(number))
except BufferError as error:
    print(number, error)
small.flush()

for acks in [0, 1, "all"]:
    with Producer({**CONFIG, "acks": acks, "compression.type": "gzip"}) as producer:
        producer.produce("single", f"acks={acks}", on_delivery=report)
print_reports()
