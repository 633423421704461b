from collections import namedtuple
from enum import IntEnum

TopicPartition = namedtuple("TopicPartition", "topic partition")
OffsetAndMetadata = namedtuple("OffsetAndMetadata", "offset metadata leader_epoch", defaults=[None, "", -1])
OffsetAndTimestamp = namedtuple("OffsetAndTimestamp", "offset timestamp leader_epoch")
ConsumerGroupMetadata = namedtuple(
    "ConsumerGroupMetadata", "group_id generation_id member_id group_instance_id", defaults=[None, -1, "", None]
)


class IsolationLevel(IntEnum):
    READ_UNCOMMITTED = 0
    READ_COMMITTED = 1
