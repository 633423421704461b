from collections import deque, namedtuple

from _shore import consumer, scheduler
from _shore.admin import EARLIEST, LATEST, describe_topics_call
from _shore.client import to_int
from _shore.errors import unsupported

from ._config import CONSUMER, invalid, options_of, read_config, seconds
from ._error import KafkaError, error_of, exception
from ._message import (
    OFFSET_BEGINNING,
    OFFSET_END,
    OFFSET_INVALID,
    TIMESTAMP_CREATE_TIME,
    TIMESTAMP_LOG_APPEND_TIME,
    Message,
    TopicPartition,
    key_of,
)
from ._metadata import list_topics, raising_kafka_exceptions

GroupMetadata = namedtuple("GroupMetadata", "group_id member")

ASSIGNORS = ("range", "roundrobin", "cooperative-sticky")
RESETS = {"smallest": "earliest", "beginning": "earliest", "largest": "latest", "end": "latest"}
# The core has no event for the end of a partition, so a poll that should report it looks this often.
END_CHECK_INTERVAL = 0.1
MIXED_ASSIGNMENT = unsupported(
    "confluent_kafka", "assign() and unassign() after subscribe(), except in a callback with the partitions that it got"
)


class Consumer:
    """As in librdkafka, a commit takes the *stored* offsets. By default, `poll` stores the offset of each message that
    it returns, and a timer commits in the background, even while the program still works on that message."""

    __module__ = "confluent_kafka"

    def __init__(self, config=None, **keywords):
        self._settings, given = read_config("consumer", CONSUMER, config, keywords)
        self._options = _consumer_options(self._settings, given)
        self._is_closed = False
        self._commit_results = deque()
        self._open()
        self._commit_timer = None
        if self._settings["enable.auto.commit"] and self._settings["auto.commit.interval.ms"] > 0:
            self._commit_timer = scheduler.Timer(self._settings["auto.commit.interval.ms"] / 1000, self._auto_commit)

    def subscribe(self, topics, on_assign=None, on_revoke=None, on_lost=None):
        if not isinstance(topics, list) or not all(isinstance(topic, str) for topic in topics):
            raise TypeError("expected list of topic unicode strings")
        if not topics:
            raise invalid("Failed to set subscription: Local: Invalid argument or configuration")
        self._callbacks = {"assign": on_assign, "revoke": on_revoke, "lost": on_lost or on_revoke}
        names = [topic for topic in topics if not topic.startswith("^")]
        self._client.subscribe(names, [topic for topic in topics if topic.startswith("^")])
        self._is_subscribed = True
        if names and not self._settings["allow.auto.create.topics"]:
            self._core.admin.start(describe_topics_call(names, creates=False), self._report_missing_topics, retry_ms=0)

    def unsubscribe(self):
        core = self._client
        if self._is_subscribed:
            core.leave(self._session_timeout)
            self._open()

    def poll(self, timeout=-1):
        messages = self._fetch(1, timeout)
        return messages[0] if messages else None

    def consume(self, num_messages=1, timeout=-1):
        return self._fetch(num_messages, timeout)

    def commit(self, message=None, offsets=None, asynchronous=True):
        core = self._client
        takes_stored = message is None and offsets is None
        chosen = self._uncommitted() if takes_stored else self._choose_offsets(message, offsets)
        if asynchronous:
            self._start_commit(chosen)
            return None
        no_offset = KafkaError(KafkaError._NO_OFFSET)
        error = error_of(core.commit(chosen, self._session_timeout)) if chosen else no_offset
        self._finish_commit(chosen, error)
        self._serve_commit_results()
        if error:
            raise exception(error.code(), f"Commit failed: {error.str()}")
        return _to_list(chosen)

    def store_offsets(self, message=None, offsets=None):
        if self._settings["enable.auto.offset.store"]:
            raise invalid("StoreOffsets failed: it needs the config enable.auto.offset.store=False")
        if message is None and offsets is None:
            raise ValueError("expected either message or offsets")
        chosen = self._choose_offsets(message, offsets)
        assigned = {partition: it for partition, it in chosen.items() if partition in self._client.assignment}
        if not assigned:
            raise exception(KafkaError._STATE, "StoreOffsets failed: Local: Erroneous state")
        self._stored.update(assigned)

    def committed(self, partitions, timeout=-1):
        keys = [key_of(it) for it in partitions]
        with raising_kafka_exceptions():
            found = self._client.admin.committed(self._settings["group.id"], keys, seconds(timeout))
        return _to_list({key: found.get(key, (OFFSET_INVALID, None)) for key in keys})

    def position(self, partitions):
        return [TopicPartition(*key_of(it), self._positions.get(key_of(it), OFFSET_INVALID)) for it in partitions]

    def assignment(self):
        return [TopicPartition(*partition) for partition in sorted(self._client.assignment)]

    def assign(self, partitions):
        """In a rebalance callback, the group has chosen the partitions already, and only their offsets count."""
        if self._is_subscribed:
            if {key_of(it) for it in partitions} != self._offered:
                raise NotImplementedError(MIXED_ASSIGNMENT)
            for it in partitions:
                if it.offset >= OFFSET_BEGINNING:
                    self.seek(it)
            return
        self.unassign()
        self.incremental_assign(partitions)

    def incremental_assign(self, partitions):
        if self._is_subscribed:
            return self.assign(partitions)
        offsets = dict.fromkeys(self._client.assignment, -1)
        offsets.update({key_of(it): self._resolve(it) for it in partitions})
        self._core.assign(offsets)

    def unassign(self):
        self.incremental_unassign(self.assignment())

    def incremental_unassign(self, partitions):
        if not self._is_subscribed:
            removed = {key_of(it) for it in partitions}
            self._auto_commit()
            self._forget(removed)
            self._client.assign(dict.fromkeys(self._core.assignment - removed, -1))
        elif self._offered is None:
            raise NotImplementedError(MIXED_ASSIGNMENT)

    def seek(self, partition):
        key = key_of(partition)
        if key not in self._client.assignment:
            reason = f"Failed to seek to offset {partition.offset}: Local: Unknown partition"
            raise exception(KafkaError._UNKNOWN_PARTITION, reason)
        self._core.seek(key, self._resolve(partition))
        self._forget_positions([key])

    def pause(self, partitions):
        self._client.set_paused([key_of(it) for it in partitions], True)
        self._paused.update(map(key_of, partitions))

    def resume(self, partitions):
        self._client.set_paused([key_of(it) for it in partitions], False)
        self._paused.difference_update(map(key_of, partitions))

    def get_watermark_offsets(self, partition, timeout=-1, cached=False):
        key = key_of(partition)
        if cached:
            high = self._client.progress(key)["highWatermark"]
            return OFFSET_INVALID, OFFSET_INVALID if high is None else high
        with raising_kafka_exceptions():
            return tuple(self._client.list_offset(key, it, seconds(timeout))[0] for it in (EARLIEST, LATEST))

    def offsets_for_times(self, partitions, timeout=-1):
        with raising_kafka_exceptions():
            find = lambda it: self._client.list_offset(key_of(it), it.offset, seconds(timeout))[0]
            return [TopicPartition(*key_of(it), find(it)) for it in partitions]

    def list_topics(self, topic=None, timeout=-1):
        return list_topics(self._client.admin, topic, timeout)

    def consumer_group_metadata(self):
        return GroupMetadata(self._settings["group.id"], self._client.call("groupMember"))

    def memberid(self):
        return self._client.call("groupMember")["memberId"] or None

    def close(self):
        if self._is_closed:
            return
        if self._commit_timer:
            self._commit_timer.cancel()
        self._core.leave(self._session_timeout)
        self._serve_commit_results()
        self._is_closed = True

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.close()

    def _open(self):
        self._core = consumer.Consumer(self._options, _Listener(self))
        self._is_subscribed = False
        self._callbacks = {}
        # During a rebalance callback, the partitions that it may assign.
        self._offered = None
        # Unlike in the core, a partition is still paused when it returns after a rebalance.
        self._paused = set()
        # The messages with errors, which come before the next records.
        self._errors = deque()
        # The records of the current `consume`. A rebalance within that call removes those of revoked partitions.
        self._batch = []
        self._positions = {}
        self._stored = {}
        self._committed = {}
        self._reported_ends = {}
        self._last_poll = scheduler.now()

    @property
    def _client(self):
        if self._is_closed:
            raise RuntimeError("Consumer closed")
        return self._core

    @property
    def _session_timeout(self):
        return self._settings["session.timeout.ms"] / 1000

    def _fetch(self, count, timeout):
        """Waits for this many messages, as librdkafka does."""
        core = self._client
        deadline = scheduler.deadline_after(seconds(timeout))
        self._report_late_poll()
        self._batch = []
        errors = []
        while (missing := count - len(self._batch) - len(errors)) > 0 and not core.is_closed:
            self._serve_commit_results()
            self._report_ends()
            if self._errors:
                errors.append(self._errors.popleft())
                continue
            wait = max(deadline - scheduler.now(), 0)
            if self._settings["enable.partition.eof"]:
                wait = min(wait, END_CHECK_INTERVAL)
            fetched = [record for it in core.poll(missing, wait) for record in it]
            self._batch += fetched
            if not fetched and not self._errors and deadline - scheduler.now() < 1e-4:
                break
        self._last_poll = scheduler.now()
        records = self._batch
        self._batch = []
        for record in records:
            self._advance(record.partition, record.offset + 1)
        if len(records) < count and not core.is_closed:
            self._skip_markers()
        if records:
            core.begin_handling(records)
        return [*map(_to_message, records), *errors]

    def _advance(self, partition, offset):
        self._positions[partition] = offset
        if self._settings["enable.auto.offset.store"]:
            self._stored[partition] = (offset, None)

    def _skip_markers(self):
        """The markers of transactions have offsets too, so the group would otherwise keep a lag."""
        for partition, offset in list(self._positions.items()):
            progress = self._core.progress(partition)
            if progress["lag"] == 0 and progress["position"] > offset:
                self._advance(partition, progress["position"])

    def _report_ends(self):
        if not self._settings["enable.partition.eof"]:
            return
        for partition in sorted(self._core.assignment - self._core.paused):
            progress = self._core.progress(partition)
            end = progress["position"]
            if progress["lag"] == 0 and self._reported_ends.get(partition) != end:
                self._reported_ends[partition] = end
                self._report(KafkaError(KafkaError._PARTITION_EOF, "Broker: No more messages"), *partition, end)

    def _report_late_poll(self):
        limit = self._settings["max.poll.interval.ms"]
        excess = round((scheduler.now() - self._last_poll) * 1000) - limit
        if excess > 0 and self._is_subscribed and self._core.assignment:
            reason = f"Application maximum poll interval ({limit}ms) exceeded by {excess}ms"
            self._report(KafkaError(KafkaError._MAX_POLL_EXCEEDED, reason))

    def _report_missing_topics(self, topics, failure):
        for topic in topics or []:
            if topic["error"] and topic["error"]["code"] == KafkaError.UNKNOWN_TOPIC_OR_PART:
                reason = f"Subscribed topic not available: {topic['name']}: Broker: Unknown topic or partition"
                self._report(KafkaError(KafkaError.UNKNOWN_TOPIC_OR_PART, reason), topic["name"])

    def _report(self, error, *place):
        self._errors.append(Message(*place, value=error.str().encode(), error=error))
        self._core.end_poll()

    def _resolve(self, partition):
        """The offset for the core, where -1 means the committed one."""
        if partition.offset not in (OFFSET_BEGINNING, OFFSET_END):
            return max(partition.offset, -1)
        with raising_kafka_exceptions():
            return self._core.list_offset(key_of(partition), partition.offset)[0]

    def _forget(self, partitions):
        self._forget_positions(partitions)
        for partition in partitions:
            self._stored.pop(partition, None)
            self._committed.pop(partition, None)

    def _forget_positions(self, partitions):
        self._batch = [record for record in self._batch if record.partition not in partitions]
        for partition in partitions:
            self._positions.pop(partition, None)
            self._reported_ends.pop(partition, None)

    def _choose_offsets(self, message, offsets):
        if message is not None and offsets is not None:
            raise ValueError("message and offsets are mutually exclusive")
        if message is None:
            return {key_of(it): (it.offset, it.metadata) for it in offsets or [] if it.offset >= 0}
        if not isinstance(message, Message):
            raise TypeError("expected confluent_kafka.Message")
        if message.error():
            raise invalid(f"Cannot commit offsets for message with error: '{message.error().str()}'")
        return {(message.topic(), message.partition()): (message.offset() + 1, None)}

    def _uncommitted(self):
        return {partition: it for partition, it in self._stored.items() if it[0] != self._committed.get(partition)}

    def _auto_commit(self):
        if self._settings["enable.auto.commit"]:
            self._start_commit(self._uncommitted())

    def _start_commit(self, offsets):
        if offsets:
            self._core.start_commit(offsets, lambda failure: self._finish_commit(offsets, error_of(failure)))

    def _finish_commit(self, offsets, error):
        if not error:
            self._committed.update({partition: offset for partition, (offset, _) in offsets.items()})
        if self._settings["on_commit"]:
            self._commit_results.append((error, _to_list(offsets)))
            self._core.end_poll()

    def _serve_commit_results(self):
        while self._commit_results:
            self._settings["on_commit"](*self._commit_results.popleft())


