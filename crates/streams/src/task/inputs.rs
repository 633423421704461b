//! The input queues of a task. The task always continues with the queue whose first record has the lowest timestamp.

use std::collections::VecDeque;

use shore_client::ConsumedRecord;
use shore_java_interpreter::{Exception, Interpreter, Machine, Result, Value};

use super::failure::streams_exception;
use super::{MAX_TIMESTAMP, Origin, Origins, Record};
use crate::Topology;
use crate::classes::CONSUMER_RECORD;
use crate::dsl::RecordHost;
use crate::topology::{NodeId, Operation, TopicId, TopicKind};

#[derive(Clone)]
pub(crate) struct Inputs {
    pub queues: Vec<Queue>,
    /// The timestamp and the index of each queue that has a record. It works like Java's `PriorityQueue`, which decides
    /// the order of equal timestamps.
    heap: Vec<(i64, usize)>,
}

#[derive(Clone)]
pub(crate) struct Queue {
    pub topic: TopicId,
    partition: i32,
    source: NodeId,
    /// `None` only if `rest` is empty.
    head: Option<Head>,
    rest: VecDeque<ConsumedRecord>,
    /// The highest timestamp that was taken.
    partition_time: i64,
}

#[derive(Clone)]
pub(super) struct Head {
    pub raw: ConsumedRecord,
    pub origin: Origin,
    pub source: NodeId,
    pub decoded: Decoded,
    /// Has run the timestamp extractor.
    pub machine: Machine,
}

#[derive(Clone)]
pub(super) enum Decoded {
    Valid(Record),
    Unreadable(Box<Exception>),
    NoTimestamp(Box<Exception>),
}

impl Inputs {
    pub fn new(inputs: &[(TopicId, NodeId)], partition: i32) -> Self {
        let queue = |&(topic, source)| Queue {
            topic,
            partition,
            source,
            head: None,
            rest: VecDeque::new(),
            partition_time: -1,
        };
        Self { queues: inputs.iter().map(queue).collect(), heap: Vec::new() }
    }

    pub fn is_empty(&self) -> bool {
        self.heap.is_empty()
    }

    pub fn clear(&mut self) {
        self.heap.clear();
        for queue in &mut self.queues {
            queue.head = None;
            queue.rest.clear();
        }
    }

    /// Ignores a topic that is not an input.
    pub fn add(&mut self, topology: &Topology, topic: TopicId, records: impl IntoIterator<Item = ConsumedRecord>) {
        let Some(index) = self.queues.iter().position(|queue| queue.topic == topic) else { return };
        self.queues[index].rest.extend(records);
        if self.queues[index].head.is_none() {
            self.advance(topology, index);
        }
    }

    pub(super) fn take_next(&mut self, topology: &Topology) -> Option<Head> {
        let (timestamp, index) = self.pop()?;
        let queue = &mut self.queues[index];
        queue.partition_time = queue.partition_time.max(timestamp);
        let head = queue.head.take();
        self.advance(topology, index);
        head
    }

    fn advance(&mut self, topology: &Topology, index: usize) {
        let queue = &mut self.queues[index];
        let Some(raw) = queue.rest.pop_front() else { return };
        let origin = Origin { topic: queue.topic, partition: queue.partition, offset: raw.offset };
        let mut machine = Machine::default();
        let decoded = queue.decode(topology, &raw, origin, &mut machine).unwrap_or_else(Decoded::Unreadable);
        let timestamp = if let Decoded::Valid(record) = &decoded { record.timestamp } else { -1 };
        queue.head = Some(Head { raw, origin, source: queue.source, decoded, machine });
        self.push(timestamp, index);
    }

    fn push(&mut self, timestamp: i64, index: usize) {
        let mut child = self.heap.len();
        self.heap.push((timestamp, index));
        while child > 0 && timestamp < self.heap[(child - 1) / 2].0 {
            self.heap.swap(child, (child - 1) / 2);
            child = (child - 1) / 2;
        }
    }

    fn pop(&mut self) -> Option<(i64, usize)> {
        let heap = &mut self.heap;
        let first = (!heap.is_empty()).then(|| heap.swap_remove(0))?;
        let mut parent = 0;
        while let Some(child) = (2 * parent + 1..heap.len()).take(2).min_by_key(|child| heap[*child].0)
            && heap[child].0 < heap[parent].0
        {
            heap.swap(parent, child);
            parent = child;
        }
        Some(first)
    }
}

impl Queue {
    pub fn len(&self) -> usize {
        self.rest.len() + usize::from(self.head.is_some())
    }

    pub fn next_offset(&self) -> Option<i64> {
        self.head.as_ref().map(|head| head.raw.offset)
    }

    fn decode(
        &self,
        topology: &Topology,
        raw: &ConsumedRecord,
        origin: Origin,
        machine: &mut Machine,
    ) -> Result<Decoded> {
        let Operation::Source { serdes, timestamp_extractor, .. } = &topology.nodes[self.source].operation else {
            unreachable!("an input belongs to a source")
        };
        let topic = &topology.topics[self.topic];
        let key = serdes.key.deserialize(raw.key.as_deref())?;
        let (value, old) = match topic.kind {
            TopicKind::Repartition { has_changes: true, .. } => {
                serdes.value.deserialize_change(raw.value.as_deref().unwrap_or_default())?
            }
            _ => (serdes.value.deserialize(raw.value.as_deref())?, Value::NULL),
        };
        machine.charge(key.weight() + value.weight())?;
        let timestamp = match timestamp_extractor {
            Some(extractor) => {
                let place = [Value::from(&*topic.name), Value::Int(self.partition), Value::Long(raw.offset)];
                let content = [Value::Long(raw.timestamp), key.clone(), value.clone()];
                let record = Value::record(&CONSUMER_RECORD, [place, content].concat())?;
                let mut interpreter = Interpreter { machine, host: &mut RecordHost };
                interpreter
                    .call(extractor, &mut [record, Value::Long(self.partition_time)])
                    .and_then(|time| time.long())
            }
            None if raw.timestamp < 0 => {
                Err(streams_exception("Input record has invalid (negative) timestamp. Use a timestamp extractor."))
            }
            None => Ok(raw.timestamp),
        };
        Ok(match timestamp {
            Ok(MAX_TIMESTAMP..) => {
                Decoded::NoTimestamp(streams_exception("The timestamp is too large. Use milliseconds since 1970."))
            }
            Ok(timestamp) => {
                Decoded::Valid(Record { key, value, old, timestamp, origins: Origins { cause: origin, joined: None } })
            }
            Err(exception) => Decoded::NoTimestamp(exception),
        })
    }
}
