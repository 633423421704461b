from ._error import KafkaError, KafkaException


class SerializationError(KafkaException):
    pass


class _ClientError(KafkaException):
    def __init__(self, kafka_error, exception=None, kafka_message=None):
        super().__init__(kafka_error)
        self.exception = exception
        self.kafka_message = kafka_message

    @property
    def code(self):
        return self.args[0].code()

    @property
    def name(self):
        return self.args[0].name()


class ConsumeError(_ClientError):
    pass


class ProduceError(_ClientError):
    pass


class _CodingError(SerializationError, _ClientError):
    CODE = None

    def __init__(self, exception=None, kafka_message=None):
        super().__init__(KafkaError(self.CODE, str(exception)), exception, kafka_message)


class KeySerializationError(_CodingError, ProduceError):
    CODE = KafkaError._KEY_SERIALIZATION


class ValueSerializationError(_CodingError, ProduceError):
    CODE = KafkaError._VALUE_SERIALIZATION


class KeyDeserializationError(_CodingError, ConsumeError):
    CODE = KafkaError._KEY_DESERIALIZATION


class ValueDeserializationError(_CodingError, ConsumeError):
    CODE = KafkaError._VALUE_DESERIALIZATION
