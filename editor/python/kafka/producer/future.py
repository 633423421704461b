from collections import namedtuple

from _shore import scheduler

from ..errors import KafkaTimeoutError
from ..future import Future

RecordMetadata = namedtuple(
    "RecordMetadata",
    "topic partition topic_partition offset timestamp checksum "
    "serialized_key_size serialized_value_size serialized_header_size",
)


class FutureRecordMetadata(Future):
    def get(self, timeout=None):
        if not scheduler.wait_until(lambda: self._is_done, timeout):
            raise KafkaTimeoutError(f"Timeout after waiting for {timeout} secs.")
        if self.failed():
            raise self.exception
        return self.value
