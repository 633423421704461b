"""Encodes the value in each line of a file with Google's Protobuf library, decodes it again, and prints the bytes."""

import sys
from pathlib import Path

from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from grpc_tools import protoc

for line in Path(sys.argv[1]).read_text(encoding="utf-8").splitlines():
    schema, value = line.split("\t")[:2]
    syntax = "" if schema.startswith("syntax") else "syntax = 'proto3'; "
    Path("case.proto").write_text(syntax + schema)
    assert protoc.main(["protoc", "-I.", "-ocase.bin", "case.proto"]) == 0
    files = descriptor_pb2.FileDescriptorSet.FromString(Path("case.bin").read_bytes()).file
    message_class = message_factory.GetMessages(files, descriptor_pool.DescriptorPool())["M"]
    message = json_format.Parse(value, message_class())
    payload = message.SerializeToString(deterministic=True)
    assert message_class.FromString(payload) == message
    print(schema, value, payload.hex(), sep="\t")
