"""An adapter with the interface and the defaults of kafka-python 3.0, over the clients of kafka-shore."""

from .admin import KafkaAdminClient
from .consumer import KafkaConsumer
from .consumer.subscription_state import AsyncConsumerRebalanceListener, ConsumerRebalanceListener
from .producer import KafkaProducer
from .serializer import DefaultSerializer, Deserializer, JsonSerializer, Serializer
from .structs import ConsumerGroupMetadata, IsolationLevel, OffsetAndMetadata, TopicPartition

__version__ = "3.0.13"
