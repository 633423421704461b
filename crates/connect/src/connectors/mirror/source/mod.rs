//! `MirrorSourceConnector` copies records with their partition, key, value, headers and timestamp. The copies get new
//! offsets, and are in no transaction.

mod topics;

use std::collections::VecDeque;
use std::rc::Rc;

use bytes::Bytes;
use shore_app::external::External;
use shore_app::{ActorEvent, ClientId, Clients, CopiedRange, Output};
use shore_base::{Duration, Instant};
use shore_client::{AnyEvent, ConsumerEvent, Isolation, ProducerEvent, Records, TopicPartition};

use self::topics::{Call, Topics};
use super::clusters::{Clusters, Location, require_source};
use super::offset_syncs::SyncWriter;
use super::records::{OffsetPair, encode_offset_sync};
use super::{Common, read_schedule};
use crate::config::{MAX_INT, Reader};
use crate::connectors::{Source, SourceContext, SourceRecord, Stored, System, check_offset_field};
use crate::data::{Data, Kind, Record, Value, object};
use crate::error::Result;
use crate::task::TaskContext;

#[derive(Clone)]
struct Copier {
    common: Common,
    isolation: Isolation,
    topics: Topics,
    /// `None` if `emit.offset-syncs.enabled` is off.
    syncs: Option<SyncWriter>,
    clusters: Clusters<Call>,
    consumer: Option<ClientId>,
    sync_producer: Option<ClientId>,
    /// In the order of [`Topics::partitions`].
    assigned: Vec<Assigned>,
    /// The partition and the offset of each polled record that is not yet stored, oldest first.
    in_flight: VecDeque<(Rc<TopicPartition>, i64)>,
    /// For observers, since the last run.
    copied: Vec<CopiedRange>,
    fetch_problem: Option<String>,
}

#[derive(Clone)]
struct Assigned {
    partition: Rc<TopicPartition>,
    /// The last position of the consumer that observers have been told.
    reported: Option<i64>,
}

pub(in crate::connectors) fn read(config: &mut Reader) -> Box<dyn Source> {
    // ACLs are never copied here. The overview says so if the source has any.
    read_schedule(config, "sync.topic.acls", true, 600);
    let isolation = config.choice("source.consumer.isolation.level", &["read_uncommitted", "read_committed"]);
    let max_lag = config.number("offset.lag.max", 100, 0..=MAX_INT);
    Box::new(Copier {
        common: Common::read(config),
        isolation: if isolation == "read_committed" { Isolation::ReadCommitted } else { Isolation::ReadUncommitted },
        topics: Topics::read(config),
        syncs: config.flag("emit.offset-syncs.enabled", true).then(|| SyncWriter::new(max_lag)),
        clusters: Clusters::new("mirror-source"),
        consumer: None,
        sync_producer: None,
        assigned: Vec::new(),
        in_flight: VecDeque::new(),
        copied: Vec::new(),
        fetch_problem: None,
    })
}

impl Source for Copier {
    fn run(&mut self, context: &mut TaskContext<'_>) -> Result<bool> {
        require_source(context)?;
        if self.consumer.is_none() {
            let Common { syncs_location, syncs_replication, .. } = self.common;
            let topic = (syncs_location, &*self.common.syncs_topic());
            if self.syncs.is_some() && !self.clusters.ensure_topic(topic, syncs_replication, context) {
                return Ok(false);
            }
            self.consumer = Some(self.clusters.open_consumer(Location::Source, self.isolation, context));
        }
        self.topics.run(&self.common, &mut self.clusters, context);
        self.send_syncs(context);
        self.report_copies(context);
        Ok(true)
    }

    fn poll(&mut self, context: &mut SourceContext<'_>) -> Result<(Vec<SourceRecord>, Option<Duration>)> {
        let Some(consumer) = self.consumer else { return Ok((Vec::new(), None)) };
        self.update_assignment(consumer, context);
        let mut records = Vec::new();
        for batch in context.clients.consumer(consumer).poll_records(context.clock.now).unwrap_or_default() {
            self.fetch_problem = None;
            self.add_batch(batch, &mut records);
        }
        Ok((records, None))
    }

    fn acknowledge(&mut self, stored: Option<Stored>) {
        let Some(((partition, upstream), stored)) = self.in_flight.pop_front().zip(stored) else { return };
        if let Some(syncs) = &mut self.syncs {
            syncs.add_copy(&partition, OffsetPair { upstream, downstream: stored.offset });
        }
        match self.copied.last_mut() {
            Some(last) if last.is_followed_by(&partition, upstream, stored.offset) => last.originals.end += 1,
            _ => self.copied.push(CopiedRange {
                source: TopicPartition::clone(&partition),
                originals: upstream..upstream + 1,
                topic: stored.topic.to_string(),
                first_offset: stored.offset,
            }),
        }
    }

    fn flush(&mut self, context: &mut TaskContext<'_>) {
        if let Some(syncs) = &mut self.syncs {
            syncs.flush();
        }
        self.send_syncs(context);
        self.report_copies(context);
    }

    fn timers(&self) -> Vec<Option<Instant>> {
        [&self.topics.timers()[..], &[self.clusters.retry_at()]].concat()
    }

    fn owns(&self, client: ClientId) -> bool {
        self.clusters.owns(client)
    }