class _Listener:
    def __init__(self, owner):
        self._owner = owner

    def on_assign(self, partitions):
        self._owner._core.set_paused(self._owner._paused.intersection(partitions), True)
        self._call("assign", partitions)

    def on_revoke(self, partitions):
        try:
            self._call("revoke", partitions)
        finally:
            self._owner._auto_commit()
            self._owner._forget(partitions)

    def on_lost(self, partitions):
        self._owner._forget(partitions)
        self._call("lost", partitions)

    def on_no_offset(self, partition):
        self._owner._report(KafkaError(KafkaError._AUTO_OFFSET_RESET), *partition)

    def on_failure(self, failure):
        error = error_of(failure)
        on_error = self._owner._settings["error_cb"]
        if error == KafkaError._AUTHENTICATION and on_error:
            on_error(error)
        else:
            self._owner._report(error)

    def _call(self, name, partitions):
        callback = self._owner._callbacks.get(name)
        if not callback:
            return
        self._owner._offered = set(partitions) if name == "assign" else set()
        try:
            callback(self._owner, [TopicPartition(*partition) for partition in partitions])
        finally:
            self._owner._offered = None


def _consumer_options(settings, given):
    if not settings["group.id"]:
        raise ValueError("Failed to create consumer: group.id must be set")
    has_consumer_protocol = settings["group.protocol"] == "consumer"
    assignors = [name.strip() for name in settings["partition.assignment.strategy"].split(",")]
    unknown = [name for name in assignors if name not in ASSIGNORS]
    classic = sorted(given & {"session.timeout.ms", "heartbeat.interval.ms", "partition.assignment.strategy"})
    conflicts = [
        (unknown, f"Unsupported partition.assignment.strategy: {', '.join(unknown)}"),
        (
            "cooperative-sticky" in assignors and len(assignors) > 1,
            "All partition.assignment.strategy assignors must have the same protocol type",
        ),
        (has_consumer_protocol and classic, f"`{', '.join(classic)}` is not supported for `group.protocol=consumer`"),
        (
            not has_consumer_protocol and settings["max.poll.interval.ms"] < settings["session.timeout.ms"],
            "`max.poll.interval.ms` must be >= `session.timeout.ms`",
        ),
    ]
    for is_conflict, reason in conflicts:
        if is_conflict:
            raise invalid(f"Failed to create consumer: {reason}")
    return {
        "client": options_of(settings),
        "groupId": settings["group.id"],
        "instanceId": settings["group.instance.id"],
        "hasConsumerProtocol": has_consumer_protocol,
        "remoteAssignor": settings["group.remote.assignor"],
        "assignors": assignors,
        "offsetReset": RESETS.get(settings["auto.offset.reset"], settings["auto.offset.reset"]),
        "readUncommitted": settings["isolation.level"] == "read_uncommitted",
        "sessionTimeout": to_int(settings["session.timeout.ms"]),
        "heartbeatInterval": to_int(settings["heartbeat.interval.ms"]),
        "maxPollInterval": to_int(settings["max.poll.interval.ms"]),
        "minBytes": to_int(settings["fetch.min.bytes"]),
        "maxBytes": to_int(settings["fetch.max.bytes"]),
        "maxBytesPerPartition": to_int(settings["max.partition.fetch.bytes"]),
        "maxWaitTime": to_int(settings["fetch.wait.max.ms"]),
        "rackId": settings["client.rack"],
    }


def _to_message(record):
    timestamp = (TIMESTAMP_LOG_APPEND_TIME if record.has_append_time else TIMESTAMP_CREATE_TIME, record.timestamp)
    contents = (record.key, record.value, record.headers)
    return Message(*record.partition, record.offset, *contents, timestamp=timestamp, leader_epoch=record.leader_epoch)


def _to_list(offsets):
    return [TopicPartition(*partition, offset, metadata or None) for partition, (offset, metadata) in offsets.items()]
