"""A producer that batches single records, and reports the result of each."""

import atexit
import sys
from collections import namedtuple

from . import host, records, scheduler
from .client import Client, Failure, to_entry

# The offset is -1 if the broker has not reported it, and the append time if the topic keeps the producer's timestamps.
Result = namedtuple("Result", "partition offset append_time failure")

TRANSACTION_CALL = -1


class Producer(Client):
    def __init__(self, options):
        super().__init__("openProducer", options)
        self.pending = {}
        self._unfinished_step = None
        self._step_outcome = []
        atexit.register(self._warn_about_unsent_records)

    def send(self, topic, partition, key_hash, timestamp, key, value, headers, on_result):
        """With the partition -1, the remainder of `key_hash` selects one. `on_result` runs in the background."""
        record = records.encode(partition, timestamp, key, value, headers)
        [number] = _started(host.call("produce", self._id, topic, partition, key_hash, data=record))
        self.pending[number] = on_result
        scheduler.spin()

    def flush(self, timeout):
        """Returns whether all records have a result."""
        self.call("flush")
        return scheduler.wait_until(lambda: not self.pending, timeout)

    def transact(self, kind, timeout=None, **fields):
        """Runs a `TransactionStep` of crates/npm-bindings. After a timeout, the same call continues to wait."""
        if self._unfinished_step != kind:
            self._step_outcome = []
            if not _started(self.call("transact", {"type": kind, **fields})):
                return
            self._unfinished_step = kind
        if not scheduler.wait_until(lambda: self._step_outcome, timeout):
            raise Failure.timeout("the transaction coordinator")
        self._unfinished_step = None
        if self._step_outcome[0]:
            raise self._step_outcome[0]

    def send_offsets(self, offsets, group_id, member, timeout=None):
        entries = [to_entry(partition, offset=offset) for partition, offset in offsets.items()]
        self.transact("sendOffsets", timeout, groupId=group_id, offsets=entries, member=member)

    def handle(self, event):
        if "call" not in event:
            return
        failure = Failure.of(event["error"])
        if event["call"] == TRANSACTION_CALL:
            self._step_outcome.append(failure)
            return
        partition, base_offset, append_time, _, *ranges = event["result"]
        numbers = [number for first, count in zip(ranges[::2], ranges[1::2]) for number in range(first, first + count)]
        for index, number in enumerate(numbers):
            offset = base_offset + index if base_offset >= 0 else -1
            self.pending.pop(number)(Result(partition, offset, append_time, failure))

    def _warn_about_unsent_records(self):
        if self.pending and not self.is_closed:
            count = f"{len(self.pending)} record{'s' * (len(self.pending) > 1)}"
            print(f"The program has ended with {count} not acknowledged. Call flush() before it ends.", file=sys.stderr)


def _started(result):
    if isinstance(result, dict):
        raise Failure.of(result)
    return result
