//! `MirrorCheckpointConnector` translates the committed offsets of the source's groups, and writes the results as
//! *checkpoints*. With `sync.group.offsets.enabled`, it also commits them in the target.

use std::collections::{BTreeMap, BTreeSet};

use shore_app::external::External;
use shore_app::{ClientId, Clients};
use shore_base::{Duration, Instant};
use shore_client::{AnyEvent, ConsumedRecord, Isolation, Response, Route, TopicPartition, calls};
use shore_wire::error::ErrorCode;
use shore_wire::messages::{ListGroupsRequest, ListGroupsResponse, MetadataResponse, OffsetFetchResponse};

use super::clusters::{Clusters, Location, check, require_source};
use super::offset_syncs::OffsetSyncStore;
use super::records::{Checkpoint, OffsetPair, decode_offset_sync};
use super::{Common, Filter, RETRY_BACKOFF, Replication, internal_record, read_schedule, refuse_offset};
use crate::config::Reader;
use crate::connectors::{Source, SourceContext, SourceRecord, System};
use crate::data::Value;
use crate::error::Result;
use crate::task::TaskContext;

#[derive(Clone)]
struct Translator {
    common: Common,
    group_filter: Filter,
    replication: Replication,
    refresh_groups: Schedule,
    emit_checkpoints: Schedule,
    sync_offsets: Schedule,
    clusters: Clusters<Call>,
    /// They read the offset syncs and the earlier checkpoints.
    readers: Option<[TopicReader; 2]>,
    syncs: BTreeMap<TopicPartition, OffsetSyncStore>,
    groups: BTreeSet<String>,
    /// The last checkpoints of each group, by the partition of the target.
    checkpoints: BTreeMap<String, BTreeMap<TopicPartition, OffsetPair>>,
    unsent: Vec<SourceRecord>,
    translated_at: Option<Instant>,
}

#[derive(Clone)]
enum Call {
    Brokers,
    Groups,
    SourceOffsets(String),
    TargetOffsets(String),
    Commit,
}

#[derive(Clone, Copy)]
struct Schedule {
    interval: Option<Duration>,
    due_at: Option<Instant>,
}

#[derive(Clone)]
struct TopicReader {
    consumer: ClientId,
    partition: TopicPartition,
    has_reached_end: bool,
}

pub(in crate::connectors) fn read(config: &mut Reader) -> Box<dyn Source> {
    let schedule = |interval| Schedule { interval, due_at: None };
    let refresh_interval = read_schedule(config, "refresh.groups", true, 600);
    Box::new(Translator {
        common: Common::read(config),
        group_filter: Filter::read(config, "groups", "console-consumer-.*, connect-.*, __.*"),
        replication: Replication::read(config, "checkpoints.topic.replication.factor", 3),
        refresh_groups: Schedule { interval: refresh_interval, due_at: Some(Instant::ZERO) },
        emit_checkpoints: schedule(read_schedule(config, "emit.checkpoints", true, 60)),
        sync_offsets: schedule(read_schedule(config, "sync.group.offsets", false, 60)),
        clusters: Clusters::new("mirror-checkpoints"),
        readers: None,
        syncs: BTreeMap::new(),
        groups: BTreeSet::new(),
        checkpoints: BTreeMap::new(),
        unsent: Vec::new(),
        translated_at: None,
    })
}

impl Source for Translator {
    fn run(&mut self, context: &mut TaskContext<'_>) -> Result<bool> {
        require_source(context)?;
        self.open_readers(context);
        if self.read_topics(context) {
            self.start_due_work(context);
        }
        Ok(!self.unsent.is_empty())
    }

    fn poll(&mut self, _: &mut SourceContext<'_>) -> Result<(Vec<SourceRecord>, Option<Duration>)> {
        Ok((std::mem::take(&mut self.unsent), None))
    }

    fn timers(&self) -> Vec<Option<Instant>> {
        let schedules = [self.refresh_groups, self.emit_checkpoints, self.sync_offsets];
        schedules.iter().map(|schedule| schedule.due_at).chain([self.clusters.retry_at()]).collect()
    }

    fn owns(&self, client: ClientId) -> bool {
        self.clusters.owns(client)
    }

