from . import error
from ._consumer import Consumer
from ._producer import Producer
from .serialization import MessageField, SerializationContext


class SerializingProducer(Producer):
    def __init__(self, conf):
        conf = dict(conf)
        self._key_serializer = conf.pop("key.serializer", None)
        self._value_serializer = conf.pop("value.serializer", None)
        super().__init__(conf)

    def produce(self, topic, key=None, value=None, partition=-1, on_delivery=None, timestamp=0, headers=None):
        context = SerializationContext(topic, MessageField.KEY, headers)
        key = _convert(self._key_serializer, key, context, error.KeySerializationError)
        context = SerializationContext(topic, MessageField.VALUE, headers)
        value = _convert(self._value_serializer, value, context, error.ValueSerializationError)
        super().produce(topic, value, key, partition, on_delivery=on_delivery, timestamp=timestamp, headers=headers)


class DeserializingConsumer(Consumer):
    def __init__(self, conf):
        conf = dict(conf)
        self._key_deserializer = conf.pop("key.deserializer", None)
        self._value_deserializer = conf.pop("value.deserializer", None)
        super().__init__(conf)

    def poll(self, timeout=-1):
        message = super().poll(timeout)
        if message is None:
            return None
        if message.error():
            raise error.ConsumeError(message.error(), kafka_message=message)
        context = SerializationContext(message.topic(), MessageField.KEY, message.headers())
        key = _convert(self._key_deserializer, message.key(), context, error.KeyDeserializationError, message)
        context = SerializationContext(message.topic(), MessageField.VALUE, message.headers())
        value = _convert(self._value_deserializer, message.value(), context, error.ValueDeserializationError, message)
        message.set_key(key)
        message.set_value(value)
        return message

    def consume(self, num_messages=1, timeout=-1):
        raise NotImplementedError


def _convert(function, data, context, error_type, message=None):
    try:
        return data if function is None else function(data, context)
    except Exception as cause:
        raise error_type(cause, message)
