//! Responds to the page's queries for data that is too large for the regular updates.

use std::rc::Rc;

use std::ops::ControlFlow;

use bytes::Bytes;
use shore_broker::node_directory;
use shore_broker::view::{LogView, TopicConfigView};
use shore_history::recording::Recording;
use shore_history::timeline::Input;
use shore_sim::remote::{Message, Report};
use shore_sim::{Action, Side, World};
use shore_wire::api::ApiKey;
use shore_wire::batch;

use super::decode::mentions_password;
use super::live::groups::timeline;
use super::live::records::Reader;
use super::records::{self, RecoveredLogs};
use super::screen::topics::cleaning;
use super::{
    Nodes, Observer, decode, ledger, metrics, record_history, record_tape, schemas, segments, sent, share,
    stored_batches,
};
use crate::message::{
    Charts, Config, Details, FromCluster, MetricsQuery, PartitionDetails, ProducerState, Query, RecordHistory,
    RecordRef, SegmentDetails, Share,
};
use crate::text;

/// The maximum number of points in a chart.
const CHART_POINTS: u64 = 400;

/// The state that queries read.
pub struct Sources<'a> {
    /// The world at the point in time that is shown.
    pub world: &'a World,
    /// The world at the end of the branch.
    pub last_world: &'a World,
    /// The observer of `world`.
    pub observer: &'a Observer,
    /// The cluster that the page shows.
    pub side: Side,
    /// A cache that the host keeps from one query to the next.
    pub recovered: &'a mut RecoveredLogs,
    /// Records the run, unless it cannot be replayed.
    pub record: &'a dyn Fn() -> Option<Recording>,
}