    fn handle_event(&mut self, client: ClientId, event: AnyEvent, context: &mut TaskContext<'_>) {
        let now = context.clock.now;
        let AnyEvent::Admin(event) = event else { return };
        let Some((call, response)) = self.clusters.handle_event(client, event, now) else { return };
        // A group that has members in the target refuses the commit, and keeps its own offsets.
        match response.and_then(|response| check(response, &[ErrorCode::UnknownMemberId])) {
            Ok(response) => self.handle_response(call, response, context),
            Err(reason) => {
                if matches!(call, Call::Brokers | Call::Groups) {
                    self.refresh_groups.due_at = Some(now + RETRY_BACKOFF);
                }
                self.clusters.problem = Some(format!("Cannot translate all offsets: {reason}"));
            }
        }
    }

    fn close(&mut self, clients: &mut Clients) {
        self.clusters.close(clients);
    }

    fn problem(&self) -> Option<&str> {
        self.clusters.problem.as_deref()
    }

    fn last_success(&self) -> Option<Instant> {
        self.translated_at
    }

    fn has_visible_records(&self) -> bool {
        false
    }

    fn check_offset(&self, _: &Value) -> Result<(), String> {
        refuse_offset()
    }

    fn systems(&self, _: &External) -> Vec<System> {
        Vec::new()
    }
}

impl Translator {
    fn open_readers(&mut self, context: &mut TaskContext<'_>) {
        if self.readers.is_some() || self.emit_checkpoints.interval.is_none() {
            return;
        }
        let topics = [
            (self.common.syncs_location, self.common.syncs_topic(), self.common.syncs_replication),
            (Location::Target, self.common.policy.checkpoints_topic(), self.replication),
        ];
        if !topics.iter().all(|(at, name, replication)| self.clusters.ensure_topic((*at, name), *replication, context))
        {
            return;
        }
        let now = context.clock.now;
        self.readers = Some(topics.map(|(at, name, _)| {
            let consumer = self.clusters.open_consumer(at, Isolation::ReadUncommitted, context);
            let partition = TopicPartition::new(name, 0);
            context.clients.consumer(consumer).assign(now, std::slice::from_ref(&partition));
            TopicReader { consumer, partition, has_reached_end: false }
        }));
        self.emit_checkpoints.restart(now);
        self.sync_offsets.restart(now);
    }

    /// Returns whether both topics have been read to their ends. Until then, a translation could go backwards.
    fn read_topics(&mut self, context: &mut TaskContext<'_>) -> bool {
        let Some([syncs, checkpoints]) = &mut self.readers else { return false };
        for (partition, offsets) in syncs.read(context).iter().filter_map(decode_offset_sync) {
            let OffsetPair { upstream, downstream } = offsets;
            let store = self.syncs.entry(partition).and_modify(|store| store.add(upstream, downstream));
            store.or_insert_with(|| OffsetSyncStore::new(upstream, downstream));
        }
        if !checkpoints.has_reached_end {
            for checkpoint in checkpoints.read(context).iter().filter_map(Checkpoint::decode) {
                self.checkpoints.entry(checkpoint.group).or_default().insert(checkpoint.partition, checkpoint.offsets);
            }
            if checkpoints.has_reached_end {
                context.clients.abort(checkpoints.consumer);
            }
        }
        syncs.has_reached_end && checkpoints.has_reached_end
    }

    /// One kind of work runs at a time, so a commit has the newest checkpoints.
    fn start_due_work(&mut self, context: &mut TaskContext<'_>) {
        let now = context.clock.now;
        if self.clusters.is_idle() && self.sync_offsets.is_overdue(self.emit_checkpoints, self.refresh_groups, now) {
            self.sync_offsets.restart(now);
            for group in self.checkpoints.keys().filter(|group| self.group_filter.accepts(group)) {
                let call = calls::fetch_offsets(group, None);
                self.clusters.call(Location::Target, call, Call::TargetOffsets(group.clone()), context);
            }
        }
        if self.clusters.is_idle() && self.refresh_groups.take_if_due(now) {
            self.clusters.call(Location::Source, calls::metadata(Some(&[])), Call::Brokers, context);
        }
        if self.clusters.is_idle() && self.emit_checkpoints.take_if_due(now) {
            for group in &self.groups {
                let call = calls::fetch_offsets(group, None);
                self.clusters.call(Location::Source, call, Call::SourceOffsets(group.clone()), context);
            }
        }
    }

