//! Records of `__transaction_state`: the state of each transactional id.
//!
//! A key consists of the record type and the transactional id, a value of its version and its fields. A null value is a
//! tombstone. Values are written as version 1. Version 0, which is not flexible and lacks the previous and next
//! producer id, can be read.

use bytes::Bytes;
use kafka_wire_core::StrBytes;

use crate::codec::{DecodeError, Reader, TaggedFields, Writer};
use crate::records::group::TooLong;

const TRANSACTION: i16 = 0;
const LATEST_VERSION: i16 = 1;
/// The first version with tagged fields.
const FIRST_FLEXIBLE_VERSION: i16 = 1;

const PREVIOUS_PRODUCER_ID: u32 = 0;
const NEXT_PRODUCER_ID: u32 = 1;
const CLIENT_TRANSACTION_VERSION: u32 = 2;
const NEXT_PRODUCER_EPOCH: u32 = 3;

/// The key and value of a record in `__transaction_state`. Without a value, it is a tombstone.
#[derive(Clone, Debug, PartialEq)]
pub enum TransactionRecord {
    Transaction {
        transactional_id: StrBytes,
        value: Option<TransactionValue>,
    },
    /// A record of an unknown type.
    Other {
        record_type: i16,
    },
}

/// The state of a transactional id.
#[derive(Clone, Debug, PartialEq)]
pub struct TransactionValue {
    pub producer_id: i64,
    /// The previous producer id, or -1 if it is unknown.
    pub previous_producer_id: i64,
    /// The producer id after the transaction completes, or -1 if it does not change.
    pub next_producer_id: i64,
    pub producer_epoch: i16,
    /// The epoch of [`Self::next_producer_id`]. Kafka 4.3 always writes -1.
    pub next_producer_epoch: i16,
    pub timeout_ms: i32,
    /// The number of the transaction state.
    pub status: i8,
    /// `None` (null) while there is no transaction.
    pub partitions: Option<Vec<TransactionPartitions>>,
    pub last_update_timestamp: i64,
    pub start_timestamp: i64,
    /// 2 if the producer epoch increases with each transaction (KIP-890).
    pub client_transaction_version: i16,
}

/// The partitions of one topic in a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionPartitions {
    pub topic: StrBytes,
    pub partitions: Vec<i32>,
}

impl TransactionRecord {
    /// Decodes a record. An unknown record type is not an error.
    pub fn decode(key: &[u8], value: Option<&[u8]>) -> Result<Self, DecodeError> {
        let mut key = Reader::new(key);
        let record_type = key.i16()?;
        if record_type != TRANSACTION {
            return Ok(Self::Other { record_type });
        }
        let transactional_id = key.string()?.into();
        key.finish()?;
        Ok(Self::Transaction { transactional_id, value: value.map(TransactionValue::decode).transpose()? })
    }

    /// Encodes key and value. A value of `None` is a tombstone.
    pub fn encode(&self) -> Result<(Bytes, Option<Bytes>), TooLong> {
        let mut key = Writer::new();
        match self {
            Self::Transaction { transactional_id, value } => {
                if i16::try_from(transactional_id.len()).is_err() {
                    return Err(TooLong { field: "transactionalId" });
                }
                key.i16(TRANSACTION);
                key.string(transactional_id);
                Ok((key.into_bytes(), value.as_ref().map(TransactionValue::encode)))
            }
            Self::Other { record_type } => {
                key.i16(*record_type);
                Ok((key.into_bytes(), None))
            }
        }
    }
}

