//! Reads a partition's log from a running broker, or from the disk of a broker that is down.

use std::borrow::Cow;
use std::collections::BTreeMap;

use bytes::Bytes;
use shore_base::{Collect, NodeId};
use shore_broker::node_directory;
use shore_broker::view::{PartitionView, TopicView};
use shore_log::memory::MemoryStore;
use shore_log::storage::{FileEntry, FileName, ReadRange, StoreError};
use shore_log::{Log, LogConfig, Lookup, Read, ReadError, Recovery};
use shore_sim::World;

use crate::capture::Nodes;

/// The logs of brokers that are down, recovered from their disks. Cached, because recovery reads a whole segment.
#[derive(Default)]
pub struct RecoveredLogs(BTreeMap<FileName, (Vec<FileEntry>, Log)>);

impl RecoveredLogs {
    fn recover(&mut self, directory: FileName, start: i64, files: &MemoryStore, world: &World) -> Option<Log> {
        let entries = files.list(&directory);
        if entries.is_empty() {
            return None;
        }
        if self.0.get(&directory).is_none_or(|(cached, _)| *cached != entries) {
            let config = LogConfig::default();
            let mut recovery = Recovery::start(directory.clone(), config, start, &entries, world.wall());
            loop {
                let reads = recovery.next_reads();
                if reads.is_empty() {
                    break;
                }
                recovery.add_loaded(reads.iter().map(|range| files.read(range).unwrap_or_default()).collect());
            }
            self.0.insert(directory.clone(), (entries, recovery.finish().0));
        }
        self.0.get(&directory).map(|(_, log)| log.clone())
    }
}

type ReadFile<'a> = Box<dyn Fn(&ReadRange) -> Result<Bytes, StoreError> + 'a>;

/// A log that can be read up to its high watermark.
pub(super) struct Source<'a> {
    pub partition: i32,
    log: Cow<'a, Log>,
    read_file: ReadFile<'a>,
    pub start: i64,
    /// The end of the readable offsets: the high watermark, or the log end offset after `with_uncommitted`.
    pub end: i64,
    /// The first offset of each open transaction, by producer.
    pub open_transactions: BTreeMap<i64, i64>,
}

impl<'a> Source<'a> {
    /// Finds the leader's log. If the leader is down, falls back to another in-sync replica, and then to the disk.
    pub fn find(
        world: &'a World,
        nodes: &Nodes,
        recovered: &mut RecoveredLogs,
        topic: &TopicView,
        partition: &PartitionView,
    ) -> Option<Self> {
        let index = partition.partition;
        let running = |id: i32| Some((NodeId(id), Cow::Borrowed(world.node(NodeId(id))?.log(topic.id, index)?)));
        let in_sync = || {
            let running = partition.isr.iter().filter_map(|&id| running(id));
            running.max_by_key(|(_, log)| log.end_offset())
        };
        let reference = nodes.reference_replica(topic, partition);
        let on_disk = || {
            let (broker, view) = reference?;
            let directory = node_directory(broker).join(&format!("{}-{index}", topic.name));
            let log = recovered.recover(directory, view.start_offset, world.files_of(broker)?, world)?;
            Some((broker, Cow::Owned(log)))
        };
        let found = running(partition.leader).or_else(in_sync).or_else(|| running(reference?.0.0)).or_else(on_disk);
        let (broker, log) = found?;
        // A recovered log, and a replica that has just started, do not know the high watermark.
        let watermark = reference.map_or(log.end_offset(), |(_, view)| view.high_watermark).max(log.high_watermark());
        let open_transactions =
            log.producers().iter().filter_map(|(id, producer)| Some((id, producer.transaction_start?)));
        Some(Self {
            partition: index,
            read_file: Box::new(move |range| world.read_file(broker, range)),
            start: log.start_offset(),
            end: watermark.clamp(log.start_offset(), log.end_offset()),
            open_transactions: open_transactions.collect_map(),
            log,
        })
    }

    pub fn with_uncommitted(self) -> Self {
        Self { end: self.log.end_offset(), ..self }
    }

    #[cfg(test)]
    pub fn of(partition: i32, log: &'a Log, disk: Option<&'a MemoryStore>) -> Self {
        let open_transactions =
            log.producers().iter().filter_map(|(id, producer)| Some((id, producer.transaction_start?)));
        let start = log.start_offset();
        let end = log.high_watermark();
        let open_transactions = open_transactions.collect();
        let read_file: ReadFile<'a> =
            Box::new(move |range| disk.ok_or(StoreError::Failed("no disk".into()))?.read(range));
        Self { partition, read_file, start, end, open_transactions, log: Cow::Borrowed(log) }
    }

    /// The average size of a record, at least one byte.
    pub fn record_bytes(&self) -> i64 {
        let count = (self.log.end_offset() - self.log.start_offset()).max(1);
        (self.log.size_bytes() as i64 / count).max(1)
    }

    /// Reads the batches in `from..end`. Returns them with the next offset, which is `from` if the range has no batch.
    pub(crate) fn read(&mut self, from: i64, end: i64, max_bytes: usize) -> Result<(Bytes, i64), String> {
        let result = self.with_loads(|log| {
            Ok(match log.read(from, end, max_bytes, true)? {
                Read::Ready { mut slices, next_offset, .. } => {
                    let bytes = if slices.len() == 1 { slices.remove(0) } else { slices.concat().into() };
                    Lookup::Ready((bytes, next_offset))
                }
                Read::Load(ranges) => Lookup::Load(ranges),
            })
        });
        result.map_err(|error| format!("Partition {} cannot be read at offset {from}: {error}", self.partition))
    }

    /// The first offset with at least this timestamp, or the end.
    pub(crate) fn offset_at(&mut self, millis: i64) -> Result<i64, String> {
        let found = self.with_loads(|log| log.offset_for_timestamp(millis));
        let found =
            found.map_err(|error| format!("Partition {} cannot be searched by time: {error}", self.partition))?;
        Ok(found.map_or(self.end, |found| found.offset.clamp(self.start, self.end)))
    }

    /// The producers and offsets of aborted transactions. There must be a batch between the offsets.
    pub fn aborted(&self, from: i64, next: i64) -> Vec<shore_log::AbortedTransaction> {
        self.log.aborted_transactions(from, next)
    }

    /// Reads the log, and loads from the disk what is not in memory.
    fn with_loads<T>(&mut self, read: impl Fn(&Log) -> Result<Lookup<T>, ReadError>) -> Result<T, String> {
        let mut loaded: Vec<ReadRange> = Vec::new();
        loop {
            match read(&self.log) {
                Ok(Lookup::Ready(found)) => return Ok(found),
                Ok(Lookup::Load(ranges)) => {
                    // The log requests the same ranges again, so the file is shorter than expected.
                    if ranges == loaded {
                        return Err("the file is incomplete".into());
                    }
                    let bytes = ranges.iter().map(&self.read_file).collect::<Result<Vec<_>, _>>();
                    self.log.to_mut().add_loaded(&ranges, &bytes.map_err(|error| error.to_string())?);
                    loaded = ranges;
                }
                Err(ReadError::OutOfRange { start, end }) => {
                    return Err(format!("the log has offsets {start} to {end}"));
                }
                Err(ReadError::Corrupt { file, position }) => {
                    return Err(format!("{file} is corrupt at byte {position}"));
                }
            }
        }
    }
}
