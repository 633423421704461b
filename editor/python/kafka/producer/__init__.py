import atexit
import itertools
import logging
import time

from _shore import producer, scheduler
from _shore.client import Failure, to_int

from .. import errors
from .._config import bootstrap, read_config
from ..partitioner import DefaultPartitioner
from ..serializer import Serializer
from ..structs import TopicPartition
from .future import FutureRecordMetadata, RecordMetadata

log = logging.getLogger(__name__)

DEFAULTS = {
    "client_id": None,
    "key_serializer": None,
    "value_serializer": None,
    "enable_idempotence": True,
    "transactional_id": None,
    "transaction_timeout_ms": 60_000,
    "delivery_timeout_ms": 120_000,
    "acks": -1,
    "compression_type": None,
    "retries": float("inf"),
    "batch_size": 16_384,
    "linger_ms": 0,
    "partitioner": DefaultPartitioner(),
    "max_block_ms": 60_000,
    "max_request_size": 1_048_576,
    "allow_auto_create_topics": True,
}

_client_numbers = itertools.count(1)


class KafkaProducer:
    def __init__(self, **configs):
        self.config = read_config(DEFAULTS, configs, ValueError)
        _complete_config(self.config, configs)
        client, self._admin = bootstrap(self.config)
        self._cluster = _Cluster(self._admin, self.config)
        self._core = producer.Producer(_producer_options(self.config, client))
        # Unlike confluent-kafka, this library sends its remaining records when the program ends.
        atexit.register(self.close, timeout=1)

    def send(self, topic, value=None, key=None, headers=None, partition=None, timestamp_ms=None):
        if self._core.is_closed:
            raise errors.IllegalStateError("KafkaProducer already closed!")
        if value is None and key is None:
            raise ValueError("Need at least one: key or value")
        headers = _check_headers(headers)
        key_bytes = self._serialize("key", topic, headers, key)
        value_bytes = self._serialize("value", topic, headers, value)
        future = FutureRecordMetadata()
        try:
            partitions = self.partitions_for(topic)
        except errors.BrokerResponseError as error:
            return future.failure(error)
        if partition is None:
            partition = self.config["partitioner"].partition(topic, key, key_bytes, value, value_bytes, self._cluster)
        if partition not in partitions:
            raise ValueError(f"Unrecognized partition {partition} for topic {topic}")
        timestamp = int(time.time() * 1000) if timestamp_ms is None else timestamp_ms
        header_size = sum(len(name.encode()) + len(header) for name, header in headers) if headers else -1
        sizes = [-1 if data is None else len(data) for data in (key_bytes, value_bytes)]

        def finish(result):
            if result.failure:
                return future.failure(_delivery_error(result.failure))
            place = (topic, partition, TopicPartition(topic, partition), result.offset)
            stored_time = result.append_time if result.append_time >= 0 else timestamp
            return future.success(RecordMetadata(*place, stored_time, None, *sizes, header_size))

        with errors._converting_failures():
            self._core.send(topic, partition, None, timestamp, key_bytes, value_bytes, headers, finish)
        return future

    def flush(self, timeout=None):
        if not self._core.flush(timeout):
            raise errors.KafkaTimeoutError("Timeout waiting for future")

    def close(self, timeout=None):
        if not self._core.is_closed:
            self._core.close(timeout)
            self._admin.close()

    def partitions_for(self, topic):
        self._cluster.load(topic)
        return self._cluster.partitions_for_topic(topic)

    def bootstrap_connected(self):
        return not self._core.is_closed

    def init_transactions(self):
        self._transact(self._core.transact, "init")

    def begin_transaction(self):
        self._transact(self._core.transact, "begin")

    def send_offsets_to_transaction(self, offsets, group_metadata):
        """`group_metadata` can also be the name of the group."""
        member = None
        group_id = group_metadata
        if not isinstance(group_metadata, str):
            group_id, generation, member_id, instance_id = group_metadata
            member = {"generation": generation, "memberId": member_id, "instanceId": instance_id}
        numbers = {partition: it.offset for partition, it in offsets.items()}
        self._transact(self._core.send_offsets, numbers, group_id, member)

    def commit_transaction(self):
        self._transact(self._core.transact, "commit")

    def abort_transaction(self):
        self._transact(self._core.transact, "abort")

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.close()

    def _transact(self, step, *arguments):
        if not self.config["transactional_id"]:
            raise errors.IllegalStateError("Cannot use transactional methods without a transactional_id")
        with errors._converting_failures():
            step(*arguments)

    def _serialize(self, part, topic, headers, data):
        serializer = self.config[f"{part}_serializer"]
        if isinstance(serializer, Serializer):
            data = serializer.serialize(topic, headers, data)
        elif serializer is not None:
            data = serializer(data)
        if data is not None and not isinstance(data, (bytes, bytearray, memoryview)):
            raise TypeError(f"Unsupported type for serialized {part}: {type(data)}")
        return None if data is None else bytes(data)


