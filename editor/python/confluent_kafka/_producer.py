import random
import time
import zlib
from collections import deque

from _shore import producer, scheduler
from _shore.admin import Admin
from _shore.client import MAX_INT, Failure, to_int
from _shore.records import murmur2

from ._config import PRODUCER, invalid, options_of, read_config, seconds
from ._error import KafkaError, KafkaException, error_of, exception
from ._message import OFFSET_INVALID, TIMESTAMP_CREATE_TIME, TIMESTAMP_LOG_APPEND_TIME, Message, key_of
from ._metadata import list_topics

FENCING_ERRORS = (KafkaError.PRODUCER_FENCED, KafkaError.INVALID_PRODUCER_EPOCH)


class Producer:
    __module__ = "confluent_kafka"

    def __init__(self, config=None, **keywords):
        self._settings, given = read_config("producer", PRODUCER, config, keywords)
        options = _producer_options(self._settings, given)
        self._core = producer.Producer(options)
        self._admin = Admin(options["client"])
        # The delivery reports that wait for `poll` or `flush`, each with its callback.
        self._reports = deque()
        self._queued_bytes = 0
        self._partition_counts = {}
        self._sticky_hash = 0
        self._sticky_until = 0

    def produce(
        self, topic, value=None, key=None, partition=-1, callback=None, on_delivery=None, timestamp=0, headers=None
    ):
        self._check_open()
        if not isinstance(topic, str):
            raise TypeError(f"argument 1 must be str, not {type(topic).__name__}")
        value = _to_bytes(value)
        key = _to_bytes(key)
        pairs = headers.items() if isinstance(headers, dict) else headers or []
        headers = [(name, _to_bytes(header)) for name, header in pairs]
        callback = callback or on_delivery or self._settings["on_delivery"]
        size = len(value or b"")
        is_full = len(self) >= (self._settings["queue.buffering.max.messages"] or MAX_INT)
        if is_full or self._queued_bytes + size > self._settings["queue.buffering.max.kbytes"] * 1024:
            scheduler.spin()
            raise BufferError("Local: Queue full")
        timestamp = timestamp or int(time.time() * 1000)
        started = scheduler.now()

        def report(result):
            self._queued_bytes -= size
            stamp = (TIMESTAMP_CREATE_TIME, timestamp)
            if result.append_time >= 0:
                stamp = (TIMESTAMP_LOG_APPEND_TIME, result.append_time)
            offset = result.offset if result.offset >= 0 else OFFSET_INVALID
            error = _delivery_error(result.failure)
            latency = scheduler.now() - started
            message = Message(topic, result.partition, offset, key, value, None, error, stamp, latency)
            if error or not self._settings["delivery.report.only.error"]:
                self._reports.append((callback, message))

        self._queued_bytes += size
        if partition >= 0 and not self._has_partition(topic, partition):
            unknown = Failure("Local: Unknown partition", KafkaError._UNKNOWN_PARTITION)
            report(producer.Result(partition, -1, -1, unknown))
            return
        try:
            self._core.send(topic, max(partition, -1), self._hash_of(key), timestamp, key, value, headers, report)
        except Failure as failure:
            self._queued_bytes -= size
            error = error_of(failure)
            raise exception(error.code(), f"Unable to produce message: {error.str()}") from None

    def poll(self, timeout=-1):
        self._check_open()
        scheduler.spin()
        scheduler.wait_until(lambda: self._reports, seconds(timeout), is_idle=not self._core.pending)
        return self._serve_reports()

    def flush(self, timeout=-1):
        self._check_open()
        deadline = scheduler.deadline_after(seconds(timeout))
        scheduler.spin()
        while len(self) > 0:
            self._core.call("flush")
            if not scheduler.wait_until(lambda: self._reports or not self._core.pending, deadline - scheduler.now()):
                break
            self._serve_reports()
        return len(self)

    def close(self):
        if not self._core.is_closed:
            self.flush()
            self._core.abort()
            self._admin.close()
        return True

    def list_topics(self, topic=None, timeout=-1):
        return list_topics(self._admin, topic, timeout, self._settings["allow.auto.create.topics"])

    def init_transactions(self, timeout=-1):
        self._transact(self._core.transact, "init", seconds(timeout))

    def begin_transaction(self):
        self._transact(self._core.transact, "begin")

    def send_offsets_to_transaction(self, positions, group_metadata, timeout=-1):
        offsets = {key_of(it): it.offset for it in positions if it.offset >= 0}
        if offsets:
            self._transact(self._core.send_offsets, offsets, *group_metadata, seconds(timeout))

    def commit_transaction(self, timeout=-1):
        self.flush(timeout)
        self._transact(self._core.transact, "commit", seconds(timeout))

    def abort_transaction(self, timeout=-1):
        self._transact(self._core.transact, "abort", seconds(timeout))
        self._serve_reports()

    def __len__(self):
        return len(self._core.pending) + len(self._reports)

    def __bool__(self):
        return True

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.close()

    def _serve_reports(self):
        count = 0
        while self._reports:
            callback, message = self._reports.popleft()
            error = message.error()
            if error == KafkaError._AUTHENTICATION and self._settings["error_cb"]:
                self._settings["error_cb"](error)
            if callback:
                count += 1
                callback(error, message)
        return count

    def _transact(self, step, *arguments):
        if not self._settings["transactional.id"]:
            reason = "The Transactional API requires transactional.id to be configured"
            raise exception(KafkaError._NOT_CONFIGURED, reason)
        try:
            step(*arguments)
        except Failure as failure:
            state = self._core.call("transactionFailure")
            is_fatal = state == "fatal"
            if is_fatal and failure.code in FENCING_ERRORS:
                raise KafkaException(KafkaError(KafkaError._FENCED, fatal=True)) from None
            is_retriable = failure.is_retriable and state is None
            error = error_of(failure, fatal=is_fatal, retriable=is_retriable, txn_requires_abort=state == "abortable")
            raise KafkaException(error) from None

    def _hash_of(self, key):
        """librdkafka keeps a random partition for a short time, so that records without a key share batches."""
        partitioner = self._settings["partitioner"]
        algorithm = partitioner.removesuffix("_random")
        has_key = bool(key) if algorithm == "consistent" else key is not None
        if partitioner != "random" and (has_key or partitioner == algorithm):
            return HASHES[algorithm](key or b"")
        if scheduler.now() >= self._sticky_until or partitioner == "random":
            self._sticky_hash = random.getrandbits(31)
            self._sticky_until = scheduler.now() + self._settings["sticky.partitioning.linger.ms"] / 1000
        return self._sticky_hash

    def _has_partition(self, topic, partition):
        """The core would wait for a missing partition, as Java does. If the cluster is down, it decides later."""
        if partition >= self._partition_counts.get(topic, 0):
            try:
                [found] = self._admin.describe_topics([topic], self._settings["allow.auto.create.topics"], timeout=1)
                self._partition_counts[topic] = len(found["partitions"]) or MAX_INT
            except Failure:
                self._partition_counts[topic] = MAX_INT
        return partition < self._partition_counts[topic]

    def _check_open(self):
        if self._core.is_closed:
            raise RuntimeError("Producer has been closed")


