//! Passes one input record through the nodes, depth first.

use std::rc::Rc;

use bytes::Bytes;
use shore_client::{ConsumedRecord, key_hash};
use shore_java_interpreter::{Function, Interpreter, Machine, Result, Value};

use super::failure::{Interruption, Outcome};
use super::inputs::Decoded;
use super::trace::excerpt;
use super::{Arrival, Effect, Failure, NodeState, Origin, Outgoing, Output, Record, Sample, Shared, Task};
use crate::Serdes;
use crate::classes::split_pair;
use crate::dsl::RecordHost;
use crate::topology::{Node, NodeId, Operation, Side, TopicId, TopicKind};

/// The cost of a step of a record, and of a record in the output.
pub(super) const NODE_COST: u64 = 100;
const RECORD_COST: u64 = 400;

pub(super) const NULL_KEY: &str = "its key is null";
pub(super) const NULL_VALUE: &str = "its value is null";

pub(super) struct Execution<'a> {
    pub shared: Shared<'a>,
    pub task: &'a mut Task,
    pub output: &'a mut Output,
    pub machine: Machine,
    pub input: &'a ConsumedRecord,
    pub origin: Origin,
    /// The headers that results get.
    pub headers: Vec<(String, Option<Bytes>)>,
}

impl<'a> Execution<'a> {
    pub fn start(&mut self, source: NodeId, decoded: Decoded) -> std::result::Result<(), Box<Failure>> {
        let outcome = match decoded {
            Decoded::Valid(record) if record.timestamp < 0 => self.drop_record(source, "its timestamp is negative"),
            Decoded::Valid(record) => self.forward(source, record),
            Decoded::Unreadable(exception) => self.handle_unreadable(source, exception),
            Decoded::NoTimestamp(exception) => Err(self.fail_without_timestamp(source, exception)),
        };
        outcome.map_err(|interruption| match interruption {
            Interruption::Thrown(exception) => self.failure(source, exception, ""),
            Interruption::Fatal(failure) => failure,
        })
    }

    /// Passes a record to all children of a node.
    pub fn forward(&mut self, id: NodeId, record: Record) -> Outcome {
        self.forward_to(id, &self.node(id).children, record)
    }

    fn forward_to(&mut self, id: NodeId, children: &[NodeId], record: Record) -> Outcome {
        self.machine.charge(NODE_COST)?;
        let sample = self.node(id).operator.map(|_| self.sample(&record));
        let state = self.state(id);
        state.forwarded += 1;
        state.last_output = sample;
        let Some((last, others)) = children.split_last() else { return Ok(()) };
        for child in others {
            self.receive(*child, record.clone())?;
        }
        self.receive(*last, record)
    }

    fn receive(&mut self, id: NodeId, record: Record) -> Outcome {
        let node = self.node(id);
        if node.operator.is_some() {
            let sample = self.sample(&record);
            let state = self.state(id);
            state.received += 1;
            state.last_input = Some(sample);
        }
        let timestamp = record.timestamp;
        match self.process(id, record) {
            // A sink has no handler of its own.
            Err(Interruption::Thrown(exception)) if node.output_topic().is_some() => {
                Err(exception.at(node.position).into())
            }
            Err(Interruption::Thrown(exception)) => self.handle_thrown(id, exception, timestamp),
            outcome => outcome,
        }
    }

    fn process(&mut self, id: NodeId, mut record: Record) -> Outcome {
        match &self.node(id).operation {
            Operation::DropNullKeys if record.key.is_null() => return Ok(()),
            Operation::Source { .. } | Operation::PassThrough | Operation::DropNullKeys => {}
            Operation::Sink { topic, serdes } => return Ok(self.write(id, *topic, serdes, &record)?),
            Operation::Filter { predicate, keeps } => {
                if self.apply(predicate, &record)?.boolean()? != *keeps {
                    return Ok(());
                }
            }
            Operation::Map(mapper) => record = record.with_pair(&self.apply(mapper, &record)?)?,
            Operation::SelectKey(mapper) => record.key = self.apply(mapper, &record)?,
            Operation::MapValues(mapper) => record.value = self.map_value(mapper, &record.key, &record.value)?,
            Operation::FlatMap(mapper) => {
                let pairs = self.apply(mapper, &record)?;
                return pairs.items()?.iter().try_for_each(|pair| self.forward(id, record.with_pair(pair)?));
            }
            Operation::FlatMapValues(mapper) => {
                let values = self.map_value(mapper, &record.key, &record.value)?;
                return values
                    .items()?
                    .iter()
                    .try_for_each(|value| self.forward(id, Record { value: value.clone(), ..record.clone() }));
            }
            Operation::Peek(action) => {
                self.apply(action, &record)?;
            }
            Operation::Print { label } => {
                let line = format!("[{label}]: {}, {}", record.key, record.value);
                self.machine.charge(line.len() as u64)?;
                self.machine.printed.push(line);
            }
            Operation::Split(predicates) => return self.split(id, predicates, record),
            Operation::Aggregate(aggregation, windows) => return self.aggregate(id, aggregation, *windows, record),
            Operation::Lookup { table, key_selector, joiner, kind } => {
                return self.join_with_table(id, *table, key_selector.as_deref(), joiner, *kind, record);
            }
            Operation::JoinBuffer => return self.buffer_for_join(id, record),
            Operation::StreamJoin(join) => return self.join_streams(id, join, record),
            Operation::TableSource if record.key.is_null() => return self.drop_record(id, NULL_KEY),
            Operation::TableSource | Operation::TableFilter { .. } | Operation::TableMapValues(_) => {
                return self.transform_row(id, record);
            }
            Operation::TableGroupBy(selector) => return self.regroup(id, selector, &record),
            Operation::TableAggregate(aggregation) => return self.aggregate_table(id, aggregation, record),
            Operation::TableJoin(join) => return self.join_tables(id, join, record),
            Operation::TableMerge => return self.update_table(id, record.timestamp, record),
            Operation::Suppress(suppression) => return self.suppress(id, suppression, &record),
        }
        self.forward(id, record)
    }

