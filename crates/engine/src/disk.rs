//! Disks. A node's disk is either a real store, which the host runs, or a model inside the world. On a modelled disk
//! every store call takes virtual time, and a crash loses what a real disk may lose.

use std::collections::{BTreeMap, VecDeque};

use core::time::Duration;
use shore_base::{Instant, Random};
use shore_log::memory::MemoryStore;
use shore_log::storage::{FileName, StoreCall, StoreError, StoreOp, StoreReply};

/// Where a node keeps its files.
#[derive(Clone, Debug)]
pub enum Disk {
    /// In the world.
    Model(DiskModel),
    /// In the world, with initial files.
    Files(DiskModel, MemoryStore),
    /// In a store of the host, which gets every call as [`crate::WorldOutput::Store`].
    External,
}

/// How a modelled disk behaves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskModel {
    /// The fixed cost of a store call.
    pub latency: Duration,
    /// The additional cost of a sync.
    pub sync: Duration,
    /// Throughput.
    pub bytes_per_ms: u64,
    /// In bytes; `None` for no limit.
    pub capacity: Option<u64>,
    /// `None` for a healthy disk.
    pub fault: Option<DiskFault>,
}

/// A disk has one fault at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskFault {
    /// Every store call takes this long.
    Slow { latency: Duration },
    /// No space is left, regardless of the capacity.
    Full,
    /// Every store call fails. A prefix of its writes may be on the disk, the last one torn.
    Failing,
    /// Every write fails and changes nothing. The files can still be read.
    Locked,
}

impl DiskFault {
    /// The error with which this fault fails a whole call, if it does.
    fn error_for(self, call: &StoreCall) -> Option<StoreError> {
        match (self, call) {
            (Self::Failing, _) => Some(StoreError::Failed("the disk is failing".into())),
            (Self::Full, StoreCall::Store { ops, .. }) if ops.iter().any(|op| op.written_bytes() > 0) => {
                Some(StoreError::Full("the disk is full".into()))
            }
            (Self::Locked, StoreCall::Store { .. }) => Some(StoreError::Failed("the disk accepts no writes".into())),
            _ => None,
        }
    }
}

impl Default for DiskModel {
    /// An average SSD.
    fn default() -> Self {
        Self {
            latency: Duration::from_micros(100),
            sync: Duration::from_millis(1),
            bytes_per_ms: 500_000,
            capacity: None,
            fault: None,
        }
    }
}

/// How a disk completes a store call.
pub(crate) enum Completion {
    Reply(StoreReply),
    /// The host must execute the call.
    External(StoreCall),
}

/// A disk of the host. With a fault, calls are held back or refused before they reach the host.
#[derive(Clone, Default)]
pub(crate) struct ExternalDisk {
    pub fault: Option<DiskFault>,
    delayed: VecDeque<StoreCall>,
    busy_until: Instant,
    /// The number of outstanding replies from the host; `stale_replies` of them belong to an earlier incarnation of the
    /// node.
    pending_replies: u64,
    stale_replies: u64,
}

/// How long a faulty disk takes to fail a call.
const FAILURE_LATENCY: Duration = Duration::from_millis(1);

impl ExternalDisk {
    pub fn submit(&mut self, now: Instant, call: StoreCall) -> Submission {
        let time = match self.fault {
            None if self.delayed.is_empty() => {
                self.pending_replies += 1;
                return Submission::External(call);
            }
            Some(DiskFault::Slow { latency }) => latency,
            _ => FAILURE_LATENCY,
        };
        self.busy_until = self.busy_until.max(now) + time;
        self.delayed.push_back(call);
        Submission::DoneAt(self.busy_until)
    }

    pub fn complete(&mut self) -> Option<Completion> {
        let call = self.delayed.pop_front()?;
        Some(match self.fault.and_then(|fault| fault.error_for(&call)) {
            Some(error) => Completion::Reply(call.fail(error)),
            None => {
                self.pending_replies += 1;
                Completion::External(call)
            }
        })
    }

    pub fn has_pending_replies(&self) -> bool {
        self.pending_replies > 0
    }

    /// Drops the calls of a killed node, and marks its outstanding replies as stale.
    pub fn kill(&mut self) {
        self.delayed.clear();
        self.busy_until = Instant::ZERO;
        self.stale_replies = self.pending_replies;
    }

