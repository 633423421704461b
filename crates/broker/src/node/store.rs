//! A node's store calls.

use std::collections::BTreeMap;

use shore_base::{Duration, Instant, SmallSort};
use shore_log::storage::{FileName, StoreCall, StoreError, StoreOp, StoreReply, Token};

use super::{Machines, Node, Output, Phase};
use crate::broker::Broker;
use crate::env::LoadFor;
use crate::event::Event;
use crate::node_config::Durability;
use crate::quorum::{Election, MetadataRecovery, RecoveryStep};
use crate::replica::{Extent, PartitionId};

/// The calls to the store. One write is in flight at a time. Later writes are batched into the next one.
#[derive(Clone, Default)]
pub(super) struct Store {
    next_token: u64,
    pub in_flight: Option<Write>,
    /// The size of the requests that have arrived since the last write began.
    pub request_bytes: usize,
    /// The purpose of each load in flight.
    pub loads: BTreeMap<Token, LoadFor>,
    /// The directories for which the broker has requested a listing.
    pub listings: BTreeMap<PartitionId, FileName>,
    /// Writes that belong to no log, such as checkpoints and deleted directories. After a failure they are repeated.
    pub other_ops: Vec<StoreOp>,
    /// Writes of a stopping node that must follow those of its logs. They are not repeated.
    pub final_ops: Vec<StoreOp>,
    /// The number of the cleaner's last call, if `other_ops` contains its writes.
    pub cleaner_call: Option<u64>,
    /// The reason why the last write failed. `None` after a successful write.
    pub failing: Option<String>,
    pub retry_at: Option<Instant>,
    truncation: Option<Truncation>,
}

/// A truncation in progress: the node reopens the metadata log without its last records.
#[derive(Clone)]
struct Truncation {
    /// The call that the truncation waits for.
    token: Token,
    /// `None` while the store lists the files.
    recovery: Option<Box<MetadataRecovery>>,
}

#[derive(Clone)]
pub(super) struct Write {
    /// The vote and the epoch that this write stores.
    election: Option<Election>,
    token: Token,
    /// The end of the metadata log that this write stores.
    metadata_end: i64,
    /// The ends of the other logs that this write stores.
    extents: Vec<Extent>,
    other_ops: Vec<StoreOp>,
    cleaner_call: Option<u64>,
}

const MAX_BACKLOG_BYTES: usize = 8 << 20;
const MAX_LOADS: usize = 16;

pub(super) const BACKOFF: Duration = Duration::from_millis(500);

impl Store {
    pub fn new_token(&mut self) -> Token {
        self.next_token += 1;
        Token(self.next_token)
    }
}

impl Node {
    /// Whether the host should pass no more requests until the store has replied. Records stay in memory until they are
    /// stored, and a producer with acks=0 does not wait for the store. Each load holds the memory of a response.
    pub fn has_store_backlog(&self) -> bool {
        (self.store.in_flight.is_some() && self.store.request_bytes > MAX_BACKLOG_BYTES)
            || self.store.loads.len() >= MAX_LOADS
    }

    /// Whether the last write has failed.
    pub fn has_failing_store(&self) -> bool {
        self.store.failing.is_some()
    }

    /// Lists the directories that no pending op of `other_ops` can change any more. A partition has at most one listing
    /// in flight: the broker changes the files after the first listing, so a second listing would be stale.
    pub(super) fn start_listings(&mut self) {
        if self.store.listings.is_empty() {
            return;
        }
        let Store { listings, other_ops, in_flight, loads, .. } = &mut self.store;
        let pending_ops = other_ops.iter().chain(in_flight.iter().flat_map(|write| &write.other_ops));
        let can_start = |id: &PartitionId, directory: &mut FileName| {
            let is_listing = loads.values().any(|load| matches!(load, LoadFor::Reopening(other) if other == id));
            !is_listing && !pending_ops.clone().any(|op| op.affects(directory))
        };
        let ready: Vec<(PartitionId, FileName)> = listings.extract_if(.., can_start).collect();
        for (id, directory) in ready {
            let token = self.store.new_token();
            self.store.loads.insert(token, LoadFor::Reopening(id));
            self.outputs.push_back(Output::Store(StoreCall::List { token, directory }));
        }
    }

