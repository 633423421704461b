import logging
from collections import deque

from _shore import consumer, scheduler
from _shore.admin import EARLIEST, LATEST
from _shore.client import to_int
from _shore.errors import unsupported

from .. import errors
from .._config import bootstrap, read_config, seconds
from ..coordinator.assignors.range import RangePartitionAssignor
from ..coordinator.assignors.roundrobin import RoundRobinPartitionAssignor
from ..future import Future
from ..serializer import Deserializer
from ..structs import ConsumerGroupMetadata, OffsetAndMetadata, OffsetAndTimestamp, TopicPartition
from .fetcher import ConsumerRecord
from .subscription_state import AsyncConsumerRebalanceListener, ConsumerRebalanceListener

log = logging.getLogger(__name__)

DEFAULTS = {
    "client_rack": "",
    "group_id": None,
    "group_instance_id": None,
    "key_deserializer": None,
    "value_deserializer": None,
    "fetch_max_wait_ms": 500,
    "fetch_min_bytes": 1,
    "fetch_max_bytes": 52_428_800,
    "max_partition_fetch_bytes": 1_048_576,
    "auto_offset_reset": "latest",
    "enable_auto_commit": True,
    "auto_commit_interval_ms": 5_000,
    "default_offset_commit_callback": lambda offsets, response: True,
    "isolation_level": "read_uncommitted",
    "allow_auto_create_topics": True,
    "partition_assignment_strategy": (RangePartitionAssignor, RoundRobinPartitionAssignor),
    "max_poll_records": 500,
    "max_poll_interval_ms": 300_000,
    "session_timeout_ms": 45_000,
    "heartbeat_interval_ms": 3_000,
    "consumer_timeout_ms": float("inf"),
}
LISTENER_TYPES = (ConsumerRebalanceListener, AsyncConsumerRebalanceListener)
RESETS = {"smallest": "earliest", "largest": "latest"}
REBALANCE_ERRORS = (errors.IllegalGenerationError, errors.UnknownMemberIdError, errors.RebalanceInProgressError)
REBALANCED = "The group has rebalanced, so another member may have the partitions now."
# The core has no event when a partition gets its position, so `position` looks this often.
POSITION_CHECK_INTERVAL = 0.01


