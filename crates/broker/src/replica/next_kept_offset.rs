//! A tagged field of a follower's fetch, which Apache Kafka does not have. If the follower has not found the batch at
//! its fetch offset in its kept files, the field says where these files continue.

use bytes::Bytes;
use shore_wire::messages::{TaggedField, TaggedFields};

/// The tag of the field. It is far above Apache Kafka's tags, which are numbered from 0.
const TAG: u32 = 10_000;

pub(crate) fn encode(offset: i64) -> TaggedFields {
    let field = TaggedField::new(TAG, Bytes::copy_from_slice(&offset.to_be_bytes()));
    TaggedFields::from_sorted(vec![field]).expect("one field is sorted")
}

pub(crate) fn decode(fields: &TaggedFields) -> Option<i64> {
    let field = fields.iter().find(|field| field.tag() == TAG)?;
    field.data().first_chunk().copied().map(i64::from_be_bytes)
}