    /// Counts a reply of the host. Returns false if the reply belongs to an earlier incarnation.
    pub fn accept_reply(&mut self) -> bool {
        self.pending_replies = self.pending_replies.saturating_sub(1);
        let is_current = self.stale_replies == 0;
        self.stale_replies = self.stale_replies.saturating_sub(1);
        is_current
    }
}

/// With more unsynced writes than this, the operating system flushes them to the disk.
const MAX_DIRTY_OPS: usize = 4_096;
const MAX_DIRTY_BYTES: u64 = 8 << 20;

/// A modelled disk with its files.
#[derive(Clone)]
pub(crate) struct ModelDisk {
    pub model: DiskModel,
    /// The files as reads see them, including the page cache.
    visible: MemoryStore,
    /// The files that are certain to survive a power loss.
    synced: MemoryStore,
    /// Unsynced writes, oldest first. Invariant: `synced` with these applied is `visible`.
    dirty: Vec<StoreOp>,
    dirty_bytes: u64,
    in_flight: VecDeque<StoreCall>,
    busy_until: Instant,
    calls: u64,
    crash_at_call: Option<u64>,
}

/// The result of submitting a store call.
pub(crate) enum Submission {
    /// The disk will complete the call at this time.
    DoneAt(Instant),
    /// The node crashes during this call.
    Crash,
    /// The host must execute the call.
    External(StoreCall),
}

impl ModelDisk {
    pub fn new(model: DiskModel, files: MemoryStore) -> Self {
        Self {
            model,
            visible: files.clone(),
            synced: files,
            dirty: Vec::new(),
            dirty_bytes: 0,
            in_flight: VecDeque::new(),
            busy_until: Instant::ZERO,
            calls: 0,
            crash_at_call: None,
        }
    }

    /// The number of store calls so far.
    pub fn calls(&self) -> u64 {
        self.calls
    }

    /// Crashes the node during a later store call: 1 is the next one.
    pub fn crash_in(&mut self, calls: u64) {
        self.crash_at_call = Some(self.calls + calls.max(1));
    }

    /// Loses all files, the calls in flight and the fault.
    pub fn replace(&mut self) {
        let model = DiskModel { fault: None, ..self.model.clone() };
        *self = Self { calls: self.calls, ..Self::new(model, MemoryStore::new()) };
    }

    pub fn files(&self) -> &MemoryStore {
        &self.visible
    }

    pub fn submit(&mut self, now: Instant, call: StoreCall) -> Submission {
        self.calls += 1;
        let cost = self.cost(&call);
        self.in_flight.push_back(call);
        if self.crash_at_call.is_some_and(|call| self.calls >= call) {
            self.crash_at_call = None;
            return Submission::Crash;
        }
        self.busy_until = self.busy_until.max(now) + cost;
        Submission::DoneAt(self.busy_until)
    }

    /// The time that a call takes.
    fn cost(&self, call: &StoreCall) -> Duration {
        let (bytes, syncs) = match call {
            StoreCall::Store { ops, .. } => (
                ops.iter().map(StoreOp::written_bytes).sum(),
                ops.iter().filter(|op| matches!(op, StoreOp::Sync { .. })).count() as u32,
            ),
            // A range may reach beyond the end of its file.
            StoreCall::Load { reads, .. } => {
                (reads.iter().map(|read| read.len.min(self.visible.len_of(&read.file))).sum::<u64>(), 0)
            }
            StoreCall::List { .. } => (0, 0),
        };
        let transfer = Duration::from_micros(bytes.saturating_mul(1_000) / self.model.bytes_per_ms.max(1));
        let latency = match self.model.fault {
            Some(DiskFault::Slow { latency }) => latency,
            _ => self.model.latency,
        };
        latency + transfer + self.model.sync * syncs
    }

