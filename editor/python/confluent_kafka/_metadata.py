"""The result of `list_topics`, which producers, consumers and admin clients have."""

from contextlib import contextmanager

from _shore.client import Failure

from ._config import seconds
from ._error import KafkaException, error_of


class ClusterMetadata:
    def __init__(self, cluster, topics):
        self.cluster_id = cluster["clusterId"]
        self.controller_id = cluster["controller"]
        self.brokers = {broker["nodeId"]: BrokerMetadata(broker) for broker in cluster["brokers"]}
        self.topics = {topic["name"]: TopicMetadata(topic) for topic in topics}

    def __repr__(self):
        return f"ClusterMetadata({self.cluster_id})"


class BrokerMetadata:
    def __init__(self, broker):
        self.id = broker["nodeId"]
        self.host = broker["host"]
        self.port = broker["port"]

    def __repr__(self):
        return f"BrokerMetadata({self.id}, {self.host}:{self.port})"

    def __str__(self):
        return f"{self.host}:{self.port}/{self.id}"


class TopicMetadata:
    def __init__(self, topic):
        self.topic = topic["name"]
        self.error = error_of(Failure.of(topic["error"]))
        partitions = sorted(topic["partitions"], key=lambda partition: partition["partitionId"])
        self.partitions = {partition["partitionId"]: PartitionMetadata(partition) for partition in partitions}

    def __repr__(self):
        return f"TopicMetadata({self.topic}, {len(self.partitions)} partitions)"

    def __str__(self):
        return self.topic


class PartitionMetadata:
    def __init__(self, partition):
        self.id = partition["partitionId"]
        self.leader = partition["leader"]
        self.replicas = partition["replicas"]
        self.isrs = partition["isr"]
        code = partition["partitionErrorCode"]
        self.error = error_of(Failure("the partition is not available", code)) if code else None

    def __repr__(self):
        return f"PartitionMetadata({self.id})"

    def __str__(self):
        return str(self.id)


def list_topics(admin, topic, timeout, creates=False):
    with raising_kafka_exceptions():
        cluster = admin.run({"type": "describeCluster"}, seconds(timeout))
        topics = admin.describe_topics(topic and [topic], bool(topic and creates), seconds(timeout))
    return ClusterMetadata(cluster, topics)


@contextmanager
def raising_kafka_exceptions():
    try:
        yield
    except Failure as failure:
        raise KafkaException(error_of(failure)) from None