class KafkaConsumer:
    """As in Java, a commit takes the positions, and automatic commits happen only within a poll or a close."""

    def __init__(self, *topics, **configs):
        self.config = read_config(DEFAULTS, configs, errors.KafkaConfigurationError)
        client, admin = bootstrap(self.config)
        admin.close()
        self._options = _consumer_options(self.config, client)
        self._is_closed = False
        self._is_polling = False
        self._is_commit_due = False
        self._commits_automatically = self.config["enable_auto_commit"] and self.config["group_id"] is not None
        self._commit_timer = scheduler.Timer(seconds(self.config["auto_commit_interval_ms"]), self._on_commit_timer)
        self._open()
        if topics:
            self.subscribe(topics)

    def subscribe(self, topics=(), pattern=None, listener=None):
        if bool(topics) == bool(pattern):
            raise errors.IllegalStateError("Subscribe either to topics or to a pattern")
        topics = [topics] if isinstance(topics, str) else list(topics)
        if not all(isinstance(topic, str) for topic in topics):
            raise TypeError("All topics must be strings")
        if listener is not None and not isinstance(listener, LISTENER_TYPES):
            raise TypeError("listener must be a ConsumerRebalanceListener")
        if self._subscription is None and self._core.assignment:
            raise errors.IllegalStateError("A consumer with assigned partitions cannot subscribe")
        self._subscription = set(topics)
        self._listener.user_listener = listener
        self._core.subscribe(topics, [pattern] if pattern else [])

    def subscription(self):
        return self._subscription and set(self._subscription)

    def unsubscribe(self):
        self._leave(self._commits_automatically, self.config["request_timeout_ms"])
        self._open()

    def assign(self, partitions):
        if not partitions:
            return self.unsubscribe()
        if self._subscription is not None:
            raise errors.IllegalStateError("A consumer with a subscription cannot be assigned partitions")
        if self._commits_automatically:
            self.commit_async()
        self._drop_unread(set(self._core.assignment))
        self._core.assign(dict.fromkeys(map(_key_of, partitions), -1))

    def assignment(self):
        return {TopicPartition(*partition) for partition in self._core.assignment}

    def poll(self, timeout_ms=0, max_records=None):
        if timeout_ms < 0:
            raise ValueError("Timeout must not be negative")
        self._drop_unread(set(self._core.assignment))
        self._fetch(max_records or self.config["max_poll_records"], seconds(timeout_ms))
        records = []
        polled = {}
        while self._unread:
            try:
                converted = self._deserialize(self._unread[0])
            except Exception:
                # The records before this one are returned first, and the next poll raises the exception.
                if records:
                    break
                raise
            records.append(self._unread.popleft())
            polled.setdefault(TopicPartition(converted.topic, converted.partition), []).append(converted)
        if records:
            self._core.begin_handling(records)
        return polled

    def __iter__(self):
        return self

    def __next__(self):
        self._core.finish_handling()
        timeout_ms = self.config["consumer_timeout_ms"]
        if not self._unread and not self._is_closed:
            self._fetch(self.config["max_poll_records"], seconds(timeout_ms) if timeout_ms >= 0 else None)
        if not self._unread or self._is_closed:
            raise StopIteration
        # If the deserializer fails, the position stays at this record.
        converted = self._deserialize(self._unread[0])
        self._core.begin_handling([self._unread.popleft()])
        return converted

    def commit(self, offsets=None, timeout_ms=None):
        self._check_may_block()
        if self._core.has_unreported_loss():
            raise errors.CommitFailedError(REBALANCED)
        entries = self._to_entries(self._committable() if offsets is None else offsets)
        failure = entries and self._core.commit(entries, seconds(timeout_ms))
        if failure:
            raise _commit_error(failure)

    def commit_async(self, offsets=None, callback=None):
        offsets = self._committable() if offsets is None else offsets
        entries = self._to_entries(offsets)
        future = Future().add_both(callback or self.config["default_offset_commit_callback"], offsets)
        if self._core.has_unreported_loss():
            return future.failure(errors.CommitFailedError(REBALANCED))
        if not entries:
            return future.success(None)
        self._core.start_commit(entries, lambda it: future.failure(_commit_error(it)) if it else future.success(None))
        return future

    def committed(self, partition, metadata=False, timeout_ms=None):
        self._check_may_block()
        with errors._converting_failures():
            found = self._core.admin.committed(self._group_id(), [_key_of(partition)], seconds(timeout_ms))
        if partition not in found:
            return None
        return OffsetAndMetadata(*found[partition]) if metadata else found[partition][0]

    def position(self, partition, timeout_ms=None):
        self._check_assigned([partition], errors.IllegalStateError)
        self._resetting.discard(partition)
        deadline = scheduler.deadline_after(seconds(timeout_ms))
        while partition not in self._positions() and scheduler.now() < deadline:
            self._check_may_block()
            self._check_assigned([partition], errors.IllegalStateError)
            scheduler.sleep(POSITION_CHECK_INTERVAL)
        return self._positions().get(partition, OffsetAndMetadata()).offset

    def highwater(self, partition):
        self._check_assigned([partition], errors.IllegalStateError)
        return self._core.progress(partition)["highWatermark"]

    def seek(self, partition, offset):
        if not isinstance(offset, int) or offset < 0:
            raise ValueError("Offset must be int >= 0")
        self._check_assigned([partition], ValueError)
        self._drop_unread({partition})
        self._core.seek(partition, offset)
        self._resetting.discard(partition)

    def seek_to_beginning(self, *partitions):
        self._seek_to_edge(partitions, EARLIEST)

    def seek_to_end(self, *partitions):
        self._seek_to_edge(partitions, LATEST)

    def pause(self, *partitions):
        self._check_assigned(partitions, errors.IllegalStateError)
        self._drop_unread(set(partitions))
        self._core.set_paused(partitions, True)

    def resume(self, *partitions):
        self._check_assigned(partitions, errors.IllegalStateError)
        self._core.set_paused(partitions, False)

    def paused(self):
        return {TopicPartition(*partition) for partition in self._core.paused}

    def beginning_offsets(self, partitions, timeout_ms=None):
        self._check_may_block()
        return {partition: self._list_offset(partition, EARLIEST, timeout_ms)[0] for partition in partitions}

    def end_offsets(self, partitions, timeout_ms=None):
        self._check_may_block()
        return {partition: self._list_offset(partition, LATEST, timeout_ms)[0] for partition in partitions}

    def offsets_for_times(self, timestamps, timeout_ms=None):
        self._check_may_block()
        found = {partition: self._list_offset(partition, int(it), timeout_ms) for partition, it in timestamps.items()}
        return {partition: OffsetAndTimestamp(*it, -1) if it[0] >= 0 else None for partition, it in found.items()}

    def topics(self):
        self._check_may_block()
        with errors._converting_failures():
            return {topic["name"] for topic in self._core.admin.describe_topics() if topic["name"][:2] != "__"}

    def partitions_for_topic(self, topic):
        with errors._converting_failures():
            [found] = self._core.admin.describe_topics([topic])
        return {partition["partitionId"] for partition in found["partitions"]}

    def group_metadata(self):
        member = self._core.call("groupMember")
        if member is None:
            return ConsumerGroupMetadata()
        return ConsumerGroupMetadata(self._group_id(), member["generation"], member["memberId"], member["instanceId"])

    def bootstrap_connected(self):
        return not self._is_closed

    def close(self, autocommit=True, timeout_ms=None):
        if self._is_closed:
            return
        self._commit_timer.cancel()
        self._leave(autocommit and self._commits_automatically, timeout_ms or self.config["request_timeout_ms"])
        self._is_closed = True

    def __enter__(self):
        return self

    def __exit__(self, exception_type, *details):
        self.close(autocommit=exception_type is None)

    def _open(self):
        self._listener = _Listener(self)
        self._core = consumer.Consumer(self._options, self._listener)
        self._subscription = None
        # The iterator polls many records, and hands them over one by one.
        self._unread = deque()
        # After `seek_to_beginning` and `seek_to_end`, the real library finds the offset only in `poll` or `position`.
        self._resetting = set()

    def _leave(self, commits, timeout_ms):
        if commits:
            self._commit_and_log(timeout_ms)
        self._listener.is_leaving = True
        self._core.leave(seconds(timeout_ms))

    def _fetch(self, max_records, timeout):
        if self._is_closed:
            raise errors.IllegalStateError("KafkaConsumer is closed")
        self._core.finish_handling()
        self._is_polling = True
        try:
            self._commit_if_due()
            self._resetting.clear()
            fetched = self._core.poll(max_records, timeout)
            self._unread = deque(record for records in fetched for record in records)
        finally:
            self._is_polling = False

    def _on_commit_timer(self):
        self._is_commit_due = self._commits_automatically
        if self._is_polling:
            self._commit_if_due()

    def _commit_if_due(self):
        if self._is_commit_due:
            self._is_commit_due = False
            self.commit_async()

    def _commit_and_log(self, timeout_ms):
        try:
            self.commit(timeout_ms=timeout_ms)
        except errors.KafkaError as error:
            log.warning("The automatic commit has failed, so some records can be delivered again: %s", error)

    def _committable(self):
        return {partition: it for partition, it in self._positions().items() if partition not in self._resetting}

    def _positions(self):
        """The offset of the next record for the program, in each partition where that is known."""
        offsets = {partition: self._core.progress(partition)["position"] for partition in self._core.assignment}
        offsets.update({record.partition: record.offset for record in reversed(self._unread)})
        return {TopicPartition(*it): OffsetAndMetadata(offsets[it]) for it in offsets if offsets[it] is not None}

    def _drop_unread(self, partitions):
        """Makes the core fetch the unread records of these partitions again."""
        for partition in partitions & {record.partition for record in self._unread}:
            self._core.seek(partition, self._positions()[partition].offset)
        self._unread = deque(record for record in self._unread if record.partition not in partitions)

    def _deserialize(self, record):
        def convert(deserializer, data):
            if isinstance(deserializer, Deserializer):
                return deserializer.deserialize(record.partition[0], record.headers, data)
            return data if deserializer is None else deserializer(data)

        key = convert(self.config["key_deserializer"], record.key)
        value = convert(self.config["value_deserializer"], record.value)
        sizes = [-1 if data is None else len(data) for data in (record.key, record.value)]
        header_sizes = [len(name.encode()) + len(header or b"") for name, header in record.headers]
        place = (*record.partition, record.leader_epoch, record.offset, record.timestamp, int(record.has_append_time))
        return ConsumerRecord(*place, key, value, record.headers, None, *sizes, sum(header_sizes or [-1]))

    def _seek_to_edge(self, partitions, edge):
        partitions = partitions or self.assignment()
        if not partitions:
            raise ValueError("No partitions are currently assigned")
        self._check_assigned(partitions, ValueError)
        for partition in partitions:
            self.seek(partition, self._list_offset(partition, edge, None)[0])
        # A seek in a rebalance listener happens within `poll`, where the real library finds the offset at once.
        if not self._is_polling:
            self._resetting.update(partitions)

    def _list_offset(self, partition, timestamp, timeout_ms):
        timeout = seconds(timeout_ms or self.config["request_timeout_ms"])
        with errors._converting_failures():
            return self._core.list_offset(_key_of(partition), timestamp, timeout)

    def _check_may_block(self):
        """The real library calls listeners in the thread that would have to receive the response."""
        if self._listener.is_running:
            raise RuntimeError(
                "A rebalance listener cannot make a blocking call. "
                "Use an AsyncConsumerRebalanceListener, and await commit_async()."
            )

    def _check_assigned(self, partitions, error_type):
        for partition in partitions:
            if _key_of(partition) not in self._core.assignment:
                raise error_type(f"Unassigned partition: {partition}")

    def _group_id(self):
        if self.config["group_id"] is None:
            raise errors.IllegalStateError("Requires group_id")
        return self.config["group_id"]

    def _to_entries(self, offsets):
        self._group_id()
        if not all(isinstance(it, OffsetAndMetadata) for it in offsets.values()):
            raise TypeError("offsets must be a dict of TopicPartition and OffsetAndMetadata")
        return {_key_of(partition): (it.offset, it.metadata) for partition, it in offsets.items()}


