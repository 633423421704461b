//! Kafka's consumer protocol: the data that members exchange through JoinGroup and SyncGroup.

use bytes::Bytes;
use shore_wire::codec::{DecodeError, Reader, Writer};

use crate::cluster::TopicPartition;

/// The version that is written. All versions can be read; fields of newer versions are ignored.
const VERSION: i16 = 3;

/// The topics that a member subscribes to, and the partitions that it has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subscription {
    pub topics: Vec<String>,
    /// Data of the member's assignor.
    pub user_data: Option<Bytes>,
    /// The partitions that the member keeps during the rebalance. Empty with an eager assignor.
    pub owned: Vec<TopicPartition>,
    /// The generation in which the member got these partitions, or -1.
    pub generation: i32,
    /// The member's `client.rack`.
    pub rack: Option<String>,
}

impl Default for Subscription {
    fn default() -> Self {
        Self { topics: Vec::new(), user_data: None, owned: Vec::new(), generation: -1, rack: None }
    }
}

impl Subscription {
    /// The result is the member's metadata in a JoinGroup request.
    pub fn encode(&self) -> Bytes {
        let mut w = Writer::new();
        w.i16(VERSION);
        w.array(&self.topics, |w, topic| w.string(topic));
        w.nullable_bytes(self.user_data.as_deref());
        write_partitions(&mut w, &self.owned);
        w.i32(self.generation);
        w.nullable_string(self.rack.as_deref());
        w.into_bytes()
    }

    /// Accepts every version, and ignores unknown fields at the end.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut r = Reader::new(bytes);
        let version = r.i16()?;
        let topics = r.array(|r| Ok(r.string()?.to_owned()))?;
        let user_data = r.nullable_bytes()?.map(Bytes::copy_from_slice);
        let owned = if version >= 1 { read_partitions(&mut r)? } else { Vec::new() };
        let generation = if version >= 2 { r.i32()? } else { -1 };
        let rack = if version >= 3 { r.nullable_string()?.map(str::to_owned) } else { None };
        Ok(Self { topics, user_data, owned, generation, rack })
    }
}

/// The result is one member's assignment in a SyncGroup request.
pub fn encode_assignment(partitions: &[TopicPartition]) -> Bytes {
    encode_assignment_with(partitions, None)
}

/// Like [`encode_assignment`], with data for the member's assignor.
pub fn encode_assignment_with(partitions: &[TopicPartition], user_data: Option<&[u8]>) -> Bytes {
    let mut w = Writer::new();
    w.i16(VERSION);
    write_partitions(&mut w, partitions);
    w.nullable_bytes(user_data);
    w.into_bytes()
}

/// An empty input means that the member has no partitions.
pub fn decode_assignment(bytes: &[u8]) -> Result<Vec<TopicPartition>, DecodeError> {
    if bytes.is_empty() {
        return Ok(Vec::new());
    }
    let mut r = Reader::new(bytes);
    r.i16()?;
    read_partitions(&mut r)
}

/// The data for the member's assignor in an assignment.
pub(super) fn assignment_user_data(bytes: &[u8]) -> Option<Bytes> {
    let mut r = Reader::new(bytes.get(2..)?);
    read_partitions(&mut r).ok()?;
    r.nullable_bytes().ok()?.map(Bytes::copy_from_slice)
}

/// The user data of the sticky assignor: the member's last assignment and its generation.
pub fn encode_sticky(partitions: &[TopicPartition], generation: i32) -> Bytes {
    let mut w = Writer::new();
    write_partitions(&mut w, partitions);
    w.i32(generation);
    w.into_bytes()
}

/// Reads the user data of the sticky assignor: the member's previous partitions, and their generation or -1.
pub fn decode_sticky(bytes: &[u8]) -> Result<(Vec<TopicPartition>, i32), DecodeError> {
    let mut r = Reader::new(bytes);
    let partitions = read_partitions(&mut r)?;
    // The first version had no generation.
    let generation = if r.is_empty() { -1 } else { r.i32()? };
    Ok((partitions, generation))
}

