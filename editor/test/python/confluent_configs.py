from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

CONFIG = {"bootstrap.servers": "localhost:9092"}
GROUP = {**CONFIG, "group.id": "billing"}


def attempt(name, function):
    try:
        print(name, "returns", type(function()).__name__)
    except KafkaException as error:
        print(name, error.args[0].name(), error.args[0].fatal())
    except Exception as error:
        print(name, type(error).__name__)


for config in [
    {"foo": 1},
    {"acks": "x"},
    {"linger.ms": "x"},
    {"linger.ms": 0.5},
    {"enable.idempotence": "x"},
    {"enable.idempotence": "true", "acks": 1},
    {"enable.idempotence": True, "max.in.flight": 6},
    {"enable.idempotence": True, "retries": 0},
    {"transactional.id": "a", "enable.idempotence": False},
    {"transactional.id": "a", "message.timeout.ms": 70000},
    {"group.id": "is ignored"},
    {"socket.keepalive.enable": True},
]:
    attempt(config, lambda: Producer({**CONFIG, **config}))

attempt("no group", lambda: Consumer(CONFIG))
for config in [
    {"auto.offset.reset": "x"},
    {"auto.offset.reset": "smallest"},
    {"key.deserializer": "Java's"},
    {"max.poll.interval.ms": 10000},
    {"partition.assignment.strategy": "range,cooperative-sticky"},
    {"group.protocol": "consumer", "session.timeout.ms": 10000},
]:
    attempt(config, lambda: Consumer({**GROUP, **config}))

consumer = Consumer(GROUP)
attempt("a string", lambda: consumer.subscribe("orders"))
attempt("no offset", lambda: consumer.commit(asynchronous=False))
attempt("asynchronous", consumer.commit)
attempt("seek", lambda: consumer.seek(TopicPartition("orders", 0, 1)))
attempt("store", lambda: consumer.store_offsets(offsets=[TopicPartition("orders", 0, 1)]))
print(consumer.position([TopicPartition("orders", 0)]))
consumer.subscribe(["missing"])
message = consumer.poll(20)
print(message.error(), message.topic())
consumer.close()
attempt("closed", lambda: consumer.poll(0))
attempt("not transactional", Producer(CONFIG).begin_transaction)
attempt("not initialized", Producer({**CONFIG, "transactional.id": "a"}).begin_transaction)

print([KafkaError(code).name() for code in range(-1, 91)])
print(KafkaError(KafkaError._MSG_TIMED_OUT), KafkaError(KafkaError._PARTITION_EOF) == KafkaError._PARTITION_EOF)
