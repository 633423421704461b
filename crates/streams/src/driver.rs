//! Runs a topology without a cluster, like Kafka's `TopologyTestDriver`: one task has all sub-topologies.

use bytes::Bytes;
use shore_base::Instant;
use shore_client::{ConsumedRecord, Record};
use shore_java_interpreter::Exception;

use crate::task::{Failure, Origin, Output, Shared, Stores, Task, global_stores};
use crate::topology::{Subtopology, TopicId};
use crate::{Config, Topology, compile};

pub struct TestDriver {
    pub topology: Topology,
    /// All records that the topology has written, by topic.
    pub outputs: Vec<Vec<Record>>,
    /// The limit for the work that one input causes. A topology can write to its own input.
    pub max_work: u64,
    config: Config,
    task: Task,
    globals: Stores,
    end_offsets: Vec<i64>,
}

impl TestDriver {
    pub fn new(source: &str, config: Config) -> Result<Self, Box<Exception>> {
        let topology = compile(source, &config)?;
        let mut all = Subtopology::default();
        for part in topology.subtopologies.iter().filter(|part| !part.is_global) {
            all.inputs.extend(&part.inputs);
            all.stores.extend(&part.stores);
        }
        Ok(Self {
            task: Task::new(&topology, &all, 0),
            globals: global_stores(&topology),
            outputs: vec![Vec::new(); topology.topics.len()],
            max_work: 200_000_000,
            end_offsets: vec![0; topology.topics.len()],
            topology,
            config,
        })
    }

    /// Processes a record, and all that it causes in other topics.
    pub fn pipe(&mut self, topic: TopicId, record: Record) -> Result<(), Box<Failure>> {
        self.deliver(topic, record);
        let mut output = Output::default();
        while output.spent < self.max_work {
            let shared =
                Shared { topology: &self.topology, config: &self.config, globals: &self.globals, now: Instant::ZERO };
            if self.task.process_next(shared, &mut output)?.is_none() {
                return Ok(());
            }
            for outgoing in output.records.drain(..) {
                self.deliver(outgoing.topic, outgoing.record.clone());
                self.outputs[outgoing.topic].push(outgoing.record);
            }
        }
        Err(Box::new(
            Exception::invalid("the record causes too much work; check whether the topology has a cycle").into(),
        ))
    }

    fn deliver(&mut self, topic: TopicId, record: Record) {
        let offset = self.end_offsets[topic];
        self.end_offsets[topic] += 1;
        let Record { timestamp, key, value, headers, .. } = record;
        let record = ConsumedRecord { offset, timestamp, key, value, headers, batch_header: Bytes::new() };
        for (_, store) in self.globals.iter_mut().filter(|(id, _)| self.topology.stores[**id].changelog == Some(topic))
        {
            store.restore(&record, Origin { topic, partition: 0, offset }).expect("a global store takes any key");
        }
        self.task.inputs.add(&self.topology, topic, [record]);
    }
}
