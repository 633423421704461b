//! A state store, and the format of its changelog. Clones share their memory.

use std::ops::RangeInclusive;

use bytes::Bytes;
use rpds::{RedBlackTreeMap, RedBlackTreeSet};
use shore_java_interpreter::{Result, Value};

use super::{MAX_TIMESTAMP, Origin, joins, suppression};
use crate::serdes::{malformed, split_time};
use crate::topology::{StoreKind, StoreSpec, Window};

#[derive(Clone)]
pub struct Store {
    kind: StoreKind,
    entries: RedBlackTreeMap<StoreKey, Entry>,
    /// The keys by their time, for the kinds that have one.
    by_time: RedBlackTreeSet<(i64, StoreKey)>,
    /// The highest time of any key so far. Keys expire relative to it.
    newest: i64,
    /// The highest sequence number of a join buffer.
    sequence: i64,
    /// About how much memory the entries take.
    pub(crate) bytes: u64,
    pub last_change: Option<Change>,
}

/// | kind | `time` | `detail` |
/// |---|---|---|
/// | window | the start | 0 |
/// | session | the end | the start |
/// | join buffer | the timestamp | a sequence number |
/// | unmatched | the timestamp | 0; the key starts with the side |
/// | suppression | when the wait began | 0 |
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StoreKey {
    pub key: Bytes,
    pub time: i64,
    pub detail: i64,
}

#[derive(Clone)]
pub struct Entry {
    /// As in the changelog.
    pub value: Bytes,
    pub timestamp: i64,
    /// The input that caused the last change, or the changelog record from which it was restored.
    pub origin: Origin,
}

#[derive(Clone)]
pub struct Change {
    pub key: StoreKey,
    pub old: Option<Bytes>,
}

/// A decoded entry or changelog record.
pub struct Row {
    pub key: Value,
    pub window: Option<Window>,
    pub value: Value,
}

impl StoreKey {
    pub fn plain(key: Bytes) -> Self {
        Self { key, time: 0, detail: 0 }
    }

    pub(crate) fn to_changelog(&self, kind: StoreKind) -> Bytes {
        let time = &self.time.to_be_bytes()[..];
        match kind {
            StoreKind::KeyValue | StoreKind::Global | StoreKind::Suppression => self.key.clone(),
            StoreKind::Window { .. } | StoreKind::JoinBuffer { .. } => {
                [&self.key, time, &(self.detail as i32).to_be_bytes()].concat().into()
            }
            StoreKind::Session { .. } => [&self.key, time, &self.detail.to_be_bytes()].concat().into(),
            StoreKind::Unmatched => [time, &self.key].concat().into(),
        }
    }

    /// Copies the key, so that it does not keep its batch alive.
    pub fn from_changelog(kind: StoreKind, key: &[u8], value: Option<&[u8]>) -> Result<Self> {
        let invalid = || malformed("the key has no valid time");
        let ((key, time), detail) = match kind {
            StoreKind::KeyValue | StoreKind::Global => ((key, 0), 0),
            StoreKind::Suppression => ((key, value.map(split_time).transpose()?.map_or(0, |(_, time)| time)), 0),
            StoreKind::Window { .. } | StoreKind::JoinBuffer { .. } => {
                let (rest, sequence) = key.split_last_chunk().ok_or_else(invalid)?;
                (split_time(rest)?, i32::from_be_bytes(*sequence).into())
            }
            StoreKind::Session { .. } => {
                let (rest, start) = split_time(key)?;
                (split_time(rest)?, start)
            }
            StoreKind::Unmatched => {
                let (time, rest) = key.split_first_chunk().filter(|(_, rest)| !rest.is_empty()).ok_or_else(invalid)?;
                ((rest, i64::from_be_bytes(*time)), 0)
            }
        };
        if ![time, detail].iter().all(|number| (0..MAX_TIMESTAMP).contains(number)) {
            return Err(invalid());
        }
        Ok(Self { key: Bytes::copy_from_slice(key), time, detail })
    }
}

impl Store {
    const ENTRY_OVERHEAD: u64 = 250;

    pub(crate) fn new(kind: StoreKind) -> Self {
        Self {
            kind,
            entries: RedBlackTreeMap::new(),
            by_time: RedBlackTreeSet::new(),
            newest: -1,
            sequence: 0,
            bytes: 0,
            last_change: None,
        }
    }

    pub fn size(&self) -> usize {
        self.entries.size()
    }

    pub fn get(&self, key: &StoreKey) -> Option<&Entry> {
        self.entries.get(key)
    }

