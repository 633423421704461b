import asyncio
import base64
import itertools
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal, Self, TypedDict, Unpack
from urllib.parse import quote

from .errors import Refusal, ShoreError, WaitTimeout
from .process import Process

# pytest then shows only the line of the test.
__tracebackhide__ = True

type Configs = Mapping[str, str | int | bool]

WAIT_SECONDS = 30.0
POLL_SECONDS = 0.02
NOT_FOUND = 404
UNAVAILABLE = 503


class Cluster:
    """A running `shore serve` on free ports. Times are in seconds. All methods may be called from any thread."""

    def __init__(
        self,
        *,
        brokers: int = 1,
        topics: Mapping[str, int] | None = None,
        config: Configs | None = None,
        schema_registry: bool = False,
        ui: bool = False,
        args: Sequence[str] = (),
    ) -> None:
        """Starts the cluster.

        `topics` maps names to their numbers of partitions; they exist after each reset too. `config` has broker
        configs, and `args` any other options of `shore serve`.
        """
        options = ["--brokers", str(brokers)]
        for name, partitions in (topics or {}).items():
            options += ["--topic", f"{name}:{partitions}"]
        for name, value in (config or {}).items():
            options += ["--config", f"{name}={_to_text(value)}"]
        if schema_registry:
            options += ["--schema-registry", "0"]
        if ui:
            options += ["--ui", "0"]
        self._process = Process([*options, *args])
        self._rule_numbers = itertools.count(1)

    @property
    def bootstrap_servers(self) -> str:
        """The addresses of the brokers, separated by commas."""
        return self._process.bootstrap_servers

    @property
    def schema_registry_url(self) -> str:
        return self._url("schema-registry", "schema_registry=True")

    @property
    def ui_url(self) -> str:
        """The address of the page that shows this cluster."""
        return self._url("ui", "ui=True")

    @property
    def log(self) -> str:
        """The last lines that the brokers have logged since the last reset."""
        return "".join(self._process.log.copy())

    def create_topic(
        self, name: str, *, partitions: int = -1, replication: int = -1, config: Configs | None = None
    ) -> None:
        """Creates a topic. -1 selects the broker's default."""
        configs = {f"config.{key}": value for key, value in (config or {}).items()}
        self._act("create-topic", {"name": name, "partitions": partitions, "replication": replication, **configs})

    def send(
        self,
        topic: str,
        value: str | bytes | None,
        *,
        key: str | bytes | None = None,
        partition: int | None = None,
        headers: Mapping[str, str | bytes] | None = None,
    ) -> None:
        """Sends one record with text, and waits until it is acknowledged. The value None is a tombstone."""
        named = {f"header.{name}": text for name, text in (headers or {}).items()}
        self._act("send", {"topic": topic, "partition": partition, "key": key, "value": value, **named})

    def records(self, topic: str, *, partition: int | None = None, read_uncommitted: bool = False) -> list[Record]:
        """The records of a topic, by partition and offset. Needs no consumer group."""
        reader = _Reader(self._process, topic, partition, read_uncommitted)
        return _wait(f"the records of {topic}", reader.read, WAIT_SECONDS, retries=(UNAVAILABLE,))

    def wait_for_records(
        self,
        topic: str,
        count: int = 1,
        *,
        partition: int | None = None,
        read_uncommitted: bool = False,
        timeout: float = WAIT_SECONDS,
    ) -> list[Record]:
        """Waits until a topic has at least `count` records, and returns them all. The topic need not exist yet."""
        reader = _Reader(self._process, topic, partition, read_uncommitted)

        def check() -> list[Record]:
            records = reader.read()
            if len(records) < count:
                raise _NotYet(f"It has {len(records)}.")
            return records

        return _wait(f"{count} record{'' if count == 1 else 's'} in {topic}", check, timeout)

    def lag(self, group: str) -> int:
        """The number of records that a group has not committed, without those of aborted transactions."""
        lags = _wait(f"the lag of {group}", lambda: self._lags(group), WAIT_SECONDS, retries=(UNAVAILABLE,))
        return sum(entry["lag"] for entry in lags["partitions"])

    def wait_until_consumed(self, group: str, *, timeout: float = WAIT_SECONDS) -> None:
        """Waits until a group has committed all records of its topics."""

        def check() -> None:
            lags = self._lags(group)
            behind = [f"{it['lag']} in {it['topic']}-{it['partition']}" for it in lags["partitions"] if it["lag"]]
            has_commits = any(it["committed"] is not None for it in lags["partitions"])
            hint = " It has never committed. Without auto.offset.reset=earliest, a new group skips earlier records."
            if behind:
                raise _NotYet(
                    f"Its lag is {', '.join(behind)}. Members: {lags['members']}.{'' if has_commits else hint}"
                )

        _wait(f"the group {group} to commit all records", check, timeout)

    async def wait_for_records_async(
        self,
        topic: str,
        count: int = 1,
        *,
        partition: int | None = None,
        read_uncommitted: bool = False,
        timeout: float = WAIT_SECONDS,
    ) -> list[Record]:
        """Like `wait_for_records`, while the other tasks of the event loop keep running."""
        return await asyncio.to_thread(
            self.wait_for_records, topic, count, partition=partition, read_uncommitted=read_uncommitted, timeout=timeout
        )

    async def wait_until_consumed_async(self, group: str, *, timeout: float = WAIT_SECONDS) -> None:
        """Like `wait_until_consumed`, while the other tasks of the event loop keep running."""
        await asyncio.to_thread(self.wait_until_consumed, group, timeout=timeout)

    def fail(self, api: str, error: str, *, applied: bool = False, **options: Unpack[RuleOptions]) -> Rule:
        """Responds to requests with an error. With `applied`, the broker executes them nevertheless."""
        return self._add_rule("fail-request", {"api": api, "error": error, "applied": applied, **options})

    def delay(self, api: str, seconds: float, **options: Unpack[RuleOptions]) -> Rule:
        """Holds requests back, and with each one the later requests of its connection."""
        return self._add_rule("delay-request", {"api": api, "delay": f"{round(seconds * 1000)}ms", **options})

    def drop_request(self, api: str, **options: Unpack[RuleOptions]) -> Rule:
        """Loses requests, so that the client times out."""
        return self._add_rule("drop-request", {"api": api, **options})

    def drop_response(self, api: str, **options: Unpack[RuleOptions]) -> Rule:
        """Executes requests, but loses their responses."""
        return self._add_rule("drop-response", {"api": api, **options})

    def close_connection(self, api: str, *, applied: bool = False, **options: Unpack[RuleOptions]) -> Rule:
        """Breaks the connections of requests. With `applied`, the broker executes them first."""
        return self._add_rule("close-connection", {"api": api, "applied": applied, **options})

    def act(self, action: str) -> None:
        """Carries out an action, such as `kill-node node=2`, and waits until it is done."""
        self._process.call("POST", "/actions", action)

    def advice(self) -> list[Finding]:
        """The mistakes of clients that the brokers have noticed since the last reset."""
        return [Finding(**finding) for finding in self._process.call("GET", "/advice")]

    def reset(self) -> None:
        """Deletes all topics, groups, schemas and rules. The addresses stay the same."""
        self._process.call("POST", "/reset")
        self._process.log.clear()

    def close(self) -> None:
        self._process.stop()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<Cluster {self.bootstrap_servers}>"

    def _url(self, field: str, option: str) -> str:
        if field not in self._process.fields:
            raise ShoreError(f"The cluster was started without {option}.")
        return self._process.fields[field]

    def _lags(self, group: str) -> Any:
        return self._process.call("GET", f"/lag/{quote(group, safe='')}")

    def _add_rule(self, action: str, fields: dict[str, Any]) -> Rule:
        if fields.get("chance") is not None:
            fields["chance"] = f"{round(fields['chance'] * 100)}%"
        name = fields.setdefault("name", f"python-{next(self._rule_numbers)}")
        self._act(action, fields)
        return Rule(self, name)

    def _act(self, action: str, fields: Mapping[str, object]) -> None:
        words = [f"{name}={_quote(_to_text(value))}" for name, value in fields.items() if value is not None]
        self.act(" ".join([action, *words]))


