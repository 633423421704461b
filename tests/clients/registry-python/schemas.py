"""The registry test (see tests/clients/README.md) with confluent-kafka."""

import json
import os

from confluent_kafka.schema_registry import Schema, SchemaRegistryClient, SchemaRegistryError, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

# Its file has imports, custom options and a service, and this is not its first message.
from google.longrunning.operations_proto_pb2 import GetOperationRequest as Message

AVRO = json.dumps({"type": "record", "name": "Item", "fields": [{"name": "name", "type": "string"}]})
JSON = json.dumps({"title": "Item", "type": "object", "properties": {"name": {"type": "string"}}})
CONFIGS = [
    {},
    {"auto.register.schemas": False},
    {"auto.register.schemas": False, "use.latest.version": True},
    {"schema.id.serializer": header_schema_id_serializer},
]


def connect():
    """Each client has a cache, so only a new one asks the registry."""
    return SchemaRegistryClient({"url": os.environ["REGISTRY"]})


def round_trip(topic, value, serializer, deserializer):
    context = SerializationContext(topic, MessageField.VALUE, {})
    assert deserializer(serializer(value, context), context) == value


for config in CONFIGS:
    item = {"name": "green tea"}
    round_trip("avro", item, AvroSerializer(connect(), AVRO, conf=config), AvroDeserializer(connect()))
    reader = JSONDeserializer(None, schema_registry_client=connect())
    round_trip("json", item, JSONSerializer(JSON, connect(), conf=config), reader)
    reader = ProtobufDeserializer(Message, schema_registry_client=connect())
    round_trip("protobuf", Message(**item), ProtobufSerializer(Message, connect(), config), reader)

client = connect()
incompatible = Schema('"int"')
assert "message GetOperationRequest {" in client.get_latest_version("protobuf-value").schema.schema_str
assert client.get_versions("protobuf-value") == [1]
assert not client.test_compatibility("avro-value", incompatible)
try:
    client.register_schema("avro-value", incompatible)
    raise AssertionError("an incompatible schema was registered")
except SchemaRegistryError as error:
    assert (error.http_status_code, error.error_code) == (409, 40901)
client.set_compatibility("avro-value", "NONE")
client.register_schema("avro-value", incompatible)
assert client.delete_subject("avro-value") == [1, 2]
assert client.get_subjects(deleted_only=True) == ["avro-value"]
assert client.delete_subject("avro-value", permanent=True) == [1, 2]
print("three formats")