/// The response to the query with this `id`. A query never changes the world.
pub fn respond(id: u32, query: &Query, sources: Sources<'_>) -> FromCluster {
    let Sources { world: both, last_world, observer: of_both, side, recovered, record } = sources;
    let world = both.side(side);
    let last_world = last_world.side(side);
    let observer = of_both.side(side);
    let nodes = || observer.capture(world, true).0;
    let live = ledger(world).live();
    let details = match query {
        Query::Sent(query) if let Some(live) = live => {
            Details::Sent(Reader { world, live, nodes: &observer.nodes(world), recovered }.page(query))
        }
        Query::History(RecordRef::Stored { topic, partition, offset }) if let Some(live) = live => {
            let mut reader = Reader { world, live, nodes: &observer.nodes(world), recovered };
            Details::History(reader.history(topic, *partition, *offset))
        }
        Query::GroupTimeline(id) => {
            let group = live.and_then(|live| live.group(id));
            Details::GroupTimeline(group.map(|group| timeline(group, world.now())).unwrap_or_default().into())
        }
        Query::Sent(query) => Details::Sent(sent::page(query, ledger(world), &observer.nodes(world))),
        Query::History(record) => Details::History(history(record, side, both, of_both)),
        Query::Tape(query) => Details::Tape(record_tape::read(query, world, &observer.nodes(world), recovered)),
        Query::Flow(query) => {
            let graph = query.as_ref().map(|query| super::flow::capture(query, world, observer, recovered));
            Details::Flow(observer.applications.capture(world), graph)
        }
        Query::Metrics(query) => Details::Metrics(Rc::new(charts(query, world, last_world, CHART_POINTS))),
        Query::ZoneRates => Details::ZoneRates(super::zones::rates(world).into()),
        Query::MetricsFile(query) => {
            let name = format!("metrics-{}.csv", query.topic.as_deref().unwrap_or("all-topics"));
            let csv = charts(query, world, last_world, u64::MAX).to_csv();
            return FromCluster::Exported { name: name.into(), bytes: csv.into() };
        }
        Query::Sequence(filter) => Details::Sequence(observer.exchanges.sequence(filter, world)),
        Query::Segments(topic) => {
            Details::Segments(segments::files(topic, world, &observer.nodes(world)).unwrap_or_default())
        }
        Query::Schemas(query) => {
            Details::Schemas(schemas::page::capture(query, world, &observer.nodes(world), recovered).into())
        }
        Query::Samples(topic) => {
            Details::Samples(schemas::page::sample_formats(topic, world, &observer.nodes(world), recovered).into())
        }
        Query::Security => Details::Security(observer.refusals.page(world).into()),
        Query::Share => Details::Share(shareable(both, of_both, record())),
        Query::Complete { terminal, line } => Details::Completion(world.complete(*terminal, line)),
        Query::Exchange { id } => observer.exchanges.details(*id),
        Query::Batch { topic, partition, offset } => {
            let nodes = nodes();
            match batch_at(world, &nodes, topic, *partition, *offset) {
                Some(bytes) => Details::Batch(decode::batch_details(&bytes, &nodes.schemas)),
                None => unavailable("The log no longer has this batch."),
            }
        }
        // Without the topic, there are no records either.
        Query::Records(query) => {
            let mut page = records::read(query, world, &nodes(), recovered).unwrap_or_default();
            super::key_hues::add_to_records(&mut page.records, &query.topic, super::ledger(world));
            Details::Records(page)
        }
        Query::WholeRecords(query) => {
            Details::Records(records::read_whole(query, world, &observer.nodes(world), recovered).unwrap_or_default())
        }
        Query::SchemaChoices => {
            Details::SchemaChoices(schemas::values::choices(world, &observer.nodes(world), recovered))
        }
        Query::Convert { schema, conversion } => {
            let schemas = observer.nodes(world).schemas;
            Details::Converted(schemas.type_of(*schema, conversion), schemas.convert(*schema, conversion))
        }
        Query::Record { topic, partition, offset } => {
            match records::record_at(topic, *partition, *offset, world, &nodes(), recovered) {
                Some(record) => Details::Record(record),
                None => unavailable("The log no longer has this record."),
            }
        }
        Query::Partition { topic, partition } => match nodes().find(topic, *partition) {
            Some((_, broker, log)) => {
                let directory = node_directory(broker).join(&format!("{topic}-{partition}"));
                let files = world.files_of(broker).map(|files| files.list(&directory)).unwrap_or_default();
                let files: Vec<_> = files.iter().map(|entry| (entry.file.base_name().to_owned(), entry.len)).collect();
                Details::Partition(partition_details(directory.as_str(), log, &files))
            }
            None => unavailable("This partition no longer exists."),
        },
        Query::Configs { topic } => {
            let nodes = nodes();
            let broker = nodes.metadata().and_then(|view| world.node(view.node_id));
            broker.map_or(unavailable("No broker is running."), |broker| {
                let configs = broker.topic_configs(topic.as_deref()).iter().map(config).collect();
                Details::Configs(Rc::new(configs))
            })
        }
    };
    FromCluster::Details { id, details: Box::new(details) }
}

fn history(record: &RecordRef, side: Side, both: &World, observer: &Observer) -> Option<RecordHistory> {
    let world = both.side(side);
    let id = match record {
        RecordRef::Sent(id) => *id,
        RecordRef::Stored { topic, partition, offset } => ledger(world).record_at(topic, *partition, *offset)?.0,
    };
    let mut history = record_history::history(id, ledger(world), &observer.side(side).nodes(world))?;
    if both.second().is_some() {
        super::clusters::history::extend(&mut history, side, both, observer);
    }
    Some(history)
}

/// Builds the charts from the metrics of `last_world`, so that they stay complete after a rewind.
fn charts(query: &MetricsQuery, world: &World, last_world: &World, max_points: u64) -> Charts {
    let end = last_world.now().as_micros() / 1_000_000;
    let ledger = ledger(last_world);
    let window = query.range_seconds.map(|length| metrics::window(length, world.now().as_micros() / 1_000_000, end));
    // The time bar of a running broker is shorter than its metrics.
    let window = window.or_else(|| ledger.live().map(|_| ledger.metrics().first_second(world.now())..end.max(1)));
    let seconds = window.as_ref().map_or(0..end, |window| window.start..window.end.min(end));
    let mut charts = metrics::charts(ledger.metrics(), seconds, query.topic.as_deref(), max_points);
    if ledger.live().is_some() {
        metrics::describe_as_seen_by_brokers(&mut charts);
    }
    Charts { window, ..charts }
}

