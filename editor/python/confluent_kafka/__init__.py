"""An adapter with the interface and the defaults of confluent-kafka 2.16, over the clients of kafka-shore."""

from ._consumer import Consumer
from ._error import KafkaError, KafkaException
from ._message import (
    OFFSET_BEGINNING,
    OFFSET_END,
    OFFSET_INVALID,
    OFFSET_STORED,
    TIMESTAMP_CREATE_TIME,
    TIMESTAMP_LOG_APPEND_TIME,
    TIMESTAMP_NOT_AVAILABLE,
    Message,
    TopicPartition,
)
from ._producer import Producer
from ._serializing import DeserializingConsumer, SerializingProducer

__version__ = "2.16.1"


def version():
    return __version__
