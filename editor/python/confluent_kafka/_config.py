"""Reads a config with librdkafka's names and defaults."""

import sys

from _shore import errors
from _shore.client import PROTOCOLS, client_options, note_ignored, read_login

from ._error import KafkaError, exception

# The type of a default is the type of its setting. `None` stands for a string or a function.
COMMON = {
    "bootstrap.servers": None,
    "client.id": "rdkafka",
    "client.rack": "",
    "socket.timeout.ms": 60_000,
    "topic.metadata.refresh.interval.ms": 300_000,
    "message.max.bytes": 1_000_000,
    "retry.backoff.ms": 100,
    "retry.backoff.max.ms": 1_000,
    "security.protocol": "plaintext",
    "sasl.mechanism": "GSSAPI",
    "sasl.username": None,
    "sasl.password": None,
    "error_cb": None,
}
PRODUCER = {
    "acks": "all",
    "enable.idempotence": False,
    "transactional.id": None,
    "transaction.timeout.ms": 60_000,
    "linger.ms": 5.0,
    "batch.size": 1_000_000,
    "compression.type": "none",
    "retries": 2_147_483_647,
    "request.timeout.ms": 30_000,
    "delivery.timeout.ms": 300_000,
    "max.in.flight.requests.per.connection": 1_000_000,
    "queue.buffering.max.messages": 100_000,
    "queue.buffering.max.kbytes": 1_048_576,
    "partitioner": "consistent_random",
    "sticky.partitioning.linger.ms": 10,
    "delivery.report.only.error": False,
    "allow.auto.create.topics": True,
    "on_delivery": None,
}
CONSUMER = {
    "group.id": None,
    "group.instance.id": None,
    "group.protocol": "classic",
    "group.remote.assignor": None,
    "partition.assignment.strategy": "range,roundrobin",
    "session.timeout.ms": 45_000,
    "heartbeat.interval.ms": 3_000,
    "max.poll.interval.ms": 300_000,
    "auto.offset.reset": "latest",
    "enable.auto.commit": True,
    "auto.commit.interval.ms": 5_000,
    "enable.auto.offset.store": True,
    "enable.partition.eof": False,
    "isolation.level": "read_committed",
    "fetch.min.bytes": 1,
    "fetch.max.bytes": 52_428_800,
    "fetch.wait.max.ms": 500,
    "max.partition.fetch.bytes": 1_048_576,
    "allow.auto.create.topics": False,
    "on_commit": None,
}
ALIASES = {
    "metadata.broker.list": "bootstrap.servers",
    "sasl.mechanisms": "sasl.mechanism",
    "request.required.acks": "acks",
    "queue.buffering.max.ms": "linger.ms",
    "compression.codec": "compression.type",
    "message.send.max.retries": "retries",
    "message.timeout.ms": "delivery.timeout.ms",
    "max.in.flight": "max.in.flight.requests.per.connection",
    "fetch.message.max.bytes": "max.partition.fetch.bytes",
}
CHOICES = {
    "security.protocol": [protocol.lower() for protocol in PROTOCOLS],
    "acks": ["all", "-1", "0", "1"],
    "compression.type": ["none", "gzip", "snappy", "lz4", "zstd"],
    "partitioner": [
        "random",
        "consistent",
        "consistent_random",
        "murmur2",
        "murmur2_random",
        "fnv1a",
        "fnv1a_random",
    ],
    "group.protocol": ["classic", "consumer"],
    "auto.offset.reset": ["earliest", "smallest", "beginning", "latest", "largest", "end", "error"],
    "isolation.level": ["read_committed", "read_uncommitted"],
}
# Sockets, certificates and logs, which the clients of this tab do not have.
IGNORED_PREFIXES = ("ssl.", "socket.", "reconnect.", "connections.", "broker.", "api.version.", "log", "debug")


def read_config(kind, own_defaults, config, keywords):
    """Returns all settings, and the names of those that the program has set."""
    if config is not None and not isinstance(config, dict):
        raise TypeError("expected configuration dict as first positional argument")
    given = {**(config or {}), **keywords}
    given.update(given.pop("default.topic.config", {}))
    defaults = {**COMMON, **own_defaults}
    settings = dict(defaults)
    names = set()
    ignored = []
    for spelling, value in given.items():
        name = ALIASES.get(spelling, spelling)
        if name in defaults and value is not None:
            settings[name] = _parse(name, value, defaults[name])
            names.add(name)
        elif name in defaults:
            continue
        elif name in PRODUCER or name in CONSUMER:
            owner = "producer" if name in PRODUCER else "consumer"
            print(f"CONFWARN: {spelling} is a {owner} property and will be ignored by this {kind}", file=sys.stderr)
        elif name.startswith(IGNORED_PREFIXES):
            ignored.append(name)
        else:
            raise invalid(errors.unsupported("confluent_kafka", f'the configuration property "{spelling}"'))
    note_ignored(ignored)
    if not settings["bootstrap.servers"]:
        raise invalid('The client cannot connect without "bootstrap.servers". Set it to "localhost:9092".')
    return settings, names


def options_of(settings):
    """The `ClientOptions` of the core."""
    login_names = ("security.protocol", "sasl.mechanism", "sasl.username", "sasl.password")
    try:
        login = read_login(*(settings[name] for name in login_names))
    except ValueError as error:
        raise invalid(f"The client cannot connect: {error}. Check {', '.join(login_names)}.") from None
    request_timeout = settings.get("request.timeout.ms", settings["socket.timeout.ms"])
    max_age = settings["topic.metadata.refresh.interval.ms"]
    creates_topics = settings.get("allow.auto.create.topics", False)
    return client_options(settings["client.id"], request_timeout, max_age, creates_topics, login)


def invalid(reason):
    return exception(KafkaError._INVALID_ARG, reason)


def seconds(timeout):
    """Returns None, which waits for ever, for a negative timeout."""
    return None if timeout is None or timeout < 0 else timeout


def _parse(name, value, default):
    if name in ("error_cb", "on_delivery", "on_commit"):
        if not callable(value):
            raise TypeError(f"expected {name} property as a callable function")
        return value
    text = str(value)
    if isinstance(default, bool):
        if text.lower() not in ("true", "t", "1", "false", "f", "0"):
            raise invalid(f'Expected bool value for "{name}": true or false')
        return text.lower() in ("true", "t", "1")
    if isinstance(default, (int, float)):
        if not text.replace(".", "", 1).isdigit():
            raise invalid(f'Invalid value "{text}" for configuration property "{name}": expected a positive number')
        return type(default)(float(text))
    if name not in CHOICES:
        return text
    if text.lower() not in CHOICES[name]:
        raise invalid(f'Invalid value "{text}" for configuration property "{name}": use {", ".join(CHOICES[name])}')
    return text.lower()