@dataclass(frozen=True)
class Record:
    topic: str
    partition: int
    offset: int
    timestamp: int
    """In milliseconds since 1970, as in Kafka's clients."""
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]]


class RuleOptions(TypedDict, total=False):
    """The requests that a rule hits. By default, it hits only the next request of its API."""

    topic: str
    partition: int
    group: str
    client: str
    """A client id."""
    node: int
    skip: int
    """The number of matching requests that pass first."""
    chance: float
    """From 0.01 to 1, in steps of 0.01."""
    times: int | Literal["forever"]


class Rule:
    """A fault that hits requests. As a context manager, it ends with its block."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self._cluster = cluster
        self._name = name

    @property
    def hits(self) -> int:
        """The number of requests that the rule has hit."""
        return int(self._state()["hits"])

    def remove(self) -> None:
        self._state()
        self._cluster._act("remove-rule", {"name": self._name})

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.remove()

    def _state(self) -> Any:
        for state in self._cluster._process.call("GET", "/rules"):
            if state["name"] == self._name:
                return state
        raise ShoreError("The cluster was reset after this rule was added.")


@dataclass(frozen=True, repr=False)
class Finding:
    """A mistake of a client, and what to do about it."""

    check: str
    """The name of the mistake, such as `commit-per-record`."""
    severity: Literal["warning", "info"]
    client: str | None
    group: str | None
    title: str
    explanation: str
    evidence: str
    setting: str
    """The code to use, in the spelling of the client's library. Empty if no setting helps."""
    spring: str
    """For the Java client: the same in Spring Boot's properties."""
    note: str
    lesson: str
    record: Mapping[str, str | int] | None
    """The `topic`, `partition` and `offset` of the record at which a group is stuck."""
    resolved: bool
    """The mistake has happened, but has stopped."""

    def __repr__(self) -> str:
        return f"<{self.check}: {self.title}>"

    def __str__(self) -> str:
        parts = [f"{self.check}: {self.title}", self.explanation, self.evidence, self.setting, self.note]
        return "\n".join(part for part in parts if part)