impl TransactionValue {
    fn encode(&self) -> Bytes {
        let mut out = Writer::with_capacity(64);
        out.i16(LATEST_VERSION);
        out.i64(self.producer_id);
        out.i16(self.producer_epoch);
        out.i32(self.timeout_ms);
        out.i8(self.status);
        out.compact_nullable_array(self.partitions.as_deref(), |out, topic| {
            out.compact_string(&topic.topic);
            out.compact_array(&topic.partitions, |out, partition| out.i32(*partition));
            out.no_tagged_fields();
        });
        out.i64(self.last_update_timestamp);
        out.i64(self.start_timestamp);
        // Fields with their default value are left out.
        let id = |id: i64| (id != -1).then_some(id);
        let version = self.client_transaction_version;
        let epoch = self.next_producer_epoch;
        let mut fields = TaggedFields::default();
        fields.add(PREVIOUS_PRODUCER_ID, id(self.previous_producer_id), Writer::i64);
        fields.add(NEXT_PRODUCER_ID, id(self.next_producer_id), Writer::i64);
        fields.add(CLIENT_TRANSACTION_VERSION, (version != 0).then_some(version), Writer::i16);
        fields.add(NEXT_PRODUCER_EPOCH, (epoch != -1).then_some(epoch), Writer::i16);
        out.tagged_fields(fields);
        out.into_bytes()
    }

    fn decode(value: &[u8]) -> Result<Self, DecodeError> {
        let mut value = Reader::new(value);
        let version = value.i16()?;
        if !(0..=LATEST_VERSION).contains(&version) {
            return Err(DecodeError::Invalid { what: "version of a transaction record", value: i64::from(version) });
        }
        let is_flexible = version >= FIRST_FLEXIBLE_VERSION;
        let mut record = Self {
            producer_id: value.i64()?,
            previous_producer_id: -1,
            next_producer_id: -1,
            producer_epoch: value.i16()?,
            next_producer_epoch: -1,
            timeout_ms: value.i32()?,
            status: value.i8()?,
            partitions: if is_flexible {
                value.compact_nullable_array(TransactionPartitions::decode_flexible)?
            } else {
                value.nullable_array(TransactionPartitions::decode)?
            },
            last_update_timestamp: value.i64()?,
            start_timestamp: value.i64()?,
            client_transaction_version: 0,
        };
        if is_flexible {
            value.tagged_fields(|tag, field| {
                match tag {
                    PREVIOUS_PRODUCER_ID => record.previous_producer_id = field.i64()?,
                    NEXT_PRODUCER_ID => record.next_producer_id = field.i64()?,
                    CLIENT_TRANSACTION_VERSION => record.client_transaction_version = field.i16()?,
                    NEXT_PRODUCER_EPOCH => record.next_producer_epoch = field.i16()?,
                    _ => return Ok(false),
                }
                Ok(true)
            })?;
        }
        value.finish()?;
        Ok(record)
    }
}

