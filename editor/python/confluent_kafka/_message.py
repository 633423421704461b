from functools import total_ordering

OFFSET_END = -1
OFFSET_BEGINNING = -2
OFFSET_STORED = -1000
OFFSET_INVALID = -1001

TIMESTAMP_NOT_AVAILABLE = 0
TIMESTAMP_CREATE_TIME = 1
TIMESTAMP_LOG_APPEND_TIME = 2


class Message:
    __module__ = "confluent_kafka"

    def __init__(
        self,
        topic=None,
        partition=-1,
        offset=OFFSET_INVALID,
        key=None,
        value=None,
        headers=None,
        error=None,
        timestamp=(TIMESTAMP_NOT_AVAILABLE, -1),
        latency=None,
        leader_epoch=None,
    ):
        self._topic = topic
        self._partition = partition
        self._offset = offset
        self._key = key
        self._value = value
        self._headers = headers
        self._error = error
        self._timestamp = timestamp
        self._latency = latency
        self._leader_epoch = leader_epoch

    def topic(self):
        return self._topic

    def partition(self):
        return self._partition if self._partition >= 0 else None

    def offset(self):
        return self._offset if self._offset >= 0 else None

    def key(self):
        return self._key

    def value(self):
        return self._value

    def headers(self):
        return self._headers or None

    def error(self):
        return self._error

    def timestamp(self):
        return self._timestamp

    def latency(self):
        return self._latency

    def leader_epoch(self):
        return self._leader_epoch

    def set_key(self, key):
        self._key = key

    def set_value(self, value):
        self._value = value

    def set_headers(self, headers):
        self._headers = headers

    def __len__(self):
        """As in the real library, this makes a message without a value false."""
        return len(self._value or b"")


@total_ordering
class TopicPartition:
    __module__ = "confluent_kafka"

    def __init__(self, topic, partition=-1, offset=OFFSET_INVALID, metadata=None, leader_epoch=None):
        if not isinstance(topic, str) or not isinstance(partition, int) or not isinstance(offset, int):
            raise TypeError("a TopicPartition needs a str as its topic, and an int as its partition and its offset")
        self.topic = topic
        self.partition = partition
        self.offset = offset
        self.metadata = metadata
        self.leader_epoch = leader_epoch
        self.error = None

    def __eq__(self, other):
        return isinstance(other, TopicPartition) and key_of(self) == key_of(other)

    def __lt__(self, other):
        return key_of(self) < key_of(other)

    def __hash__(self):
        return hash(key_of(self))

    def __repr__(self):
        place = f"topic={self.topic},partition={self.partition},offset={self.offset}"
        return f"TopicPartition{{{place},leader_epoch={self.leader_epoch},error={self.error}}}"


def key_of(topic_partition):
    return (topic_partition.topic, topic_partition.partition)
