"""The part that producers, consumers and admin clients have in common."""

import sys

from . import host, scheduler

MAX_INT = 2**31 - 1
# Kafka's requests cannot carry much longer ids.
MAX_SETTING_LENGTH = 10_000
PROTOCOLS = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")


class Failure(Exception):
    """An error of the core. Each adapter turns it into an exception of its library.

    `code` is Kafka's error code. Without one, the error is a timeout if it `is_retriable`, and otherwise a call in the
    wrong state.
    """

    def __init__(self, message, code=None, is_retriable=False):
        super().__init__(message)
        self.message = message
        self.code = code
        self.is_retriable = is_retriable

    @classmethod
    def of(cls, error):
        """Converts a `Failure` of crates/npm-bindings, or returns `None` for no error."""
        return error and cls(error["message"], error["code"], error["isRetriable"])

    @classmethod
    def timeout(cls, what):
        return cls(f"timed out while waiting for {what}", is_retriable=True)


class Client:
    def __init__(self, open_method, options):
        _check_lengths(options)
        self.is_closed = False
        self._id = host.call(open_method, options)
        scheduler.listen(self._id, self._receive)

    def call(self, method, *arguments):
        """Calls the method of this name in crates/npm-bindings/src/clients."""
        return host.call("callClient", self._id, method, arguments)

    def close(self, timeout=None):
        """Finishes the pending work for at most this time."""
        self.call("closeClient")
        if not scheduler.wait_until(lambda: self.is_closed, timeout):
            self.abort()

    def abort(self):
        host.call("abortClient", self._id)
        scheduler.run_background()

    def handle(self, event):
        raise NotImplementedError

    def _receive(self, event):
        if event.get("type") == "closed":
            self.is_closed = True
        else:
            self.handle(event)


def client_options(client_id, request_timeout_ms, metadata_max_age_ms, creates_topics, login):
    return {
        "clientId": client_id,
        "connectionTimeout": 10_000,
        "requestTimeout": to_int(request_timeout_ms),
        "metadataMaxAge": to_int(metadata_max_age_ms),
        "allowAutoTopicCreation": bool(creates_topics),
        "login": login,
    }


def read_login(protocol, mechanism, username, password):
    """The settings apply only if the listener needs them, so that a production config runs on any cluster.

    Raises `ValueError` if the listener would refuse them. A real client would only time out.
    """
    listener = host.call("listener")
    if listener["protocol"] == "PLAINTEXT":
        return None
    if protocol.upper() != listener["protocol"]:
        raise ValueError(f"the listener needs the security protocol {listener['protocol']}, not {protocol.upper()}")
    login = {"hasTls": listener["protocol"].endswith("SSL"), "username": "", "password": ""}
    if not listener["mechanisms"]:
        return login
    usable = [name for name in listener["mechanisms"] if name != "OAUTHBEARER"]
    if mechanism not in usable:
        choices = " or ".join(usable) or "none, because its Python has no OAUTHBEARER"
        raise ValueError(f"the SASL mechanism is {mechanism}, but this tab can log in to the listener with {choices}")
    if username is None or password is None:
        raise ValueError(f"the SASL mechanism {mechanism} needs a user name and a password")
    return {**login, "mechanism": mechanism, "username": username, "password": password}


def note_ignored(names):
    """For settings of sockets, certificates and diagnostics, which a production config has."""
    if names:
        print(f"These settings have no effect in this tab: {', '.join(names)}", file=sys.stderr)


def to_int(number):
    """Programs use infinity for "no limit"."""
    return int(max(0, min(number, MAX_INT)))


def partition_of(entry):
    return (entry["topic"], entry["partition"])


def to_entry(partition, **fields):
    return {"topic": partition[0], "partition": partition[1], **fields}


def _check_lengths(options):
    for name, value in options.items():
        if isinstance(value, dict):
            _check_lengths(value)
        elif isinstance(value, str) and len(value) > MAX_SETTING_LENGTH:
            raise ValueError(f"the setting {name} has {len(value)} characters, but at most {MAX_SETTING_LENGTH} fit")
