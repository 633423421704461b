from _shore import host

# librdkafka's own errors have negative codes.
LOCAL_ERRORS = {
    "_TRANSPORT": (-195, "Broker transport failure"),
    "_MSG_TIMED_OUT": (-192, "Message timed out"),
    "_PARTITION_EOF": (-191, "No more messages"),
    "_UNKNOWN_PARTITION": (-190, "Unknown partition"),
    "_UNKNOWN_TOPIC": (-188, "Unknown topic"),
    "_ALL_BROKERS_DOWN": (-187, "All broker connections are down"),
    "_INVALID_ARG": (-186, "Invalid argument or configuration"),
    "_TIMED_OUT": (-185, "Timed out"),
    "_QUEUE_FULL": (-184, "Queue full"),
    "_STATE": (-172, "Erroneous state"),
    "_AUTHENTICATION": (-169, "Authentication failure"),
    "_NO_OFFSET": (-168, "No offset stored"),
    "_KEY_SERIALIZATION": (-162, "Key serialization error"),
    "_VALUE_SERIALIZATION": (-161, "Value serialization error"),
    "_KEY_DESERIALIZATION": (-160, "Key deserialization error"),
    "_VALUE_DESERIALIZATION": (-159, "Value deserialization error"),
    "_PURGE_QUEUE": (-152, "Purged in queue"),
    "_FATAL": (-150, "Fatal error"),
    "_MAX_POLL_EXCEEDED": (-147, "Maximum application poll interval (max.poll.interval.ms) exceeded"),
    "_NOT_CONFIGURED": (-145, "Functionality not configured"),
    "_FENCED": (-144, "This instance has been fenced by a newer instance"),
    "_ASSIGNMENT_LOST": (-142, "Group partition assignment lost"),
    "_AUTO_OFFSET_RESET": (-140, "No offset to automatically reset to"),
}

# The errors of brokers for which librdkafka has another name than Kafka.
RENAMED = {
    -1: "UNKNOWN",
    0: "NO_ERROR",
    2: "INVALID_MSG",
    3: "UNKNOWN_TOPIC_OR_PART",
    4: "INVALID_MSG_SIZE",
    6: "NOT_LEADER_FOR_PARTITION",
    10: "MSG_SIZE_TOO_LARGE",
    11: "STALE_CTRL_EPOCH",
    17: "TOPIC_EXCEPTION",
}

_NAMES = {code: RENAMED.get(code, name) for code, name, _ in host.error_codes()}
_NAMES.update({code: name for name, (code, _) in LOCAL_ERRORS.items()})


class KafkaException(Exception):
    __module__ = "confluent_kafka"


class KafkaError:
    __module__ = "confluent_kafka"

    def __init__(self, error, reason=None, fatal=False, retriable=False, txn_requires_abort=False):
        self._code = error
        self._reason = reason
        self._is_fatal = fatal
        self._is_retriable = retriable
        self._requires_abort = txn_requires_abort

    def code(self):
        return self._code

    def name(self):
        return _NAMES.get(self._code, f"ERR_{self._code}?")

    def str(self):
        if self._reason:
            return self._reason
        name = self.name()
        return f"Local: {LOCAL_ERRORS[name][1]}" if name in LOCAL_ERRORS else f"Broker: {name}"

    def fatal(self):
        return self._is_fatal

    def retriable(self):
        return self._is_retriable

    def txn_requires_abort(self):
        return self._requires_abort

    def __eq__(self, other):
        return self._code == (other.code() if isinstance(other, KafkaError) else other)

    def __hash__(self):
        return self._code

    def __repr__(self):
        fatal = "FATAL," if self._is_fatal else ""
        return f'KafkaError{{{fatal}code={self.name()},val={self._code},str="{self.str()}"}}'


for _code, _name in _NAMES.items():
    setattr(KafkaError, _name, _code)


def error_of(failure, **flags):
    """Converts a `Failure` of the core, or returns `None` for none."""
    if failure is None:
        return None
    if failure.code == KafkaError.SASL_AUTHENTICATION_FAILED:
        return KafkaError(KafkaError._AUTHENTICATION, failure.message, **flags)
    if failure.code is not None:
        return KafkaError(failure.code, f"Broker: {failure.message}", **flags)
    code = KafkaError._TIMED_OUT if failure.is_retriable else KafkaError._STATE
    return KafkaError(code, f"Local: {failure.message}", **flags)


def exception(code, reason):
    return KafkaException(KafkaError(code, reason))
