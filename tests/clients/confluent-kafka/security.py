"""The security test (see tests/clients/README.md) with confluent-kafka, which uses librdkafka."""
import os

from confluent_kafka import KafkaError, Producer

TLS = os.environ["TLS"]
COMMON = {
    "bootstrap.servers": os.environ["BOOTSTRAP"],
    "security.protocol": "SASL_SSL",
    "ssl.ca.location": f"{TLS}/ca.pem",
    "ssl.certificate.location": f"{TLS}/client-alice.pem",
    "ssl.key.location": f"{TLS}/client-alice.pem",
}


def produce(mechanism, login):
    """Returns the offset of a new record, or the code of the first error."""
    results = []
    on_error = {"error_cb": lambda error: results.append(error.code())}
    producer = Producer(COMMON | {"sasl.mechanism": mechanism} | login | on_error)
    producer.produce("secured", "x" * 600_000, on_delivery=lambda error, record: results.append(error or record.offset()))
    while not results:
        producer.poll(0.1)
    return results[0]


for offset, mechanism in enumerate(["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]):
    assert produce(mechanism, {"sasl.username": "alice", "sasl.password": "secret"}) == offset
    assert produce(mechanism, {"sasl.username": "alice", "sasl.password": "wrong"}) == KafkaError._AUTHENTICATION
token = {"enable.sasl.oauthbearer.unsecure.jwt": True, "sasl.oauthbearer.config": "principal=alice"}
assert produce("OAUTHBEARER", token) == 3
print("4 mechanisms")