impl TransactionPartitions {
    fn decode(value: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self { topic: value.string()?.into(), partitions: value.array(Reader::i32)? })
    }

    fn decode_flexible(value: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let topic = Self { topic: value.compact_string()?.into(), partitions: value.compact_array(Reader::i32)? };
        value.skip_tagged_fields()?;
        Ok(topic)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::parse_hex;

    fn value(producer_id: i64, producer_epoch: i16, status: i8) -> TransactionValue {
        TransactionValue {
            producer_id,
            previous_producer_id: -1,
            next_producer_id: -1,
            producer_epoch,
            next_producer_epoch: -1,
            timeout_ms: 60_000,
            status,
            partitions: None,
            last_update_timestamp: 1_795_000_000_001,
            start_timestamp: 1_795_000_000_000,
            client_transaction_version: 0,
        }
    }

    fn partitions(topic: &str, partitions: &[i32]) -> TransactionPartitions {
        TransactionPartitions { topic: topic.into(), partitions: partitions.to_vec() }
    }

    /// Transactional id, key and value as Apache Kafka 4.3.1 encodes them, and the decoded value.
    fn kafka_records() -> Vec<(&'static str, &'static str, &'static str, TransactionValue)> {
        vec![
            (
                "empty",
                "00000005656d707479",
                "000100000000000003e800000000ea600000000001a1ee565e00ffffffffffffffff00",
                TransactionValue { last_update_timestamp: 1_795_000_000_000, start_timestamp: -1, ..value(1000, 0, 0) },
            ),
            (
                "größe",
                "000000076772c3b6c39f65",
                "000100000000000003e97fff000000010203076f726465727303000000000000000700135f5f636f6e73756d65725f6f66667365\
                 7473020000003100000001a1ee565e01000001a1ee565e0003000800000000000003e8010800000000000003ea02020002",
                TransactionValue {
                    previous_producer_id: 1000,
                    next_producer_id: 1002,
                    timeout_ms: 1,
                    partitions: Some(vec![partitions("orders", &[0, 7]), partitions("__consumer_offsets", &[49])]),
                    client_transaction_version: 2,
                    ..value(1001, i16::MAX, 2)
                },
            ),
            (
                "done",
                "00000004646f6e65",
                "00017fffffffffffffff0003000dbba00401000001a1ee565e01000001a1ee565e000300087fffffffffffffff0202000203020005",
                TransactionValue {
                    previous_producer_id: i64::MAX,
                    timeout_ms: 900_000,
                    partitions: Some(Vec::new()),
                    client_transaction_version: 2,
                    next_producer_epoch: 5,
                    ..value(i64::MAX, 3, 4)
                },
            ),
        ]
    }

    #[test]
    fn records_match_kafkas_encoding() {
        for (id, key, value, expected) in kafka_records() {
            let key = parse_hex(key);
            let value = parse_hex(value);
            let record = TransactionRecord::decode(&key, Some(&value)).expect("Kafka's own record");
            let expected = TransactionRecord::Transaction { transactional_id: id.into(), value: Some(expected) };
            assert_eq!(record, expected);
            assert_eq!(record.encode(), Ok((key.into(), Some(value.into()))), "{id}");
        }
        let tombstone = TransactionRecord::Transaction { transactional_id: "done".into(), value: None };
        assert_eq!(tombstone.encode(), Ok((parse_hex("00000004646f6e65").into(), None)));
    }

    #[test]
    fn records_of_version_0_are_read() {
        for (text, status, partitions, start) in [
            (
                "0000000000000000000700010000ea600100000001000174000000010000000100000000000000050000000000000004",
                1,
                Some(vec![partitions("t", &[1])]),
                4,
            ),
            ("0000000000000000000700010000ea6000ffffffff0000000000000005ffffffffffffffff", 0, None, -1),
        ] {
            let record = TransactionRecord::decode(&parse_hex("000000036f6c64"), Some(&parse_hex(text)));
            let expected = TransactionValue {
                partitions,
                last_update_timestamp: 5,
                start_timestamp: start,
                ..value(7, 1, status)
            };
            let expected = TransactionRecord::Transaction { transactional_id: "old".into(), value: Some(expected) };
            assert_eq!(record, Ok(expected));
        }
    }

    #[test]
    fn unknown_types_are_accepted_and_malformed_records_rejected() {
        let other = TransactionRecord::decode(&parse_hex("0001000174"), Some(b"whatever"));
        assert_eq!(other, Ok(TransactionRecord::Other { record_type: 1 }));
        for (_, key, value, _) in kafka_records() {
            let key = parse_hex(key);
            let value = parse_hex(value);
            for length in 0..value.len() {
                assert!(TransactionRecord::decode(&key, Some(&value[..length])).is_err(), "{length} bytes");
            }
        }
        assert!(TransactionRecord::decode(&parse_hex("0000000174"), Some(&parse_hex("0002"))).is_err());
        // The topic count is larger than the input, in both versions.
        for bogus_count in
            ["0000000000000000000700010000ea60017fffffff", "0001000000000000000700010000ea6001ffffffff0f"]
        {
            assert!(
                TransactionRecord::decode(&parse_hex("0000000174"), Some(&parse_hex(bogus_count))).is_err(),
                "{bogus_count}"
            );
        }
    }

    #[test]
    fn transactional_ids_that_are_too_long_are_rejected() {
        let record = TransactionRecord::Transaction { transactional_id: "t".repeat(40_000).into(), value: None };
        assert_eq!(record.encode(), Err(TooLong { field: "transactionalId" }));
    }
}