/// The user data of the cooperative sticky assignor: only the generation.
pub fn encode_generation(generation: i32) -> Bytes {
    let mut w = Writer::new();
    w.i32(generation);
    w.into_bytes()
}

/// Reads the user data of the cooperative sticky assignor.
pub fn decode_generation(bytes: &[u8]) -> Result<i32, DecodeError> {
    Reader::new(bytes).i32()
}

fn write_partitions(w: &mut Writer, partitions: &[TopicPartition]) {
    let mut topics: Vec<(&str, Vec<i32>)> = Vec::new();
    for tp in partitions {
        match topics.iter_mut().find(|(topic, _)| *topic == tp.topic) {
            Some((_, indexes)) => indexes.push(tp.partition),
            None => topics.push((&tp.topic, vec![tp.partition])),
        }
    }
    w.array(&topics, |w, (topic, indexes)| {
        w.string(topic);
        w.array(indexes, |w, index| w.i32(*index));
    });
}

fn read_partitions(r: &mut Reader<'_>) -> Result<Vec<TopicPartition>, DecodeError> {
    let topics = r.array(|r| Ok((r.string()?.to_owned(), r.array(|r| r.i32())?)))?;
    let expand = |(topic, indexes): (String, Vec<i32>)| {
        indexes.into_iter().map(move |index| TopicPartition::new(topic.clone(), index))
    };
    Ok(topics.into_iter().flat_map(expand).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tp(topic: &str, partition: i32) -> TopicPartition {
        TopicPartition::new(topic, partition)
    }

    #[test]
    fn encoding_round_trips() {
        let partitions = vec![tp("a", 0), tp("a", 2), tp("b", 1)];
        let subscription = Subscription {
            topics: vec!["a".into(), "b".into()],
            user_data: Some(Bytes::from_static(b"x")),
            owned: partitions.clone(),
            generation: 4,
            rack: Some("east".into()),
        };
        assert_eq!(Subscription::decode(&subscription.encode()).expect("a subscription"), subscription);
        assert_eq!(decode_generation(&encode_generation(4)).expect("user data"), 4);
        assert_eq!(decode_assignment(&encode_assignment(&partitions)).expect("an assignment"), partitions);
        assert_eq!(decode_sticky(&encode_sticky(&partitions, 7)).expect("user data"), (partitions, 7));
    }

    #[test]
    fn encoded_bytes_match_kafka() {
        let subscription = Subscription { topics: vec!["t".into()], ..Subscription::default() };
        let expected = [
            &[0, 3][..],               // version
            &[0, 0, 0, 1, 0, 1, b't'], // topics
            &[0xff, 0xff, 0xff, 0xff], // no user data
            &[0, 0, 0, 0],             // owned partitions
            &[0xff, 0xff, 0xff, 0xff], // generation
            &[0xff, 0xff],             // no rack
        ];
        assert_eq!(subscription.encode(), expected.concat());
        let expected =
            [&[0, 3][..], &[0, 0, 0, 1, 0, 1, b't', 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 5], &[0xff, 0xff, 0xff, 0xff]];
        assert_eq!(encode_assignment(&[tp("t", 0), tp("t", 5)]), expected.concat());
    }

    #[test]
    fn version_0_and_truncated_data_are_handled() {
        let version_0 = [&[0, 0][..], &[0, 0, 0, 1, 0, 1, b't'], &[0xff, 0xff, 0xff, 0xff]].concat();
        assert_eq!(Subscription::decode(&version_0).expect("version 0").topics, ["t"]);
        assert!(Subscription::decode(&version_0[..8]).is_err());
        assert!(Subscription::decode(&[0, 0, 0x7f, 0xff, 0xff, 0xff]).is_err(), "a count larger than the input");
        assert_eq!(decode_assignment(&[]).expect("nothing"), []);
    }
}