class _Reader:
    """Reads a topic again and again, but each record only once."""

    def __init__(self, process: Process, topic: str, partition: int | None, read_uncommitted: bool) -> None:
        self._process = process
        self._topic = topic
        self._only = partition
        self._uncommitted = _to_text(read_uncommitted)
        self._next: dict[int, int] = {}
        self._records: list[Record] = []

    def read(self) -> list[Record]:
        partitions = self._read_partition(self._only or 0)
        if self._only is None:
            for partition in range(1, partitions):
                self._read_partition(partition)
        return sorted(self._records, key=lambda record: (record.partition, record.offset))

    def _read_partition(self, partition: int) -> int:
        """Returns the number of the topic's partitions."""
        path = f"/records/{quote(self._topic, safe='')}/{partition}?uncommitted={self._uncommitted}"
        end = None
        while True:
            page = self._process.call("GET", f"{path}&from={self._next.get(partition, 0)}")
            self._records += [self._to_record(partition, fields) for fields in page["records"]]
            self._next[partition] = page["next"]
            # A fast producer must not keep this loop running.
            end = page["end"] if end is None else end
            if page["next"] >= min(end, page["end"]):
                return int(page["partitions"])

    def _to_record(self, partition: int, fields: Any) -> Record:
        headers = [(name, _decode(value)) for name, value in fields["headers"]]
        key, value = _decode(fields["key"]), _decode(fields["value"])
        return Record(self._topic, partition, fields["offset"], fields["timestamp"], key, value, headers)


class _NotYet(Exception):
    """Describes the state in which a condition does not hold."""


def _wait[T](goal: str, check: Callable[[], T], timeout: float, retries: Sequence[int] = (NOT_FOUND, UNAVAILABLE)) -> T:
    """Repeats `check` until it returns. It may raise `_NotYet`, or a refusal with one of the statuses `retries`."""
    deadline = time.monotonic() + timeout
    while True:
        try:
            return check()
        except (_NotYet, Refusal) as state:
            if isinstance(state, Refusal) and state.status not in retries:
                raise
            if time.monotonic() >= deadline:
                raise WaitTimeout(f"Waited {timeout:g} s for {goal}. {state}") from None
        time.sleep(POLL_SECONDS)


def _to_text(value: object) -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, (str, int)):
        return str(value)
    if not isinstance(value, bytes):
        raise TypeError(f"Expected text or a whole number, but got {value!r}.")
    try:
        return value.decode()
    except UnicodeDecodeError:
        raise ValueError(f"{value[:20]!r} is not UTF-8. Send binary data with a Kafka producer.") from None


def _quote(text: str) -> str:
    escaped = text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n").replace("\r", "\\r")
    return f'"{escaped}"'


def _decode(text: str | None) -> bytes | None:
    return None if text is None else base64.b64decode(text)