    fn split(&mut self, id: NodeId, predicates: &[Rc<Function>], record: Record) -> Outcome {
        for (index, child) in self.node(id).children.iter().enumerate() {
            let is_default = index == predicates.len();
            if is_default || self.apply(&predicates[index], &record)?.boolean()? {
                return self.forward_to(id, &[*child], record);
            }
        }
        Ok(())
    }

    fn write(&mut self, id: NodeId, topic: TopicId, serdes: &Serdes, record: &Record) -> Result<()> {
        let spec = &self.shared.topology.topics[topic];
        let wrong = |part, serde, actual| {
            let activity = format!("producing data to topic {}", spec.name);
            self.wrong_serde(&activity, part, serde, actual, self.serde_class(id))
        };
        let key = serdes.key.serialize(&record.key).map_err(|_| wrong("key", &serdes.key, &record.key))?;
        let value = match spec.kind {
            TopicKind::Repartition { has_changes: true, .. } => {
                serdes.value.serialize_change(&record.value, &record.old).map(Some)
            }
            _ => serdes.value.serialize(&record.value),
        };
        let value = value.map_err(|_| wrong("value", &serdes.value, &record.value))?;
        let window_bytes = if spec.kind == TopicKind::External { serdes.key.window_bytes() } else { 0 };
        let key_hash = key.as_ref().filter(|_| window_bytes > 0).map(|key| key_hash(&key[..key.len() - window_bytes]));
        let sent = shore_client::Record {
            partition: None,
            timestamp: record.timestamp,
            key,
            value,
            headers: self.headers.clone(),
        };
        self.send(Outgoing { topic, record: sent, key_hash, origins: record.origins })
    }

    /// The class with which the source states the serdes of a sink.
    fn serde_class(&self, sink: NodeId) -> &'static str {
        let topology = self.shared.topology;
        let sink = &topology.nodes[sink];
        let same_call = topology.nodes.iter().find(|node| node.position == sink.position && node.operator.is_some());
        match same_call.map(|node| &node.operation) {
            Some(Operation::Aggregate(..) | Operation::TableAggregate(_)) => "Grouped",
            Some(Operation::Lookup { .. }) => "Joined",
            Some(Operation::JoinBuffer) => "StreamJoined",
            Some(_) => "Materialized",
            None if sink.output_topic().is_some_and(|topic| topology.topics[topic].kind == TopicKind::External) => {
                "Produced"
            }
            None => "Repartitioned",
        }
    }

    pub fn send(&mut self, outgoing: Outgoing) -> Result<()> {
        let shore_client::Record { key, value, headers, .. } = &outgoing.record;
        let size = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len) as u64;
        let header_cost: u64 = headers.iter().map(|(name, value)| NODE_COST + name.len() as u64 + size(value)).sum();
        self.machine.charge(RECORD_COST + size(key) + size(value) + header_cost)?;
        self.output.records.push(outgoing);
        Ok(())
    }

    pub fn call<const N: usize>(&mut self, function: &Function, mut arguments: [Value; N]) -> Result<Value> {
        Interpreter { machine: &mut self.machine, host: &mut RecordHost }.call(function, &mut arguments)
    }

    pub fn apply(&mut self, function: &Function, record: &Record) -> Result<Value> {
        self.call(function, [record.key.clone(), record.value.clone()])
    }

    /// The mapper can take the key too.
    pub fn map_value(&mut self, mapper: &Function, key: &Value, value: &Value) -> Result<Value> {
        if mapper.accepts(1) {
            self.call(mapper, [value.clone()])
        } else {
            self.call(mapper, [key.clone(), value.clone()])
        }
    }

    pub fn node(&self, id: NodeId) -> &'a Node {
        &self.shared.topology.nodes[id]
    }

    pub fn state(&mut self, id: NodeId) -> &mut NodeState {
        Rc::make_mut(self.task.nodes.entry(id).or_default())
    }

    /// Returns the new stream time of a node.
    pub fn advance_stream_time(&mut self, id: NodeId, timestamp: i64) -> i64 {
        let state = self.state(id);
        state.stream_time = state.stream_time.max(timestamp);
        state.stream_time
    }

    pub fn drop_record(&mut self, id: NodeId, reason: &'static str) -> Outcome {
        let state = self.state(id);
        state.dropped += 1;
        if std::mem::replace(&mut state.drop_reason, reason) != reason {
            self.output.drop_reason = Some(reason);
        }
        Ok(self.machine.charge(NODE_COST)?)
    }

    pub fn trace_arrival(&mut self, id: NodeId, side: Side, record: &Record, effects: Vec<Effect>) {
        let sample = self.sample(record);
        let state = self.state(id);
        let origin = record.origins.cause;
        state.add_arrival(Arrival {
            sample,
            timestamp: record.timestamp,
            stream_time: state.stream_time,
            origin,
            side,
            effects,
        });
    }

    fn sample(&self, record: &Record) -> Sample {
        Sample { key: excerpt(&record.key), value: excerpt(&record.value), at: self.shared.now }
    }
}

impl Record {
    fn with_pair(&self, pair: &Value) -> Result<Self> {
        let (key, value) = split_pair(pair)?;
        Ok(Self { key, value, old: Value::NULL, ..*self })
    }
}