    /// Completes the oldest store call. `random` decides how much a failing disk writes.
    pub fn complete(&mut self, random: &mut Random) -> Option<StoreReply> {
        let call = self.in_flight.pop_front()?;
        if let Some(fault @ (DiskFault::Failing | DiskFault::Locked)) = self.model.fault
            && let Some(error) = fault.error_for(&call)
        {
            let reply = call.fail(error);
            if fault == DiskFault::Failing
                && let StoreCall::Store { ops, .. } = call
            {
                // The call fails in any case, so errors do not matter.
                let _ = surviving_prefix(ops, random).into_iter().try_for_each(|op| self.apply(op));
            }
            return Some(reply);
        }
        match call {
            StoreCall::Store { token, ops } => {
                let capacity = match self.model.fault {
                    Some(DiskFault::Full) => Some(self.visible.size_bytes()),
                    _ => self.model.capacity,
                };
                let result = ops.into_iter().try_for_each(|op| {
                    self.check_space(&op, capacity)?;
                    self.apply(op)
                });
                Some(StoreReply::Stored { token, result })
            }
            other => Some(self.visible.execute(other)),
        }
    }

    /// Fails if the op makes the files larger than the capacity.
    fn check_space(&self, op: &StoreOp, capacity: Option<u64>) -> Result<(), StoreError> {
        let replaced = match op {
            StoreOp::Replace { file, .. } => self.visible.len_of(file),
            _ => 0,
        };
        let added = op.written_bytes().saturating_sub(replaced);
        let Some(capacity) = capacity.filter(|_| added > 0) else { return Ok(()) };
        let used = self.visible.size_bytes();
        if used + added <= capacity {
            return Ok(());
        }
        Err(StoreError::Full(format!("the disk is full: {used} bytes are in use")))
    }

    pub fn apply(&mut self, op: StoreOp) -> Result<(), StoreError> {
        if let StoreOp::Sync { directory } = &op {
            self.synced.copy_directory(&self.visible, directory);
            self.dirty.retain(|op| !op.affects(directory));
            self.dirty_bytes = self.dirty.iter().map(StoreOp::written_bytes).sum();
            return Ok(());
        }
        self.visible.apply(op.clone())?;
        self.dirty_bytes += op.written_bytes();
        self.dirty.push(op);
        if self.dirty.len() >= MAX_DIRTY_OPS || self.dirty_bytes >= MAX_DIRTY_BYTES {
            self.dirty.clear();
            self.dirty_bytes = 0;
            self.synced = self.visible.clone();
        }
        Ok(())
    }

    /// Simulates a killed process. The disk keeps all completed writes and a random prefix of those in flight, the last
    /// one possibly torn.
    pub fn kill(&mut self, random: &mut Random) {
        let ops = self.take_in_flight_ops();
        for op in surviving_prefix(ops, random) {
            // An op that fails changes nothing.
            let _ = self.apply(op);
        }
    }

    /// Simulates a power loss. The disk keeps all synced writes, and a part of the others. The operating system writes
    /// each file on its own, so each file loses a random number of its last writes. A part of the first lost append may
    /// remain.
    pub fn lose_power(&mut self, random: &mut Random) {
        self.kill(random);
        let unsynced = core::mem::take(&mut self.dirty);
        self.dirty_bytes = 0;
        let count = unsynced.len() as u64;
        // The first lost op of each file. Renames are kept in their order.
        let mut ends: BTreeMap<Option<FileName>, u64> = BTreeMap::new();
        // A file in a new directory cannot survive without the deletion of the old directory of that name.
        let mut undeleted: Vec<FileName> = Vec::new();
        for (index, mut op) in (0..).zip(unsynced) {
            let end = *ends.entry(op.file().cloned()).or_insert_with(|| random.below(count + 1));
            let is_kept = index < end || (index == end && tear(&mut op, random));
            if is_kept && !undeleted.iter().any(|directory| op.affects(directory)) {
                // An op that fails changes nothing.
                let _ = self.synced.apply(op);
            } else if let StoreOp::DeleteDirectory { directory } = op {
                undeleted.push(directory);
            }
        }
        self.visible = self.synced.clone();
    }

    /// Drops all calls in flight and returns their ops.
    fn take_in_flight_ops(&mut self) -> Vec<StoreOp> {
        self.busy_until = Instant::ZERO;
        let mut ops = Vec::new();
        for call in self.in_flight.drain(..) {
            if let StoreCall::Store { ops: added, .. } = call {
                ops.extend(added);
            }
        }
        ops
    }
}