    /// Starts a write, unless a write is in flight or the retry backoff is running. Returns whether it has marked
    /// records as durable or stored without a write, which can give the broker more work.
    pub(super) fn flush(&mut self) -> bool {
        let Some(Machines { quorum, broker, .. }) = self.phase.machines_mut() else { return false };
        let made_progress =
            self.config.durability == Durability::Memory && broker.as_mut().is_some_and(mark_all_durable);
        if self.store.in_flight.is_some() || self.store.retry_at.is_some() {
            return made_progress;
        }
        self.store.request_bytes = 0;
        let other_ops = std::mem::take(&mut self.store.other_ops);
        let mut ops = other_ops.clone();
        let (election, election_op) = quorum.unstored_election().unzip();
        let mut metadata_ops = quorum.take_ops();
        metadata_ops.extend(election_op);
        // Votes and metadata records must survive a power loss: other nodes rely on them, and this node's own logs rely
        // on the topics and leader epochs in the records.
        if !metadata_ops.is_empty() {
            metadata_ops.push(StoreOp::Sync { directory: quorum.log.directory().clone() });
        }
        ops.append(&mut metadata_ops);
        let metadata_end = quorum.log.end_offset();
        let extents = broker.as_mut().map(|broker| broker.manager.replicas.take_ops(&mut ops)).unwrap_or_default();
        ops.append(&mut self.store.final_ops);
        if ops.is_empty() {
            // There is nothing to write if all batches were duplicates.
            if let Some(broker) = broker {
                broker.mark_stored(&extents);
            }
            return made_progress || !extents.is_empty();
        }
        if self.config.durability == Durability::Synced {
            ops.push(StoreOp::Sync { directory: self.config.directory.clone() });
        }
        let token = self.store.new_token();
        let cleaner_call = self.store.cleaner_call.take();
        self.store.in_flight = Some(Write { election, token, metadata_end, extents, other_ops, cleaner_call });
        self.outputs.push_back(Output::Store(StoreCall::Store { token, ops }));
        made_progress
    }

    pub(super) fn handle_store_reply(&mut self, reply: StoreReply) {
        let wall = self.wall();
        if let Phase::Booting(boot) = &mut self.phase {
            return match boot.handle_reply(reply, wall) {
                Ok(()) => self.continue_boot(),
                Err(error) => self.handle_boot_error(error),
            };
        }
        if self.store.truncation.as_ref().is_some_and(|truncation| truncation.token == reply.token()) {
            return self.continue_truncation(reply);
        }
        match reply {
            StoreReply::Stored { token, result } => {
                let Some(write) = self.store.in_flight.take_if(|write| write.token == token) else { return };
                match result {
                    Ok(()) => self.handle_store_success(write),
                    Err(error) => self.handle_store_failure(write, &error),
                }
            }
            StoreReply::Loaded { token, result } => {
                let Some(purpose) = self.store.loads.remove(&token) else { return };
                if let Some(broker) = self.phase.broker_mut() {
                    broker.handle_load(purpose, result);
                }
                self.limit_memory();
            }
            StoreReply::Listed { token, result } => {
                let Some(LoadFor::Reopening(id)) = self.store.loads.remove(&token) else { return };
                if let Some(broker) = self.phase.broker_mut() {
                    broker.handle_listing(id, result.map_err(|error| error.to_string()));
                }
            }
        }
    }

    fn handle_store_success(&mut self, write: Write) {
        if self.store.failing.take().is_some() {
            self.outputs.push_back(Output::Log("the store works again".to_owned()));
            if self.observed {
                self.outputs.push_back(Output::Event(Event::StoreRecovered));
            }
        }
        if let Some(Machines { quorum, broker, .. }) = self.phase.machines_mut() {
            if let Some(election) = write.election {
                quorum.mark_election_stored(election);
            }
            quorum.mark_stored(write.metadata_end);
            if let Some(broker) = broker {
                broker.set_store_failing(false);
                broker.mark_stored(&write.extents);
                if let Some(call) = write.cleaner_call {
                    broker.handle_cleaner_write(call);
                }
            }
        }
        self.limit_memory();
    }

