from kafka.admin import KafkaAdminClient, NewPartitions, NewTopic
from kafka.errors import KafkaError, TopicAlreadyExistsError

admin = KafkaAdminClient(bootstrap_servers="localhost:9092", client_id="admin")
result = admin.create_topics([NewTopic("new", 2, 1, topic_configs={"cleanup.policy": "compact"})])
print([(topic["name"], topic["error_code"]) for topic in result["topics"]])
admin.create_topics({"from-a-dict": {"num_partitions": 2}})
admin.create_topics(["checked"], validate_only=True)
admin.create_partitions({"single": NewPartitions(total_count=2)})
admin.delete_topics(["out"])
try:
    admin.create_topics(new_topics=[NewTopic(name="orders", num_partitions=1, replication_factor=1)])
except TopicAlreadyExistsError as error:
    print(error.errno, error.message, error.retriable)
for mistake in [lambda: admin.create_topics([NewTopic("wide", 1, 3)]), lambda: admin.delete_topics(["missing"])]:
    try:
        mistake()
    except KafkaError as error:
        print(type(error).__name__)
print(sorted(admin.list_topics()))
[topic] = admin.describe_topics(["single"])
print(topic["name"], sorted((it["partition_index"], it["leader_id"], it["isr_nodes"]) for it in topic["partitions"]))
admin.close()
