"""The format in which records cross into the core. crates/npm-bindings/src/clients/records.rs describes it."""

import struct
from collections import namedtuple

# `partition` is a topic and a number. `next_offset` also skips the markers of transactions.
Record = namedtuple("Record", "partition offset next_offset leader_epoch timestamp has_append_time key value headers")

BATCH_HEADER_BYTES = 61
APPEND_TIME_BIT = 8


def encode(partition, timestamp, key, value, headers):
    parts = [struct.pack("<id", partition, timestamp), _with_length(key), _with_length(value)]
    parts.append(struct.pack("<i", len(headers)))
    for name, header in headers:
        parts += [_with_length(name.encode()), _with_length(header)]
    return b"".join(parts)


def decode(data):
    """Returns a list of records for each partition."""
    reader = _Reader(data)
    lists = []
    while reader.cursor < len(data):
        topic = reader.bytes().decode()
        number, position, _, count = reader.unpack("<iddI")
        records = []
        while len(records) < count:
            records += _read_batch(reader, (topic, number))
        records[-1] = records[-1]._replace(next_offset=int(position))
        lists.append(records)
    return lists


def murmur2(data):
    """The hash of Kafka's Java producer, as an unsigned number."""
    multiplier = 0x5BD1E995
    mask = 0xFFFFFFFF
    value = 0x9747B28C ^ len(data)
    whole = len(data) - len(data) % 4
    for (word,) in struct.iter_unpack("<I", data[:whole]):
        word = word * multiplier & mask
        word = (word ^ word >> 24) * multiplier & mask
        value = (value * multiplier & mask) ^ word
    if whole < len(data):
        value = (value ^ int.from_bytes(data[whole:], "little")) * multiplier & mask
    value = (value ^ value >> 13) * multiplier & mask
    return value ^ value >> 15


def _read_batch(reader, partition):
    leader_epoch, attributes = struct.unpack_from(">12xi5xh", reader.take(BATCH_HEADER_BYTES))
    has_append_time = bool(attributes & APPEND_TIME_BIT)
    for _ in range(reader.int()):
        offset, timestamp = map(int, reader.unpack("<dd"))
        key = reader.bytes()
        value = reader.bytes()
        headers = [(reader.bytes().decode(), reader.bytes()) for _ in range(reader.int())]
        yield Record(partition, offset, offset + 1, leader_epoch, timestamp, has_append_time, key, value, headers)


def _with_length(data):
    return struct.pack("<i", -1) if data is None else struct.pack("<i", len(data)) + data


class _Reader:
    def __init__(self, data):
        self.data = data
        self.cursor = 0

    def take(self, length):
        self.cursor += length
        return self.data[self.cursor - length : self.cursor]

    def unpack(self, layout):
        return struct.unpack(layout, self.take(struct.calcsize(layout)))

    def int(self):
        return self.unpack("<i")[0]

    def bytes(self):
        length = self.int()
        return None if length < 0 else self.take(length)