    /// The entries whose keys start with these bytes, in order.
    pub fn with_prefix(&self, prefix: Bytes) -> impl Iterator<Item = (&StoreKey, &Entry)> {
        self.entries.range(StoreKey::plain(prefix.clone())..).take_while(move |(key, _)| key.key.starts_with(&prefix))
    }

    /// The entries of a key within a range of time.
    pub fn of_key(&self, key: &Bytes, times: RangeInclusive<i64>) -> impl Iterator<Item = (&StoreKey, &Entry)> {
        let from = StoreKey { key: key.clone(), time: *times.start(), detail: 0 };
        self.entries.range(from..).take_while(move |(found, _)| found.key == key && found.time <= *times.end())
    }

    pub fn oldest_first(&self) -> impl Iterator<Item = &StoreKey> {
        self.by_time.iter().map(|(_, key)| key)
    }

    /// Older keys have expired.
    pub fn oldest_retained(&self) -> i64 {
        self.kind.retention().map_or(i64::MIN, |retention| self.newest - retention + 1)
    }

    pub(crate) fn next_sequence(&self) -> i64 {
        (self.sequence + 1) & i64::from(i32::MAX)
    }

    /// `None` deletes the key.
    pub(crate) fn put(&mut self, key: StoreKey, entry: Option<Entry>) {
        // A join buffer cannot delete, so it ignores the time of a record without a value.
        if entry.is_some() || !matches!(self.kind, StoreKind::JoinBuffer { .. }) {
            self.newest = self.newest.max(key.time);
        }
        self.sequence = self.sequence.max(key.detail);
        let old = self.replace(&key, entry);
        self.last_change = Some(Change { key, old });
        while let Some((_, expired)) = self.by_time.first().filter(|(time, _)| *time < self.oldest_retained()).cloned()
        {
            self.replace(&expired, None);
        }
    }

    /// Applies a record of the changelog.
    pub(crate) fn restore(&mut self, record: &shore_client::ConsumedRecord, origin: Origin) -> Result<()> {
        let Some(key) = &record.key else { return Ok(()) };
        let key = StoreKey::from_changelog(self.kind, key, record.value.as_deref())?;
        if self.kind == StoreKind::Suppression {
            // Its time is not a part of the changelog's key.
            let previous = self.of_key(&key.key, 0..=i64::MAX).next().map(|(previous, _)| previous.clone());
            self.replace(previous.as_ref().unwrap_or(&key), None);
        }
        let timestamp = record.timestamp.clamp(0, MAX_TIMESTAMP);
        let entry =
            record.value.as_deref().map(|value| Entry { value: Bytes::copy_from_slice(value), timestamp, origin });
        self.put(key, entry);
        Ok(())
    }

    /// Returns the old value.
    fn replace(&mut self, key: &StoreKey, entry: Option<Entry>) -> Option<Bytes> {
        let size = |value: &Bytes| Self::ENTRY_OVERHEAD + (key.key.len() + value.len()) as u64;
        let old = self.entries.get(key).map(|entry| entry.value.clone());
        self.bytes -= old.as_ref().map_or(0, size);
        let Some(entry) = entry else {
            self.entries.remove_mut(key);
            self.by_time.remove_mut(&(key.time, key.clone()));
            return old;
        };
        self.bytes += size(&entry.value);
        self.entries.insert_mut(key.clone(), entry);
        if old.is_none() && !matches!(self.kind, StoreKind::KeyValue | StoreKind::Global) {
            self.by_time.insert_mut((key.time, key.clone()));
        }
        old
    }
}

impl StoreSpec {
    pub fn decode(&self, key: &StoreKey, value: Option<&[u8]>) -> Result<Row> {
        let window = match self.kind {
            StoreKind::Window { size, .. } => Some(Window { start: key.time, end: key.time + size }),
            StoreKind::Session { .. } => Some(Window { start: key.detail, end: key.time }),
            StoreKind::JoinBuffer { .. } | StoreKind::Unmatched => Some(Window { start: key.time, end: key.time }),
            _ => None,
        };
        let value = match (self.kind, value) {
            (StoreKind::Unmatched, Some(list)) => format!("{} waiting", joins::split_unmatched(list)?.len()).into(),
            (StoreKind::Suppression, Some(buffered)) => {
                self.serdes.value.deserialize(suppression::Buffered::decode(buffered)?.new)?
            }
            _ => self.serdes.value.deserialize(value)?,
        };
        let side_bytes = usize::from(self.kind == StoreKind::Unmatched);
        Ok(Row { key: self.serdes.key.deserialize(Some(&key.key[side_bytes..]))?, window, value })
    }
}
