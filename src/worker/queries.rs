//! Responds to the page's queries for data that is too large for the regular updates.

use bytes::Bytes;
use shore_broker::node_directory;
use shore_sim::World;
use shore_view::decode;
use shore_view::message::{Details, Query};
use shore_view::nodes::Nodes;
use shore_view::observer::Observer;
use shore_view::records::{self, RecoveredLogs};
use shore_view::screen::{config, partition_details};
use shore_view::share;
use shore_view::stored_batches;
use shore_wire::batch;

pub fn respond(query: &Query, world: &World, observer: &Observer, recovered: &mut RecoveredLogs) -> Details {
    let nodes = || observer.capture(world, true).0;
    match query {
        Query::Script => {
            let screen = observer.capture(world, true).1;
            let (brokers, script) = (screen.brokers().count() as i32, share::script(world, &screen));
            Details::Script { brokers, script: script.into() }
        }
        Query::Exchange { id } => observer.details(*id),
        Query::Batch { topic, partition, offset } => match batch_at(world, &nodes(), topic, *partition, *offset) {
            Some(bytes) => Details::Batch(decode::batch_details(&bytes)),
            None => unavailable("The log no longer has this batch."),
        },
        // Without the topic, there are no records either.
        Query::Records(query) => Details::Records(records::read(query, world, &nodes(), recovered).unwrap_or_default()),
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
            let Some(broker) = broker else { return unavailable("No broker is running.") };
            let configs = broker.topic_configs(topic.as_deref()).iter().map(config).collect();
            Details::Configs { topic: topic.clone(), configs }
        }
    }
}

fn unavailable(reason: &str) -> Details {
    Details::Unavailable { reason: reason.into() }
}

/// The batch with an offset, from memory or from the disk.
fn batch_at(world: &World, nodes: &Nodes, topic: &str, partition: i32, offset: i64) -> Option<Bytes> {
    let (id, broker, log) = nodes.find(topic, partition)?;
    if let Some(bytes) = world.node(broker).and_then(|node| node.batch_at(id, partition, offset)) {
        return Some(bytes);
    }
    let segment = log.segments.iter().rev().find(|segment| segment.base_offset <= offset)?;
    let bytes = stored_batches::read_segment(world, broker, topic, partition, segment.base_offset)?;
    let mut batches = batch::batches(&bytes).map_while(Result::ok);
    let found = batches.find(|batch| batch.last_offset() >= offset)?;
    Some(bytes.slice_ref(found.bytes()))
}