/// A random prefix of the ops. If it ends with an append, that one may be torn.
fn surviving_prefix(mut ops: Vec<StoreOp>, random: &mut Random) -> Vec<StoreOp> {
    let keep = random.below(ops.len() as u64 + 1) as usize;
    ops.truncate(keep);
    if let Some(last) = ops.last_mut() {
        tear(last, random);
    }
    ops
}

/// Simulates a torn write: truncates an append with a probability of 50%. Returns whether it did.
fn tear(op: &mut StoreOp, random: &mut Random) -> bool {
    match op {
        StoreOp::Append { bytes, .. } if random.percent(50) => {
            bytes.truncate(random.below(bytes.len() as u64 + 1) as usize);
            true
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use shore_log::storage::{ReadRange, Token};

    use super::*;

    fn append(position: u64, bytes: &'static [u8]) -> StoreOp {
        StoreOp::Append { file: "n1/d0/f".into(), position, bytes: Bytes::from_static(bytes) }
    }

    fn sync(directory: &str) -> StoreOp {
        StoreOp::Sync { directory: directory.into() }
    }

    fn store(disk: &mut ModelDisk, token: u64, ops: Vec<StoreOp>) -> Instant {
        match disk.submit(Instant::ZERO, StoreCall::Store { token: Token(token), ops }) {
            Submission::DoneAt(at) => at,
            Submission::Crash | Submission::External(_) => panic!("no crash was planned"),
        }
    }

    fn content(disk: &mut ModelDisk) -> Bytes {
        let read = ReadRange { file: "n1/d0/f".into(), position: 0, len: 1_000 };
        match disk.visible.execute(StoreCall::Load { token: Token(0), reads: vec![read] }) {
            StoreReply::Loaded { result: Ok(found), .. } => found[0].clone(),
            _ => Bytes::new(),
        }
    }

    fn complete_call(disk: &mut ModelDisk) -> Result<(), StoreError> {
        match disk.complete(&mut Random::stream(0, "disk")) {
            Some(StoreReply::Stored { result, .. }) => result,
            other => panic!("expected the result of a store call, not {other:?}"),
        }
    }

    #[test]
    fn store_calls_take_time_and_complete_in_order() {
        let mut disk = ModelDisk::new(DiskModel::default(), MemoryStore::new());
        let first = store(&mut disk, 1, vec![append(0, b"abc")]);
        let second = store(&mut disk, 2, vec![sync("n1")]);
        assert!(Instant::ZERO < first && first < second);
        assert_eq!(content(&mut disk), "");
        assert_eq!(complete_call(&mut disk), Ok(()));
        assert_eq!(content(&mut disk), "abc");
    }

    #[test]
    fn a_killed_process_leaves_completed_writes_and_a_prefix_of_those_in_flight() {
        let mut outcomes = std::collections::BTreeSet::new();
        for seed in 0..200 {
            let mut disk = ModelDisk::new(DiskModel::default(), MemoryStore::new());
            store(&mut disk, 1, vec![append(0, b"done-")]);
            assert_eq!(complete_call(&mut disk), Ok(()));
            store(&mut disk, 2, vec![append(5, b"one"), append(8, b"two")]);
            disk.kill(&mut Random::stream(seed, "crash"));
            let surviving = content(&mut disk);
            assert!(b"done-onetwo".starts_with(&surviving) && surviving.starts_with(b"done-"), "{surviving:?}");
            outcomes.insert(surviving);
        }
        assert_eq!(outcomes.len(), 7, "every prefix occurs");
    }

    #[test]
    fn a_power_loss_drops_only_unsynced_writes() {
        let mut lost = 0;
        for seed in 0..200 {
            let mut disk = ModelDisk::new(DiskModel::default(), MemoryStore::new());
            store(&mut disk, 1, vec![append(0, b"safe-"), sync("n1")]);
            assert_eq!(complete_call(&mut disk), Ok(()));
            store(&mut disk, 2, vec![append(5, b"gone")]);
            assert_eq!(complete_call(&mut disk), Ok(()));
            disk.lose_power(&mut Random::stream(seed, "crash"));
            let surviving = content(&mut disk);
            assert!(b"safe-gone".starts_with(&surviving) && surviving.starts_with(b"safe-"), "{surviving:?}");
            assert_eq!(disk.files().size_bytes(), surviving.len() as u64);
            lost += u32::from(surviving.len() < 9);
        }
        assert!(lost > 0);
    }

    #[test]
    fn a_power_loss_drops_different_parts_of_each_file() {
        let mut outcomes = std::collections::BTreeSet::new();
        for seed in 0..200 {
            let mut disk = ModelDisk::new(DiskModel::default(), MemoryStore::new());
            let append =
                |file: &str, position| StoreOp::Append { file: file.into(), position, bytes: Bytes::from_static(b"x") };
            let ops = vec![append("n1/a", 0), append("n1/b", 0), append("n1/a", 1), append("n1/b", 1)];
            store(&mut disk, 1, ops);
            assert_eq!(complete_call(&mut disk), Ok(()));
            disk.lose_power(&mut Random::stream(seed, "crash"));
            outcomes.insert(["n1/a", "n1/b"].map(|file| disk.synced.len_of(&file.into())));
        }
        assert_eq!(outcomes.len(), 9, "every combination of lengths occurs: {outcomes:?}");
    }

    #[test]
    fn a_sync_protects_only_its_directory() {
        let mut outcomes = std::collections::BTreeSet::new();
        for seed in 0..50 {
            let mut disk = ModelDisk::new(DiskModel::default(), MemoryStore::new());
            let append =
                |file: &str| StoreOp::Append { file: file.into(), position: 0, bytes: Bytes::from_static(b"x") };
            store(&mut disk, 1, vec![append("n1/a/f"), append("n1/ab/f"), sync("n1/a")]);
            assert_eq!(complete_call(&mut disk), Ok(()));
            disk.lose_power(&mut Random::stream(seed, "crash"));
            outcomes.insert(["n1/a/f", "n1/ab/f"].map(|file| disk.synced.len_of(&file.into())));
        }
        assert_eq!(outcomes, [[1, 0], [1, 1]].into());
    }

    #[test]
    fn a_locked_disk_can_be_read() {
        let mut disk = ModelDisk::new(DiskModel::default(), MemoryStore::new());
        store(&mut disk, 1, vec![append(0, b"abc")]);
        assert_eq!(complete_call(&mut disk), Ok(()));
        disk.model.fault = Some(DiskFault::Locked);
        store(&mut disk, 2, vec![append(3, b"def")]);
        assert!(matches!(complete_call(&mut disk), Err(StoreError::Failed(_))));
        assert_eq!(content(&mut disk), "abc");
    }

    #[test]
    fn a_failing_disk_keeps_a_prefix_of_its_failed_writes() {
        let mut outcomes = std::collections::BTreeSet::new();
        for seed in 0..200 {
            let mut disk = ModelDisk::new(
                DiskModel { fault: Some(DiskFault::Failing), ..DiskModel::default() },
                MemoryStore::new(),
            );
            store(&mut disk, 1, vec![append(0, b"one"), append(3, b"two"), sync("n1")]);
            let reply = disk.complete(&mut Random::stream(seed, "disk"));
            assert!(matches!(reply, Some(StoreReply::Stored { result: Err(StoreError::Failed(_)), .. })), "{reply:?}");
            let surviving = content(&mut disk);
            assert!(b"onetwo".starts_with(&surviving), "{surviving:?}");
            outcomes.insert(surviving);
        }
        assert_eq!(outcomes.len(), 7, "every prefix occurs");
    }

    #[test]
    fn a_full_disk_accepts_only_writes_that_free_space() {
        let mut disk = ModelDisk::new(DiskModel { capacity: Some(4), ..DiskModel::default() }, MemoryStore::new());
        store(&mut disk, 1, vec![append(0, b"abc"), append(3, b"def")]);
        assert!(matches!(complete_call(&mut disk), Err(StoreError::Full(_))));
        assert_eq!(content(&mut disk), "abc");
        store(&mut disk, 2, vec![StoreOp::Truncate { file: "n1/d0/f".into(), len: 1 }, append(1, b"xyz")]);
        assert_eq!(complete_call(&mut disk), Ok(()));
        assert_eq!(content(&mut disk), "axyz");
    }
}