    fn handle_event(&mut self, client: ClientId, event: AnyEvent, context: &mut TaskContext<'_>) {
        match (event, &mut self.syncs) {
            (AnyEvent::Admin(event), _) => {
                if let Some((call, response)) = self.clusters.handle_event(client, event, context.clock.now) {
                    self.topics.handle_response(call, response, &self.common);
                }
            }
            (AnyEvent::Producer(ProducerEvent::Delivered { records, .. }), Some(syncs)) => syncs.finish(records.len()),
            (AnyEvent::Producer(ProducerEvent::Failed { records, error, .. }), Some(syncs)) => {
                syncs.finish(records.len());
                self.clusters.problem = Some(format!("Cannot write offset syncs: {error}"));
            }
            (AnyEvent::Consumer(ConsumerEvent::Failed { error, .. }), _) => {
                self.fetch_problem = Some(format!("Cannot read from {}: {error}", self.common.policy.source));
            }
            _ => {}
        }
    }

    fn close(&mut self, clients: &mut Clients) {
        self.clusters.close(clients);
    }

    fn problem(&self) -> Option<&str> {
        self.fetch_problem.as_deref().or(self.clusters.problem.as_deref())
    }

    fn check_offset(&self, offset: &Value) -> Result<(), String> {
        check_offset_field(offset, "offset")
    }

    fn systems(&self, _: &External) -> Vec<System> {
        Vec::new()
    }
}

impl Copier {
    /// A new partition continues after the last record that a predecessor of this task has copied.
    fn update_assignment(&mut self, consumer: ClientId, context: &mut SourceContext<'_>) {
        let partitions = &self.topics.partitions;
        if self.assigned.iter().map(|assigned| &*assigned.partition).eq(partitions) {
            return;
        }
        let now = context.clock.now;
        let consumer = context.clients.consumer(consumer);
        let stored = |partition| (context.offset_of)(&self.source_partition(partition)).get("offset").as_int();
        let position = |partition| consumer.position(partition).or_else(|| stored(partition)?.checked_add(1));
        let positions: Vec<_> = partitions.iter().filter_map(|it| Some((it, position(it)?))).collect();
        consumer.assign(now, partitions);
        for (partition, offset) in positions {
            consumer.seek(now, partition, offset);
        }
        self.assigned =
            partitions.iter().map(|it| Assigned { partition: Rc::new(it.clone()), reported: None }).collect();
    }

    fn source_partition(&self, TopicPartition { topic, partition }: &TopicPartition) -> Value {
        object! { "cluster": &self.common.policy.source, "partition": *partition, "topic": topic }
    }

    /// Only the last record has a position, because the batch is stored in order.
    fn add_batch(&mut self, Records { tp, records }: Records, polled: &mut Vec<SourceRecord>) {
        let Some(last_offset) = records.last().map(|last| last.offset) else { return };
        let topic = self.common.policy.copy_of(&tp.topic);
        let schema = Kind::Bytes.of(Value::Null).optional().schema;
        let data =
            |bytes: Option<Bytes>| Data { schema: schema.clone(), value: bytes.map_or(Value::Null, Value::Bytes) };
        let partition = Rc::new(tp);
        for original in records {
            self.in_flight.push_back((partition.clone(), original.offset));
            let is_last = original.offset == last_offset;
            let position = is_last.then(|| (self.source_partition(&partition), object! { "offset": last_offset }));
            let record = Record {
                topic: topic.clone(),
                partition: Some(partition.partition),
                origin: None,
                timestamp: Some(original.timestamp),
                key: data(original.key),
                value: data(original.value),
                headers: original.headers,
            };
            polled.push(SourceRecord { record: Some(record), position });
        }
    }

    fn send_syncs(&mut self, context: &mut TaskContext<'_>) {
        let Some(syncs) = &mut self.syncs else { return };
        while let Some((partition, offsets)) = syncs.take_next() {
            let open = || self.clusters.open_producer(self.common.syncs_location, context);
            let producer = *self.sync_producer.get_or_insert_with(open);
            let (key, value) = encode_offset_sync(&partition, offsets);
            let record = shore_client::Record {
                partition: Some(0),
                timestamp: context.clock.wall.as_millis(),
                key: Some(key),
                value: Some(value),
                headers: Vec::new(),
            };
            if context.clients.producer(producer).send(context.clock.now, &self.common.syncs_topic(), record).is_err() {
                syncs.finish(1);
            }
        }
    }

    /// While no record is in flight, an empty range tells observers the position. That covers the offsets without a
    /// copy: transaction markers, aborted records, and what a predecessor has copied.
    fn report_copies(&mut self, context: &mut TaskContext<'_>) {
        let Some(consumer) = self.consumer.filter(|_| context.worker.client.tracks_records) else {
            return self.copied.clear();
        };
        let consumer = context.clients.consumer(consumer);
        for Assigned { partition, reported } in self.assigned.iter_mut().filter(|_| self.in_flight.is_empty()) {
            if let Some(position) = consumer.position(partition).filter(|position| Some(*position) != *reported) {
                *reported = Some(position);
                self.copied.push(CopiedRange {
                    source: TopicPartition::clone(partition),
                    originals: position..position,
                    topic: self.common.policy.copy_of(&partition.topic),
                    first_offset: -1,
                });
            }
        }
        if !self.copied.is_empty() {
            context.outputs.push_back(Output::Event(ActorEvent::Copied(std::mem::take(&mut self.copied))));
        }
    }
}
