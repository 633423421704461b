from contextlib import contextmanager

from _shore import host
from _shore.client import Failure


class KafkaError(Exception):
    retriable = False

    def __str__(self):
        name = type(self).__name__
        return f"{name}: {super().__str__()}" if self.args else name


class RetriableError(KafkaError):
    retriable = True


class KafkaTimeoutError(RetriableError):
    pass


class KafkaConnectionError(RetriableError):
    pass


class KafkaConfigurationError(KafkaError):
    pass


class IllegalStateError(KafkaError):
    pass


class CommitFailedError(KafkaError):
    pass


class NoOffsetForPartitionError(KafkaError):
    pass


class TransactionAbortedError(KafkaError):
    pass


class BrokerResponseError(KafkaError):
    errno = None
    message = None

    def __str__(self):
        return f"[Error {self.errno}] {super().__str__()}"


class AuthorizationError(BrokerResponseError):
    pass


# The errors of brokers whose class is not named after Kafka's constant.
_RENAMED = {
    -1: "UnknownError",
    0: "NoError",
    2: "CorruptRecordError",
    4: "InvalidFetchRequestError",
    6: "NotLeaderForPartitionError",
    10: "MessageSizeTooLargeError",
    17: "InvalidTopicError",
    39: "InvalidReplicationAssignmentError",
    40: "InvalidConfigurationError",
    56: "KafkaStorageError",
}


def _define(code, name, is_retriable):
    class_name = _RENAMED.get(code, f"{name.title().replace('_', '')}Error")
    base = AuthorizationError if name.endswith("AUTHORIZATION_FAILED") else BrokerResponseError
    bases = (RetriableError, base) if is_retriable else (base,)
    globals()[class_name] = type(class_name, bases, {"errno": code, "message": name, "__module__": __name__})
    return globals()[class_name]


kafka_errors = {code: _define(code, name, is_retriable) for code, name, is_retriable in host.error_codes()}


def for_code(error_code):
    return kafka_errors.get(error_code, kafka_errors[-1])


def _error_of(failure):
    """Converts a `Failure` of the core."""
    if failure.code is not None:
        return for_code(failure.code)(failure.message)
    return (KafkaTimeoutError if failure.is_retriable else IllegalStateError)(failure.message)


@contextmanager
def _converting_failures():
    try:
        yield
    except Failure as failure:
        raise _error_of(failure) from None
