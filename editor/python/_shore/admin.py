"""Admin calls. Producers and consumers also use them, for metadata and offsets."""

from . import scheduler
from .client import Client, Failure, partition_of, to_entry

EARLIEST = -2
LATEST = -1
BROKER_TIMEOUT_MS = 30_000
RETRY_MS = 30_000


class Admin:
    """Opens its client with the first call."""

    def __init__(self, options):
        self._options = options
        self._client = None

    def start(self, call, on_done, retry_ms=RETRY_MS):
        """Starts an `AdminCall` of crates/npm-bindings. `on_done` gets its result and its `Failure`, and must not block."""
        self._client = self._client or _AdminClient(self._options)
        self._client.callbacks[self._client.call("callAdmin", call, BROKER_TIMEOUT_MS, retry_ms)] = on_done

    def run(self, call, timeout=None, retry_ms=RETRY_MS):
        outcome = []
        self.start(call, lambda *values: outcome.extend(values), retry_ms)
        if not scheduler.wait_until(lambda: outcome, timeout):
            raise Failure.timeout("a response of the cluster")
        result, failure = outcome
        if failure:
            raise failure
        return result

    def describe_topics(self, names=None, creates=False, timeout=None):
        """All topics, or the named ones. Each has its own `error`."""
        return self.run(describe_topics_call(names, creates), timeout, RETRY_MS if creates else 0)

    def list_offset(self, partition, timestamp, read_uncommitted, timeout=None):
        """The offset and the timestamp of the first record since a time, or of `EARLIEST` or `LATEST`."""
        fields = {"partition": to_entry(partition), "timestamp": timestamp, "readUncommitted": read_uncommitted}
        [found] = check(self.run({"type": "listOffsets", **fields}, timeout))
        return int(found["offset"]), found["timestamp"]

    def committed(self, group, partitions, timeout=None):
        """The offset and the metadata of each partition that has a committed offset."""
        call = {"type": "fetchGroupOffsets", "group": group, "partitions": [to_entry(it) for it in partitions]}
        found = check(self.run(call, timeout))
        return {partition_of(it): (int(it["offset"]), it["metadata"]) for it in found if int(it["offset"]) >= 0}

    def close(self):
        if self._client:
            self._client.abort()
        self._client = None


def describe_topics_call(names, creates):
    return {"type": "describeTopics", "names": names, "creates": creates}


def new_topic(name, partitions, replication, assignments, configs):
    """`assignments` has the replicas of each partition, by its number."""
    return {
        "name": name,
        "partitions": partitions,
        "replication": replication,
        "replicas": list(assignments.items()),
        "configs": {key: str(value) for key, value in configs.items()},
    }


def check(outcomes):
    """Raises the first error in a list of results."""
    for outcome in outcomes:
        if outcome["error"]:
            raise Failure.of(outcome["error"])
    return outcomes


class _AdminClient(Client):
    def __init__(self, options):
        super().__init__("openAdmin", options)
        self.callbacks = {}

    def handle(self, event):
        if "call" in event:
            self.callbacks.pop(event["call"])(event["result"], Failure.of(event["error"]))
