import json


class Serializer:
    def serialize(self, topic, headers, data):
        raise NotImplementedError

    def close(self):
        pass


class Deserializer:
    def deserialize(self, topic, headers, data):
        raise NotImplementedError

    def close(self):
        pass


class DefaultSerializer(Serializer, Deserializer):
    def __init__(self, encoding="utf-8"):
        self.encoding = encoding

    def serialize(self, topic, headers, data):
        is_encoded = data is None or isinstance(data, (bytes, bytearray, memoryview))
        return data if is_encoded else data.encode(self.encoding)

    def deserialize(self, topic, headers, data):
        return None if data is None else data.decode(self.encoding)


class JsonSerializer(DefaultSerializer):
    def serialize(self, topic, headers, data):
        return None if data is None else json.dumps(data).encode(self.encoding)

    def deserialize(self, topic, headers, data):
        return None if data is None else json.loads(data.decode(self.encoding))