    fn handle_response(&mut self, call: Call, response: Response, context: &mut TaskContext<'_>) {
        match call {
            Call::Brokers => {
                for broker in response.into_message::<MetadataResponse>().brokers {
                    let call = shore_client::Call::new(Route::Broker(broker.node_id), ListGroupsRequest::default());
                    self.clusters.call(Location::Source, call, Call::Groups, context);
                }
            }
            Call::Groups => {
                let groups = response.into_message::<ListGroupsResponse>().groups.into_iter();
                let of_consumers = groups.filter(|group| ["", "consumer"].contains(&group.protocol_type.as_str()));
                let names = of_consumers.map(|group| group.group_id.into_string());
                self.groups.extend(names.filter(|name| self.group_filter.accepts(name)));
            }
            Call::SourceOffsets(group) => {
                self.clusters.problem = None;
                self.translated_at = Some(context.clock.now);
                for (partition, offset, metadata) in committed_offsets(response) {
                    self.add_checkpoint(&group, &partition, offset, metadata);
                }
            }
            Call::TargetOffsets(group) => self.raise_offsets(&group, &committed_offsets(response), context),
            Call::Commit => {}
        }
    }

    fn add_checkpoint(&mut self, group: &str, source: &TopicPartition, upstream: i64, metadata: String) {
        let store = self.syncs.get(source).filter(|_| self.common.topics.accepts(&source.topic));
        let Some(downstream) = store.and_then(|store| store.translate(upstream)) else { return };
        let partition = TopicPartition::new(self.common.policy.counterpart(&source.topic), source.partition);
        let known = self.checkpoints.entry(group.to_owned()).or_default();
        // As the store thins out its syncs, the same offset gets a lower translation. Only a rewind may lower it.
        if known.get(&partition).is_none_or(|last| downstream > last.downstream || upstream < last.upstream) {
            let offsets = OffsetPair { upstream, downstream };
            known.insert(partition.clone(), offsets);
            let checkpoint = Checkpoint { group: group.to_owned(), partition, offsets, metadata };
            self.unsent.push(internal_record(&self.common.policy.checkpoints_topic(), checkpoint.encode()));
        }
    }

    /// The group may have run in the target, so its offsets there are never lowered.
    fn raise_offsets(&mut self, group: &str, current: &[(TopicPartition, i64, String)], context: &mut TaskContext<'_>) {
        let translated = self.checkpoints[group].iter().map(|(at, offsets)| (at.clone(), offsets.downstream));
        let is_higher = |(at, new): &(TopicPartition, i64)| current.iter().all(|(it, old, _)| it != at || old < new);
        let raised: Vec<_> = translated.filter(is_higher).collect();
        if !raised.is_empty() {
            self.clusters.call(Location::Target, calls::commit_offsets(group, raised), Call::Commit, context);
        }
    }
}

/// Each partition with its offset and its metadata.
fn committed_offsets(response: Response) -> Vec<(TopicPartition, i64, String)> {
    let mut offsets = Vec::new();
    for topic in response.into_message::<OffsetFetchResponse>().topics {
        for committed in topic.partitions.into_iter().filter(|it| it.committed_offset >= 0) {
            let partition = TopicPartition::new(&*topic.name, committed.partition_index);
            let metadata = committed.metadata.unwrap_or_default().into_string();
            offsets.push((partition, committed.committed_offset, metadata));
        }
    }
    offsets
}

impl Schedule {
    fn restart(&mut self, now: Instant) {
        self.due_at = self.interval.map(|interval| now + interval);
    }

    fn take_if_due(&mut self, now: Instant) -> bool {
        let is_due = self.due_at.is_some_and(|at| at <= now);
        if is_due {
            self.restart(now);
        }
        is_due
    }

    /// Whether this work is due, and has waited longer than the two others. Calls to a source that is down take long,
    /// so the others can be due all the time.
    fn is_overdue(self, one: Self, other: Self, now: Instant) -> bool {
        self.due_at.is_some_and(|at| at <= now && [one, other].iter().all(|it| it.due_at.is_none_or(|due| at < due)))
    }
}

impl TopicReader {
    fn read(&mut self, context: &mut TaskContext<'_>) -> Vec<ConsumedRecord> {
        let consumer = context.clients.consumer(self.consumer);
        let mut records = Vec::new();
        while let Some(batches) = consumer.poll_records(context.clock.now) {
            records.extend(batches.into_iter().flat_map(|batch| batch.records));
        }
        self.has_reached_end |= consumer.lag(&self.partition) == Some(0);
        records
    }
}