class _Listener:
    def __init__(self, owner):
        self._owner = owner
        self._has_revoked = False
        self.user_listener = None
        self.is_leaving = False
        self.is_running = False

    def on_assign(self, partitions):
        # An eager member reports a revocation before each join, even of no partitions.
        if not self._has_revoked and not self._owner._core.is_incremental:
            self._call("on_partitions_revoked", [])
        self._has_revoked = False
        if partitions or not self._owner._core.is_incremental:
            self._call("on_partitions_assigned", partitions)

    def on_revoke(self, partitions):
        if self._owner._commits_automatically and not self.is_leaving:
            self._owner._commit_and_log(self._owner.config["request_timeout_ms"])
        self._has_revoked = True
        self._call("on_partitions_revoked", partitions)

    def on_lost(self, partitions):
        self._has_revoked = True
        self._call("on_partitions_lost", partitions)

    def on_no_offset(self, partition):
        raise errors.NoOffsetForPartitionError(TopicPartition(*partition))

    def on_failure(self, failure):
        raise errors._error_of(failure)

    def _call(self, method, partitions):
        if not self.user_listener or self._owner.config["group_id"] is None:
            return
        self.is_running = True
        try:
            result = getattr(self.user_listener, method)({TopicPartition(*partition) for partition in partitions})
            if isinstance(self.user_listener, AsyncConsumerRebalanceListener):
                _run_coroutine(result)
        except Exception as error:
            if not self.is_leaving:
                raise errors.KafkaError("User rebalance callback throws an error") from error
            log.exception("The rebalance listener has failed")
        finally:
            self.is_running = False


