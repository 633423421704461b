from _shore.admin import check, new_topic

from ._config import bootstrap, read_config, seconds
from .errors import KafkaConfigurationError, _converting_failures


class NewTopic:
    def __init__(self, name, num_partitions=-1, replication_factor=-1, replica_assignments=None, topic_configs=None):
        self.name = name
        self.num_partitions = num_partitions
        self.replication_factor = replication_factor
        self.replica_assignments = replica_assignments or {}
        self.topic_configs = topic_configs or {}


class NewPartitions:
    def __init__(self, total_count, new_assignments=None):
        self.total_count = total_count
        self.new_assignments = new_assignments


class KafkaAdminClient:
    def __init__(self, **configs):
        self.config = read_config({}, configs, KafkaConfigurationError)
        _, self._admin = bootstrap(self.config)

    def create_topics(
        self, new_topics, timeout_ms=None, validate_only=False, raise_errors=True, wait_for_metadata=False
    ):
        topics = [
            new_topic(it.name, it.num_partitions, it.replication_factor, it.replica_assignments, it.topic_configs)
            for it in _to_new_topics(new_topics)
        ]
        call = {"type": "createTopics", "topics": topics, "validateOnly": validate_only}
        result = self._change([call], timeout_ms, raise_errors)
        if wait_for_metadata:
            with _converting_failures():
                self._admin.describe_topics([topic["name"] for topic in topics], creates=True)
        return result

    def delete_topics(self, topics, timeout_ms=None, raise_errors=True):
        return self._change([{"type": "deleteTopics", "names": list(topics)}], timeout_ms, raise_errors)

    def create_partitions(self, topic_partitions, timeout_ms=None, validate_only=False, raise_errors=True):
        calls = []
        for topic, wanted in topic_partitions.items():
            wanted = NewPartitions(wanted) if isinstance(wanted, int) else wanted
            fields = {"topic": topic, "total": wanted.total_count, "replicas": wanted.new_assignments or []}
            calls.append({"type": "createPartitions", "validateOnly": validate_only, **fields})
        return self._change(calls, timeout_ms, raise_errors)

    def list_topics(self):
        return [topic["name"] for topic in self.describe_topics()]

    def describe_topics(self, topics=None):
        with _converting_failures():
            found = self._admin.describe_topics(topics and list(topics))
        return [{**_to_outcome(it), "partitions": [*map(_to_partition, it["partitions"])]} for it in found]

    def close(self):
        self._admin.close()

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.close()

    def _change(self, calls, timeout_ms, raise_errors):
        with _converting_failures():
            outcomes = [outcome for call in calls for outcome in self._admin.run(call, seconds(timeout_ms))]
            if raise_errors:
                check(outcomes)
        return {"topics": [*map(_to_outcome, outcomes)]}


def _to_new_topics(topics):
    if not isinstance(topics, dict):
        return [NewTopic(it) if isinstance(it, str) else it for it in topics]
    numbers = lambda it: (it.get("num_partitions", -1), it.get("replication_factor", -1))
    return [NewTopic(name, *numbers(it), it.get("assignments"), it.get("configs")) for name, it in topics.items()]


def _to_outcome(outcome):
    return {"name": outcome["name"], "error_code": outcome["error"]["code"] if outcome["error"] else 0}


def _to_partition(partition):
    return {
        "error_code": partition["partitionErrorCode"],
        "partition_index": partition["partitionId"],
        "leader_id": partition["leader"],
        "replica_nodes": partition["replicas"],
        "isr_nodes": partition["isr"],
        "offline_replicas": partition["offlineReplicas"],
    }
