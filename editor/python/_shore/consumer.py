"""A consumer with a poll loop. A partition is a tuple of a topic and a number."""

import re
from collections import deque
from itertools import groupby

from . import host, records, scheduler
from .admin import Admin, describe_topics_call
from .client import Client, Failure, partition_of, to_entry

# A loop of polls without a timeout would otherwise run once for each millisecond of the cluster.
BUSY_POLL_WAIT = 0.05
MISSING_TOPIC_RETRY = 1


class Consumer(Client):
    """Calls its listener only within `poll` and `leave`. The adapter decides what to commit, and when.

    The listener has `on_assign`, `on_revoke` and `on_lost`, which get a list of partitions, `on_no_offset`, which gets
    one, and `on_failure`.
    """

    def __init__(self, options, listener):
        super().__init__("openConsumer", options)
        self.admin = Admin(options["client"])
        self.assignment = set()
        self.paused = set()
        self._options = options
        self._listener = listener
        self.is_incremental = options["hasConsumerProtocol"] or options["assignors"] == ["cooperative-sticky"]
        self._events = deque()
        self._commit_callbacks = deque()
        self._should_return = False
        self._has_records = False
        self._is_handling = False
        self._empty_poll_end = None
        self._topic_timer = None

    def subscribe(self, topics, patterns=()):
        """Without a group, the consumer reads all partitions of these topics."""
        self._stop_following_topics()
        if patterns or not self._options["groupId"]:
            self._follow_topics(topics, [re.compile(pattern) for pattern in patterns])
        else:
            self.call("subscribe", topics)

    def assign(self, offsets):
        """Reads these partitions from these offsets. With -1, a partition that the consumer has keeps its position."""
        entries = []
        for partition, offset in offsets.items():
            position = self.progress(partition)["position"] if offset < 0 else offset
            entries.append(to_entry(partition, offset=-1 if position is None else position))
        self.call("assign", entries)
        self.assignment = set(offsets)
        self.paused &= self.assignment
        self.set_paused(self.paused, True)

    def poll(self, max_records, timeout):
        """Returns a list of records for each partition that has some."""
        self.finish_handling()
        if self._empty_poll_end == scheduler.now() and timeout is not None:
            timeout = max(timeout, BUSY_POLL_WAIT)
        deadline = scheduler.deadline_after(timeout)
        self._should_return = False
        try:
            while True:
                scheduler.spin()
                self._call_listener()
                if self._should_return or self.is_closed:
                    return []
                self._has_records = False
                data = self.call("pollRecords", max_records)
                if data:
                    return records.decode(data)
                if not scheduler.wait_until(self._has_news, deadline - scheduler.now(), is_idle=True):
                    self._empty_poll_end = scheduler.now()
                    return []
        finally:
            self.call("endPoll")

    def end_poll(self):
        """Makes the current poll return without records."""
        self._should_return = True

    def begin_handling(self, handed_over):
        """Reports the records that the program gets now. It handles them until its next poll."""
        self._is_handling = True
        by_partition = groupby(handed_over, lambda record: record.partition)
        deliveries = [to_entry(it, offsets=[str(record.offset) for record in group]) for it, group in by_partition]
        host.call("beginRecords", self._id, deliveries)

    def finish_handling(self):
        if self._is_handling:
            self._is_handling = False
            host.call("finishRecords", self._id)

    def has_unreported_loss(self):
        """Whether the group has removed this member, which the listener learns only in the next poll."""
        return any(event["type"] == "lost" and event["partitions"] for event in self._events)

    def progress(self, partition):
        """The `position`, the `lag` and the `highWatermark`. Each is `None` until it is known."""
        return self.call("progress", *partition)

    def seek(self, partition, offset):
        self.call("seek", *partition, offset)

    def list_offset(self, partition, timestamp, timeout=None):
        return self.admin.list_offset(partition, timestamp, self._options["readUncommitted"], timeout)

    def set_paused(self, partitions, is_paused):
        for partition in partitions:
            self.call("setPaused", *partition, is_paused)
        self.paused = self.paused | set(partitions) if is_paused else self.paused - set(partitions)

    def start_commit(self, offsets, on_done):
        """`offsets` has an offset and its metadata for each partition. `on_done` gets a `Failure` or `None`."""
        entries = [to_entry(it, offset=offset, metadata=metadata) for it, (offset, metadata) in sorted(offsets.items())]
        self.call("commit", entries)
        self._commit_callbacks.append(on_done)

    def commit(self, offsets, timeout):
        """Returns a `Failure` or `None`."""
        outcome = []
        self.start_commit(offsets, outcome.append)
        return outcome[0] if scheduler.wait_until(lambda: outcome, timeout) else Failure.timeout("the commit")

    def leave(self, timeout):
        """Gives up all partitions, leaves the group and closes the consumer."""
        self.finish_handling()
        self._stop_following_topics()
        if self.assignment:
            self._take_away(sorted(self.assignment), self._listener.on_revoke)
        self.close(timeout)
        self.admin.close()

    def handle(self, event):
        kind = event["type"]
        if kind == "hasRecords":
            self._has_records = True
        elif kind == "committed":
            self._commit_callbacks.popleft()(Failure.of(event["error"]))
        elif kind in ("assigned", "revoking", "lost", "noOffset", "failed"):
            self._events.append(event)

    def _has_news(self):
        return self._has_records or self._events or self._should_return or self.is_closed

    def _call_listener(self):
        while self._events and not self.is_closed:
            event = self._events.popleft()
            kind = event["type"]
            partitions = sorted(map(partition_of, event.get("partitions", [])))
            if kind == "assigned":
                added = [it for it in partitions if it not in self.assignment]
                self.assignment = set(partitions)
                self._listener.on_assign(added if self.is_incremental else partitions)
            elif kind == "revoking":
                try:
                    self._take_away(partitions, self._listener.on_revoke)
                finally:
                    self.call("confirmRevocation")
            elif kind == "lost":
                self._take_away(partitions, self._listener.on_lost)
            elif kind == "noOffset":
                self._listener.on_no_offset(partition_of(event["partition"]))
            else:
                self._listener.on_failure(Failure.of(event["error"]))

    def _take_away(self, partitions, tell_listener):
        owned = [it for it in partitions if it in self.assignment]
        try:
            if owned:
                tell_listener(owned)
        finally:
            self.assignment -= set(owned)
            self.paused -= set(owned)

    def _follow_topics(self, topics, patterns):
        """Keeps the subscription or the assignment up to date with the metadata."""
        max_age = self._options["client"]["metadataMaxAge"] / 1000
        creates = self._options["client"]["allowAutoTopicCreation"]
        call = describe_topics_call(None if patterns else topics, creates and not patterns)
        subscribed = None

        def apply(described, failure):
            nonlocal subscribed
            if failure or timer is not self._topic_timer:
                return
            is_wanted = lambda name: name in topics or (name[:2] != "__" and any(it.match(name) for it in patterns))
            found = [topic for topic in described if is_wanted(topic["name"]) and topic["partitions"]]
            names = sorted({*topics, *(topic["name"] for topic in found)})
            partitions = {(topic["name"], it["partitionId"]) for topic in found for it in topic["partitions"]}
            if len(found) == len(names):
                timer.interval = max_age
                timer.due = scheduler.now() + max_age
            if not self._options["groupId"] and partitions != self.assignment:
                self.assign(dict.fromkeys(partitions, -1))
            elif self._options["groupId"] and names != subscribed:
                subscribed = names
                self.call("subscribe", names)

        timer = scheduler.Timer(MISSING_TOPIC_RETRY, lambda: self.admin.start(call, apply, retry_ms=0))
        self._topic_timer = timer
        timer.function()

    def _stop_following_topics(self):
        if self._topic_timer:
            self._topic_timer.cancel()
        self._topic_timer = None
