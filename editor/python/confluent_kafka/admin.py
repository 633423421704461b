from concurrent.futures import Future

from _shore import scheduler
from _shore.admin import Admin, new_topic
from _shore.client import Failure

from ._config import options_of, read_config
from ._error import KafkaError, KafkaException, error_of
from ._metadata import BrokerMetadata, ClusterMetadata, PartitionMetadata, TopicMetadata, list_topics


class NewTopic:
    def __init__(self, topic, num_partitions=-1, replication_factor=-1, replica_assignment=None, config=None):
        self.topic = topic
        self.num_partitions = num_partitions
        self.replication_factor = replication_factor
        self.replica_assignment = replica_assignment
        self.config = config

    def __repr__(self):
        return f"NewTopic(topic={self.topic},num_partitions={self.num_partitions})"


class NewPartitions:
    def __init__(self, topic, new_total_count, replica_assignment=None):
        self.topic = topic
        self.new_total_count = new_total_count
        self.replica_assignment = replica_assignment


class AdminClient:
    """The brokers of this tab respond at once or not at all, so the timeouts of single calls have no effect."""

    def __init__(self, conf=None, **keywords):
        settings, _ = read_config("admin client", {"allow.auto.create.topics": True}, conf, keywords)
        self._creates_topics = settings["allow.auto.create.topics"]
        self._admin = Admin(options_of(settings))

    def create_topics(self, new_topics, operation_timeout=None, request_timeout=None, validate_only=False):
        futures = {}
        for it in _as_list(new_topics, NewTopic):
            assignments = dict(enumerate(it.replica_assignment or []))
            partitions = -1 if assignments else it.num_partitions
            topic = new_topic(it.topic, partitions, it.replication_factor, assignments, it.config or {})
            futures[it.topic] = self._start(type="createTopics", topics=[topic], validateOnly=validate_only)
        return futures

    def delete_topics(self, topics, operation_timeout=None, request_timeout=None):
        return {name: self._start(type="deleteTopics", names=[name]) for name in _as_list(topics, str)}

    def create_partitions(self, new_partitions, operation_timeout=None, request_timeout=None, validate_only=False):
        futures = {}
        for it in _as_list(new_partitions, NewPartitions):
            fields = {"topic": it.topic, "total": it.new_total_count, "replicas": it.replica_assignment or []}
            futures[it.topic] = self._start(type="createPartitions", validateOnly=validate_only, **fields)
        return futures

    def list_topics(self, topic=None, timeout=-1):
        return list_topics(self._admin, topic, timeout, self._creates_topics)

    def poll(self, timeout=0):
        scheduler.sleep(max(timeout, 0))
        return 0

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self._admin.close()

    def _start(self, **call):
        future = _Future()
        future.set_running_or_notify_cancel()

        def finish(outcomes, failure):
            failure = failure or Failure.of(outcomes[0]["error"])
            if failure and failure.code == KafkaError.UNKNOWN_TOPIC_OR_PART:
                future.set_exception(KafkaException(KafkaError(failure.code, "Broker: Unknown topic or partition")))
            elif failure and failure.code:
                future.set_exception(KafkaException(KafkaError(failure.code, failure.message)))
            elif failure:
                future.set_exception(KafkaException(error_of(failure)))
            else:
                future.set_result(None)

        self._admin.start(call, finish)
        return future


class _Future(Future):
    """A program may ask for the state in a loop, which the real library's background thread would end."""

    def done(self):
        scheduler.spin()
        return super().done()

    def running(self):
        return not self.done()


def _as_list(values, item_type):
    if not isinstance(values, list) or not values or not all(isinstance(it, item_type) for it in values):
        raise ValueError(f"Expected non-empty list of {item_type.__name__} objects")
    return values