def _producer_options(settings, given):
    is_transactional = bool(settings["transactional.id"])
    is_idempotent = settings["enable.idempotence"] or is_transactional
    acks = -1 if settings["acks"] == "all" else int(settings["acks"])
    max_in_flight = settings["max.in.flight.requests.per.connection"]
    delivery_timeout = settings["delivery.timeout.ms"] or MAX_INT
    if is_transactional and "delivery.timeout.ms" not in given:
        delivery_timeout = settings["transaction.timeout.ms"]
    conflicts = [
        (
            is_transactional and "enable.idempotence" in given and not settings["enable.idempotence"],
            "`transactional.id` requires `enable.idempotence=true`",
        ),
        (is_idempotent and acks != -1, "`acks` must be set to `all` when `enable.idempotence` is true"),
        (is_idempotent and settings["retries"] < 1, "`retries` must be set >= 1 when `enable.idempotence` is true"),
        (
            is_idempotent and "max.in.flight.requests.per.connection" in given and max_in_flight > 5,
            "`max.in.flight` must be set <= 5 when `enable.idempotence` is true",
        ),
        (
            is_transactional and delivery_timeout > settings["transaction.timeout.ms"],
            "`message.timeout.ms` must be set <= `transaction.timeout.ms`",
        ),
        (delivery_timeout <= settings["linger.ms"], "`message.timeout.ms` must be greater than `linger.ms`"),
    ]
    for is_conflict, reason in conflicts:
        if is_conflict:
            raise invalid(f"Failed to create producer: {reason}")
    return {
        "client": options_of(settings),
        "acks": acks,
        "isIdempotent": is_idempotent,
        "batchSize": to_int(min(settings["batch.size"], settings["message.max.bytes"])),
        "linger": to_int(settings["linger.ms"]),
        "maxInFlight": to_int(max_in_flight),
        "maxRequestSize": to_int(settings["message.max.bytes"]),
        "compression": settings["compression.type"],
        "deliveryTimeout": to_int(delivery_timeout),
        "retries": to_int(settings["retries"]),
        "retryBackoff": to_int(settings["retry.backoff.ms"]),
        "maxRetryBackoff": to_int(settings["retry.backoff.max.ms"]),
        "transactionalId": settings["transactional.id"] or None,
        "transactionTimeout": to_int(settings["transaction.timeout.ms"]),
    }


def _delivery_error(failure):
    if failure is None or (failure.code or 0) > 0:
        return error_of(failure)
    # Without a code, the record has timed out or its transaction was aborted.
    return KafkaError(failure.code or (KafkaError._MSG_TIMED_OUT if failure.is_retriable else KafkaError._PURGE_QUEUE))


def _to_bytes(data):
    if isinstance(data, str):
        return data.encode()
    if data is None or isinstance(data, bytes):
        return data
    raise TypeError(f"a bytes-like object is required, not '{type(data).__name__}'")


def _fnv1a(key):
    value = 0x811C9DC5
    for byte in key:
        value = (value ^ byte) * 0x01000193 & 0xFFFFFFFF
    # Like Sarama, librdkafka takes the absolute value of the signed number.
    return min(value, 2**32 - value)


HASHES = {"consistent": zlib.crc32, "murmur2": lambda key: murmur2(key) & MAX_INT, "fnv1a": _fnv1a}
