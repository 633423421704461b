import struct

from .error import SerializationError


class MessageField:
    NONE = "none"
    KEY = "key"
    VALUE = "value"


class SerializationContext:
    def __init__(self, topic, field, headers=None):
        self.topic = topic
        self.field = field
        self.headers = headers


class Serializer:
    def __call__(self, obj, ctx=None):
        raise NotImplementedError


class Deserializer:
    def __call__(self, value, ctx=None):
        raise NotImplementedError


class StringSerializer(Serializer):
    def __init__(self, codec="utf_8"):
        self.codec = codec

    def __call__(self, obj, ctx=None):
        return None if obj is None else obj.encode(self.codec)


class StringDeserializer(Deserializer):
    def __init__(self, codec="utf_8"):
        self.codec = codec

    def __call__(self, value, ctx=None):
        return None if value is None else value.decode(self.codec)


class _NumberSerializer(Serializer):
    def __call__(self, obj, ctx=None):
        try:
            return None if obj is None else struct.pack(self.LAYOUT, obj)
        except struct.error as error:
            raise SerializationError(str(error)) from None


class _NumberDeserializer(Deserializer):
    def __call__(self, value, ctx=None):
        try:
            return None if value is None else struct.unpack(self.LAYOUT, value)[0]
        except struct.error as error:
            raise SerializationError(str(error)) from None


class IntegerSerializer(_NumberSerializer):
    LAYOUT = ">i"


class IntegerDeserializer(_NumberDeserializer):
    LAYOUT = ">i"


class DoubleSerializer(_NumberSerializer):
    LAYOUT = ">d"


class DoubleDeserializer(_NumberDeserializer):
    LAYOUT = ">d"