    /// Rolls back the logs after a failed write. The write's `other_ops` are repeated after a backoff.
    fn handle_store_failure(&mut self, write: Write, error: &StoreError) {
        self.report_store_failure(error.to_string());
        // No write starts until `retry_at`.
        self.store.other_ops.splice(0..0, write.other_ops);
        self.store.cleaner_call = self.store.cleaner_call.or(write.cleaner_call);
        self.store.retry_at = Some(self.now + BACKOFF);
        let Some(Machines { quorum, controller, broker, .. }) = self.phase.machines_mut() else { return };
        quorum.roll_back();
        if let Some(controller) = controller {
            controller.roll_back(quorum);
        }
        if let Some(broker) = broker {
            let mut extents: Vec<PartitionId> = write.extents.iter().map(|stored| stored.id).collect();
            extents.extend(broker.manager.replicas.dirty_ids());
            extents.small_sort();
            extents.dedup();
            broker.roll_back(&extents);
            broker.set_store_failing(true);
        }
    }

    /// Begins to truncate the metadata log if the quorum requires it and no write is pending.
    pub(super) fn truncate_metadata(&mut self) {
        let Some(Machines { quorum, .. }) = self.phase.machines_mut() else { return };
        let is_idle =
            self.store.in_flight.is_none() && self.store.retry_at.is_none() && self.store.truncation.is_none();
        if is_idle && quorum.truncation().is_some() {
            let directory = quorum.log.directory().clone();
            let token = self.store.new_token();
            self.store.truncation = Some(Truncation { token, recovery: None });
            self.outputs.push_back(Output::Store(StoreCall::List { token, directory }));
        }
    }

    fn continue_truncation(&mut self, reply: StoreReply) {
        let Some(truncation) = self.store.truncation.take() else { return };
        let wall = self.wall();
        let Some(Machines { quorum, .. }) = self.phase.machines_mut() else { return };
        let Some(end) = quorum.truncation() else { return };
        let directory = quorum.log.directory().clone();
        let loaded = match (reply, truncation.recovery) {
            (StoreReply::Listed { result, .. }, _) => {
                result.map(|files| Box::new(MetadataRecovery::start(directory, &files, end, wall)))
            }
            (StoreReply::Loaded { result, .. }, Some(mut recovery)) => result.map(|loaded| {
                recovery.add_loaded(loaded);
                recovery
            }),
            _ => return,
        };
        let mut recovery = match loaded {
            Ok(recovery) => recovery,
            Err(error) => {
                // The truncation is retried after the backoff.
                self.report_store_failure(error.to_string());
                self.store.retry_at = Some(self.now + BACKOFF);
                return;
            }
        };
        match recovery.step() {
            Ok(RecoveryStep::Done(metadata)) => {
                let installs_snapshot = quorum.truncation() == Some(i64::MAX);
                let line = quorum.finish_truncation(*metadata);
                self.outputs.push_back(Output::Log(line));
                if self.observed && !installs_snapshot {
                    self.outputs.push_back(Output::Event(Event::MetadataTruncated));
                }
            }
            Ok(RecoveryStep::Load(reads)) => {
                let token = self.store.new_token();
                self.store.truncation = Some(Truncation { token, recovery: Some(recovery) });
                self.outputs.push_back(Output::Store(StoreCall::Load { token, reads }));
            }
            Err(reason) => self.fail(reason),
        }
    }

    /// Reports a failing store once for each reason.
    pub(super) fn report_store_failure(&mut self, reason: String) {
        if self.store.failing.as_ref() == Some(&reason) {
            return;
        }
        self.outputs.push_back(Output::Log(format!("the store fails: {reason}")));
        if self.observed {
            self.outputs.push_back(Output::Event(Event::StoreFailed { reason: reason.clone() }));
        }
        self.store.failing = Some(reason);
    }

    /// Keeps the logs within the memory limits.
    fn limit_memory(&mut self) {
        if let Some(broker) = self.phase.broker_mut() {
            broker.limit_memory();
        }
    }
}

/// Marks the appended records of clients as durable, for [`Durability::Memory`]. Returns whether this changed anything.
fn mark_all_durable(broker: &mut Broker) -> bool {
    let has_advanced = broker.manager.replicas.has_unflushed_records();
    if has_advanced {
        broker.mark_durable(&broker.manager.replicas.dirty_extents());
    }
    has_advanced
}
