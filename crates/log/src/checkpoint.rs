//! Kafka's checkpoint files: text files with a version, the number of entries, and one entry per line.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::segment::MAX_OFFSET;

/// The file with the log start offsets of all partitions in a log directory.
pub const START_OFFSET_CHECKPOINT: &str = "log-start-offset-checkpoint";
/// The file with the high watermarks of all partitions in a log directory.
pub const HIGH_WATERMARK_CHECKPOINT: &str = "replication-offset-checkpoint";
/// The file with the offset up to which each log is compacted.
pub const CLEANER_OFFSET_CHECKPOINT: &str = "cleaner-offset-checkpoint";

const VERSION: &str = "0";

/// Encodes a checkpoint file with these entries.
pub(crate) fn encode_entries(entries: &[String]) -> Bytes {
    let mut text = format!("{VERSION}\n{}\n", entries.len());
    for entry in entries {
        text.push_str(entry);
        text.push('\n');
    }
    text.into()
}

/// Returns the entries of a checkpoint file, or `None` if the file is damaged or incomplete.
pub(crate) fn decode_entries(bytes: &[u8]) -> Option<Vec<&str>> {
    let mut lines = std::str::from_utf8(bytes).ok()?.strip_suffix('\n')?.lines().map(str::trim);
    if lines.next()? != VERSION {
        return None;
    }
    let count: usize = lines.next()?.parse().ok()?;
    let entries: Vec<&str> = lines.filter(|line| !line.is_empty()).collect();
    (entries.len() == count).then_some(entries)
}

/// A checkpoint with one offset per partition. Each disk has three of them: [`START_OFFSET_CHECKPOINT`],
/// [`HIGH_WATERMARK_CHECKPOINT`] and [`CLEANER_OFFSET_CHECKPOINT`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OffsetCheckpoint {
    /// The offsets by partition directory, for example `orders-0`.
    offsets: BTreeMap<String, i64>,
}

impl OffsetCheckpoint {
    /// The offset of a partition. `partition` is its directory name, such as `orders-0`.
    pub fn get(&self, partition: &str) -> Option<i64> {
        self.offsets.get(partition).copied()
    }

    /// Sets or removes the offset of a partition. Returns whether anything changed.
    pub fn set(&mut self, partition: &str, offset: Option<i64>) -> bool {
        match offset {
            _ if self.get(partition) == offset => return false,
            Some(offset) => self.offsets.insert(partition.to_owned(), offset),
            None => self.offsets.remove(partition),
        };
        true
    }

    /// The contents of the file, in Kafka's text format.
    pub fn encode(&self) -> Bytes {
        let entry = |(name, offset): (&String, &i64)| {
            let (topic, partition) = name.rsplit_once('-')?;
            Some(format!("{topic} {partition} {offset}"))
        };
        encode_entries(&self.offsets.iter().filter_map(entry).collect::<Vec<_>>())
    }

    /// Returns `None` if the file is damaged.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let entries = decode_entries(bytes)?;
        let mut offsets = BTreeMap::new();
        for entry in &entries {
            let mut words = entry.split_whitespace();
            let topic = words.next()?;
            let partition = words.next()?.parse::<i32>().ok()?;
            let offset: i64 = words.next()?.parse().ok().filter(|offset| (0..=MAX_OFFSET).contains(offset))?;
            offsets.insert(format!("{topic}-{partition}"), offset);
        }
        (offsets.len() == entries.len()).then_some(Self { offsets })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_has_kafkas_format() {
        let mut checkpoint = OffsetCheckpoint::default();
        assert!(checkpoint.set("orders-0", Some(17)) && checkpoint.set("a-b-12", Some(0)));
        assert!(!checkpoint.set("orders-0", Some(17)));
        assert_eq!(&checkpoint.encode()[..], b"0\n2\na-b 12 0\norders 0 17\n");
        assert_eq!(OffsetCheckpoint::decode(&checkpoint.encode()), Some(checkpoint.clone()));
        assert!(checkpoint.set("orders-0", None) && checkpoint.set("a-b-12", None));
        assert_eq!(&checkpoint.encode()[..], b"0\n0\n");
        assert_eq!(OffsetCheckpoint::decode(b"0\n1\norders 0 9223372036854775807\n"), None);
        for bad in ["", "1\n0\n", "0\n2\norders 0 1\n", "0\n1\norders 0\n", "0\n1\norders 0 1", "0\n1\norders 0 -1\n"] {
            assert_eq!(OffsetCheckpoint::decode(bad.as_bytes()), None, "{bad:?}");
        }
    }
}