def _run_coroutine(coroutine):
    for future in coroutine.__await__():
        scheduler.wait_until(lambda: future._is_done)


def _consumer_options(config, client):
    assignors = config["partition_assignment_strategy"]
    is_own = lambda assignor: assignor.__module__.startswith("kafka.coordinator")
    if not assignors or not all(map(is_own, assignors)):
        raise errors.KafkaConfigurationError(unsupported("kafka", "custom classes in partition_assignment_strategy"))
    isolation = getattr(config["isolation_level"], "name", config["isolation_level"]).lower()
    if isolation not in ("read_uncommitted", "read_committed"):
        raise errors.KafkaConfigurationError(f"Unrecognized isolation_level: {config['isolation_level']}")
    if config["group_id"] is not None and config["heartbeat_interval_ms"] > config["session_timeout_ms"]:
        raise errors.KafkaConfigurationError("heartbeat_interval_ms must be lower than session_timeout_ms")
    reset = str(config["auto_offset_reset"]).lower()
    return {
        "client": client,
        "groupId": config["group_id"],
        "instanceId": config["group_instance_id"],
        "hasConsumerProtocol": False,
        "remoteAssignor": None,
        "assignors": [assignor.name for assignor in assignors],
        "offsetReset": RESETS.get(reset, reset),
        "readUncommitted": isolation == "read_uncommitted",
        "sessionTimeout": to_int(config["session_timeout_ms"]),
        "heartbeatInterval": to_int(config["heartbeat_interval_ms"]),
        "maxPollInterval": to_int(config["max_poll_interval_ms"]),
        "minBytes": to_int(config["fetch_min_bytes"]),
        "maxBytes": to_int(config["fetch_max_bytes"]),
        "maxBytesPerPartition": to_int(config["max_partition_fetch_bytes"]),
        "maxWaitTime": to_int(config["fetch_max_wait_ms"]),
        "rackId": config["client_rack"],
    }


def _commit_error(failure):
    error = errors._error_of(failure)
    if isinstance(error, REBALANCE_ERRORS):
        return errors.CommitFailedError(REBALANCED)
    return error


def _key_of(partition):
    if not isinstance(partition, TopicPartition):
        raise TypeError("partition must be a TopicPartition namedtuple")
    return tuple(partition)