class _Cluster:
    """The metadata that a partitioner gets."""

    def __init__(self, admin, config):
        self._admin = admin
        self._config = config
        self._leaders = {}
        self._expiries = {}

    def topics(self):
        return set(self._leaders)

    def partitions_for_topic(self, topic):
        return set(self._leaders[topic])

    def available_partitions_for_topic(self, topic):
        return {partition for partition, leader in self._leaders[topic].items() if leader >= 0}

    def load(self, topic):
        """Blocks for a new topic. Old metadata stays in use until the cluster has sent newer."""
        if topic in self._leaders and self._expiries[topic] > scheduler.now():
            return
        self._expiries[topic] = scheduler.now() + self._config["metadata_max_age_ms"] / 1000
        call = {"type": "describeTopics", "names": [topic], "creates": self._config["allow_auto_create_topics"]}
        failures = []

        def store(topics, failure):
            failure = failure or Failure.of(topics[0]["error"])
            if failure:
                failures.append(failure)
            else:
                self._leaders[topic] = {it["partitionId"]: it["leader"] for it in topics[0]["partitions"]}

        max_block = to_int(self._config["max_block_ms"])
        self._admin.start(call, store, retry_ms=max_block)
        scheduler.wait_until(lambda: topic in self._leaders or failures, max_block / 1000)
        if topic in self._leaders:
            return
        if failures and not failures[0].is_retriable:
            raise errors._error_of(failures[0])
        raise errors.KafkaTimeoutError(f"Failed to update metadata after {max_block / 1000:.1f} secs.")


def _complete_config(config, given):
    config["client_id"] = config["client_id"] or f"kafka-python-producer-{next(_client_numbers)}"
    if config["acks"] == "all":
        config["acks"] = -1
    if config["acks"] not in (-1, 0, 1):
        raise errors.KafkaConfigurationError(f"acks must be 0, 1 or 'all', not {config['acks']!r}")
    if config["compression_type"] not in (None, "gzip", "snappy", "lz4", "zstd"):
        raise ValueError(f"Not supported codec: {config['compression_type']}")
    if config["transactional_id"] and not config["enable_idempotence"]:
        raise errors.KafkaConfigurationError("Cannot set transactional_id without enable_idempotence.")
    conflicts = {
        "acks": config["acks"] != -1,
        "retries": config["retries"] == 0,
        "max_in_flight_requests_per_connection": config["max_in_flight_requests_per_connection"] > 5,
    }
    listed = ", ".join(f"{name}={config[name]!r}" for name, is_conflict in conflicts.items() if is_conflict)
    if listed and (given.get("enable_idempotence") or config["transactional_id"]):
        raise errors.KafkaConfigurationError(f"enable_idempotence=True is incompatible with user-provided {listed}")
    if listed and config["enable_idempotence"]:
        log.info("Idempotence is disabled, because it conflicts with %s", listed)
        config["enable_idempotence"] = False


def _producer_options(config, client):
    return {
        "client": client,
        "acks": config["acks"],
        "isIdempotent": bool(config["enable_idempotence"]),
        "batchSize": to_int(config["batch_size"]),
        "linger": to_int(config["linger_ms"]),
        "maxInFlight": to_int(config["max_in_flight_requests_per_connection"]),
        "maxRequestSize": to_int(config["max_request_size"]),
        "compression": config["compression_type"] or "none",
        "deliveryTimeout": to_int(config["delivery_timeout_ms"]),
        "retries": to_int(config["retries"]),
        "retryBackoff": to_int(config["retry_backoff_ms"]),
        "maxRetryBackoff": to_int(config["retry_backoff_ms"]),
        "transactionalId": config["transactional_id"],
        "transactionTimeout": to_int(config["transaction_timeout_ms"]),
    }


def _check_headers(headers):
    if headers is None:
        return []
    if not isinstance(headers, list):
        raise TypeError("headers must be list-type")
    for header in headers:
        if not isinstance(header, tuple) or tuple(map(type, header)) != (str, bytes):
            raise TypeError("All headers items must be (str, bytes) tuples")
    return headers


def _delivery_error(failure):
    is_aborted = failure.code is None and not failure.is_retriable
    return errors.TransactionAbortedError(failure.message) if is_aborted else errors._error_of(failure)