fn shareable(world: &World, observer: &Observer, recording: Option<Recording>) -> Share {
    share(recording, share::broker_count(world), share::script(world, observer))
}

/// The links to a run, and to a new cluster with this script.
pub fn share(recording: Option<Recording>, brokers: i32, script: String) -> Share {
    let has_password = mentions_password(script.as_bytes()) || recording.as_ref().is_some_and(has_password);
    let run = recording
        .ok_or("it is from another version of this page, or has diverged in a replay".to_owned())
        .and_then(|recording| Ok(recording.encode()?));
    Share { run: run.map(Into::into).map_err(Into::into), brokers, script: script.into(), has_password }
}

/// Looks at the actions, which include the lines of terminals, and at the requests of programs.
fn has_password(recording: &Recording) -> bool {
    let is_in_action = |action: &Action| mentions_password(action.to_string().as_bytes());
    recording.initial_state.script.iter().any(|line| is_in_action(&line.addressed.action))
        || recording.inputs().any(|input| match input {
            Input::Act(addressed) => is_in_action(&addressed.action),
            Input::Reports(_, reports) => {
                reports.iter().any(|(_, report)| is_login(report)) || mentions_password(&reports.encode())
            }
            _ => false,
        })
}

fn is_login(report: &Report) -> bool {
    let key = ApiKey::SaslAuthenticate.key().to_be_bytes();
    matches!(report, Report::Send { frame, .. } if frame.starts_with(&key))
}

fn unavailable(reason: &str) -> Details {
    Details::Unavailable { reason: reason.into() }
}

/// The batch with an offset, from memory or from the disk.
fn batch_at(world: &World, nodes: &Nodes, topic: &str, partition: i32, offset: i64) -> Option<Bytes> {
    let (id, broker, log) = nodes.find(topic, partition)?;
    if let Some(log) = world.node(broker).and_then(|node| node.log(id, partition)) {
        let mut found = None;
        world.read_batches(broker, log, offset..offset.saturating_add(1), |batch| {
            found = Some(Bytes::copy_from_slice(batch.bytes()));
            ControlFlow::Break(())
        });
        return found;
    }
    let segment = log.segments.iter().rev().find(|segment| segment.base_offset <= offset)?;
    let bytes = stored_batches::read_segment(world, broker, topic, partition, segment.base_offset)?;
    let mut batches = batch::batches(&bytes).map_while(Result::ok);
    let found = batches.find(|batch| batch.last_offset() >= offset)?;
    Some(bytes.slice_ref(found.bytes()))
}

/// The segments of a partition with their files, and its idempotent producers.
fn partition_details(directory: &str, log: &LogView, files: &[(String, u64)]) -> PartitionDetails {
    let last = log.segments.len().saturating_sub(1);
    let segment = |(index, segment): (usize, &shore_log::SegmentInfo)| {
        let prefix = format!("{:020}", segment.base_offset);
        let segment_files = files.iter().filter(|(name, _)| name.starts_with(&prefix));
        SegmentDetails {
            base_offset: segment.base_offset,
            end_offset: segment.end_offset,
            bytes: segment.size,
            newest_millis: (segment.max_timestamp >= 0).then_some(segment.max_timestamp),
            active: index == last,
            files: segment_files.map(|(name, len)| format!("{name}, {}", text::size(*len)).into()).collect(),
        }
    };
    let producer = |producer: &shore_broker::view::ProducerView| ProducerState {
        id: producer.producer_id,
        epoch: producer.epoch,
        last_sequence: producer.last_sequence,
        last_offset: producer.last_offset,
        transaction_start: producer.transaction_start,
    };
    PartitionDetails {
        directory: directory.into(),
        segments: log.segments.iter().enumerate().map(segment).collect(),
        cleaning: cleaning(log),
        producers: log.producers.iter().map(producer).collect(),
    }
}

fn config(view: &TopicConfigView) -> Config {
    Config {
        name: view.name.into(),
        value: view.value.as_str().into(),
        is_override: view.is_override,
        choices: view.choices.iter().map(|&choice| choice.into()).collect(),
        documentation: view.documentation.into(),
    }
}
