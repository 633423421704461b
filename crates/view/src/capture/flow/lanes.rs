//! The newest records of a topic, decoded with the serdes of the application that uses it.

use std::rc::Rc;

use shore_streams::Topology;
use shore_streams::topology::{TopicId, TopicKind};

use super::{Capture, values};
use crate::capture::{records, sent};
use crate::message::{Direction, LaneRecord, NodeContent, Record, RecordFilter, RecordQuery, SeekTarget, TopicNode};

const MAX_LANES: usize = 4;
const MAX_RECORDS: usize = 8;

impl Capture<'_> {
    pub(super) fn topic(&mut self, name: &str) -> NodeContent {
        let topologies = self.applications.iter().map(|application| application.topology());
        let users = topologies.filter_map(|topology| Some((topology, topology.find_topic(name)?)));
        let is_written =
            |(topology, id): &(&Topology, TopicId)| topology.nodes.iter().any(|node| node.output_topic() == Some(*id));
        let user = users.max_by_key(is_written);
        let special_kind = user.and_then(|(topology, id)| match topology.topics[id].kind {
            TopicKind::Repartition { .. } => Some("Repartition topic"),
            TopicKind::Changelog(_) => Some("Changelog"),
            TopicKind::External => (topology.dead_letter_topic == Some(id)).then_some("Dead letters"),
        });
        let has_dead_letters = self.connectors.iter().any(|it| it.dead_letter_topic.as_deref() == Some(name));
        let special_kind = special_kind.or(has_dead_letters.then_some("Dead letters"));
        let partitions = self.screen.topic(name).map_or(0, |topic| topic.partitions.len());
        let lanes = if partitions > MAX_LANES { vec![None] } else { (0..partitions as i32).map(Some).collect() };
        NodeContent::Topic(Rc::new(TopicNode {
            name: name.into(),
            kind: special_kind.unwrap_or("Topic").into(),
            partitions,
            records: self.screen.topic(name).map_or(0, |topic| topic.partitions.iter().map(|it| it.records).sum()),
            lanes: lanes.into_iter().map(|partition| self.lane(name, partition, user)).collect(),
            is_input: special_kind.is_none() && !user.iter().any(is_written) && !self.has_source(name),
        }))
    }

    fn lane(&mut self, topic: &str, partition: Option<i32>, user: Option<(&Topology, TopicId)>) -> Vec<LaneRecord> {
        // A lane with a traced record stops moving, so that the record stays in view.
        let selected = self.query.traced.as_ref().filter(|it| *it.topic == *topic && Some(it.partition) == partition);
        let traced =
            self.traced.keys().rfind(|(name, index, _)| *name == topic && partition.is_none_or(|own| own == *index));
        let end = selected.map(|record| record.lane_end).or(traced.map(|(.., offset)| *offset));
        let query = RecordQuery {
            topic: topic.into(),
            partition: partition.or(traced.map(|(_, index, _)| *index)),
            from: end.map_or(SeekTarget::End, |offset| SeekTarget::Offset(offset + 1)),
            direction: Direction::Older,
            // Every second one can be a transaction marker.
            limit: 2 * MAX_RECORDS,
            filter: RecordFilter::default(),
        };
        let mut found = records::read(&query, self.world, self.nodes, self.recovered).unwrap_or_default().records;
        found.retain(|record| !record.is_marker());
        let found = &found[found.len().saturating_sub(MAX_RECORDS)..];
        let describe = |record: &Rc<Record>| {
            let has_schema = record.key.iter().chain(&record.value).any(|content| content.has_schema);
            let user = user.filter(|_| !has_schema);
            let decoded = user.and_then(|(topology, id)| values::decode(record, id, topology, self.ledger));
            LaneRecord {
                partition: record.partition,
                offset: record.offset,
                text: decoded.unwrap_or_else(|| {
                    sent::record_text(topic, record.key.as_ref(), record.value.as_ref(), self.ledger)
                }),
                state: record.state,
                is_traced: self.traced.contains_key(&(topic, record.partition, record.offset)),
            }
        };
        let mut lane: Vec<LaneRecord> = found.iter().map(describe).collect();
        let feeds_sink = user.is_some() && self.connectors.iter().any(|connector| connector.topics.contains(topic));
        if feeds_sink || self.has_source(topic) {
            for record in &mut lane {
                self.summarize(topic, record);
            }
        }
        lane
    }

    fn has_source(&self, topic: &str) -> bool {
        self.connectors.iter().any(|connector| connector.is_source && connector.topics.contains(topic))
    }

    /// The JSON of a connector begins with its schema or with field names, which would take all the room.
    fn summarize(&mut self, topic: &str, record: &mut LaneRecord) {
        let Some(whole) =
            records::record_at(topic, record.partition, record.offset, self.world, self.nodes, self.recovered)
        else {
            return;
        };
        for (content, text) in [(whole.key, &mut record.text.key), (whole.value, &mut record.text.value)] {
            if let Some(summary) = content.and_then(|content| shore_connect::summarize(&content.readable().bytes)) {
                *text = values::value_text(&summary.into());
            }
        }
    }
}
