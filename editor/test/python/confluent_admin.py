import concurrent.futures

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic

admin = AdminClient({"bootstrap.servers": "localhost:9092"})


def wait(futures):
    concurrent.futures.wait(futures.values())
    for topic, future in futures.items():
        try:
            print(topic, future.result())
        except KafkaException as error:
            print(topic, error.args[0])


wait(admin.create_topics([NewTopic("new", 2, 1, config={"cleanup.policy": "compact"}), NewTopic("orders", 1)]))
wait(admin.create_topics([NewTopic("wide", num_partitions=1, replication_factor=3)]))
wait(admin.create_topics([NewTopic("checked", 1)], validate_only=True))
wait(admin.create_partitions([NewPartitions("single", 2)]))
wait(admin.delete_topics(["out", "missing"]))
metadata = admin.list_topics(timeout=10)
print(list(metadata.brokers), sorted(metadata.topics.values(), key=str))
print([(it.id, it.leader, it.replicas, it.isrs, it.error) for it in metadata.topics["new"].partitions.values()])
