//! Reads the logs of nodes without sending requests, for observers.

use std::borrow::Cow;
use std::ops::{ControlFlow, Range};
use std::rc::Rc;

use bytes::Bytes;
use shore_base::NodeId;
use shore_log::storage::{ReadRange, StoreError};
use shore_log::{Log, Read};
use shore_wire::batch::{BatchView, batches};

use super::Engine;

const READ_BYTES: usize = 256 << 10;

/// Reads a file of a node with an external disk, and blocks until it has the bytes.
pub type HostFiles = Rc<dyn Fn(&ReadRange) -> Result<Bytes, StoreError>>;

impl Engine {
    /// Lets observers read the files of the nodes with external disks. The nodes never use this.
    pub fn set_host_files(&mut self, files: HostFiles) {
        self.host_files = Some(files);
    }

    /// Reads a file of a node, from its modelled disk or else from the host.
    pub fn read_file(&self, node: NodeId, range: &ReadRange) -> Result<Bytes, StoreError> {
        match (self.files_of(node), &self.host_files) {
            (Some(files), _) => files.read(range),
            (None, Some(read)) => read(range),
            (None, None) => Err(StoreError::Failed("its disk is not part of the cluster".to_owned())),
        }
    }

    /// Visits the batches of a node's log that overlap these offsets, in order. Loads those that are not in memory from
    /// the node's disk. Returns false if some cannot be read.
    pub fn read_batches(
        &self,
        node: NodeId,
        log: &Log,
        offsets: Range<i64>,
        mut visit: impl FnMut(&BatchView<'_>) -> ControlFlow<()>,
    ) -> bool {
        let mut log = Cow::Borrowed(log);
        let mut next = offsets.start;
        let mut loaded = Vec::new();
        while next < offsets.end {
            match log.read(next, log.end_offset(), READ_BYTES, true) {
                // Compaction has removed the last records.
                Ok(Read::Ready { next_offset, .. }) if next_offset <= next => break,
                Ok(Read::Ready { slices, next_offset, .. }) => {
                    let bytes = if let [only] = &slices[..] { only.clone() } else { slices.concat().into() };
                    let mut found = batches(&bytes).flatten().take_while(|batch| batch.base_offset() < offsets.end);
                    if found.try_for_each(|batch| visit(&batch)).is_break() {
                        break;
                    }
                    next = next_offset;
                }
                // A damaged file would cause the same load for ever.
                Ok(Read::Load(ranges)) if ranges != loaded => {
                    let load = |range| self.read_file(node, range).ok();
                    let Some(bytes) = ranges.iter().map(load).collect::<Option<Vec<_>>>() else { return false };
                    log.to_mut().add_loaded(&ranges, &bytes);
                    loaded = ranges;
                }
                Ok(Read::Load(_)) | Err(_) => return false,
            }
        }
        true
    }
}
