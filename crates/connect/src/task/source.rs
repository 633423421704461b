//! A source task. It commits the position of a record only when Kafka has acknowledged that record and all before it.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::task::Poll;

use shore_base::{Duration, Instant};
use shore_client::calls::NewTopic;
use shore_client::{ProducerEvent, SendId};

use super::{Common, TaskContext};
use crate::config::{MAX_INT, Reader};
use crate::connectors::{Source, SourceContext, SourceRecord, Stored};
use crate::data::Value;
use crate::error::Result;
use crate::worker::{Topic, offset_key};

const MAX_IN_FLIGHT: usize = 2_000;
/// A large table is read over many instants, so that the host stays responsive.
const MIN_POLL_DELAY: Duration = Duration::from_millis(20);

#[derive(Clone)]
pub(super) struct SourceTask {
    pub source: Box<dyn Source>,
    config: SourceConfig,
    polled: VecDeque<SourceRecord>,
    in_flight: VecDeque<Sent>,
    /// The acknowledged records among those in flight.
    stored: BTreeMap<SendId, Stored>,
    /// By their key in the offsets topic.
    committable: BTreeMap<String, Value>,
    poll_at: Option<Instant>,
    commit_at: Option<Instant>,
}

#[derive(Clone)]
struct Sent {
    /// `None` for a dropped or skipped record.
    id: Option<SendId>,
    position: Option<(Value, Value)>,
}

#[derive(Clone)]
pub(crate) struct SourceConfig {
    /// Without it, the brokers create topics with their defaults.
    new_topic: Option<NewTopic>,
}

impl SourceConfig {
    pub fn read(config: &mut Reader) -> Self {
        config.choice("exactly.once.support", &["requested"]);
        let new_topic = config.within("topic.creation.default", |config| {
            let mut configs = Some(config.all()).filter(|configs| !configs.is_empty())?;
            let mut take = |key, max| {
                configs.remove(key);
                config.require(key).number(key, -1, -1..=max)
            };
            let partitions = take("partitions", MAX_INT) as i32;
            let replication = take("replication.factor", i16::MAX.into()) as i16;
            Some(NewTopic { replication, configs: configs.into_iter().collect(), ..NewTopic::new("", partitions) })
        });
        Self { new_topic }
    }
}

impl SourceTask {
    pub fn new(source: Box<dyn Source>, config: SourceConfig) -> Self {
        Self {
            source,
            config,
            polled: VecDeque::new(),
            in_flight: VecDeque::new(),
            stored: BTreeMap::new(),
            committable: BTreeMap::new(),
            poll_at: Some(Instant::ZERO),
            commit_at: None,
        }
    }

    pub fn run(&mut self, task: &mut Common, context: &mut TaskContext<'_>) -> Result<()> {
        let now = context.clock.now;
        self.collect_acknowledged(task);
        let is_due = self.source.run(context)? || self.poll_at.is_some_and(|at| at <= now);
        let has_room = self.polled.is_empty() && self.in_flight.len() < MAX_IN_FLIGHT;
        if has_room && !task.is_paused && is_due {
            let state = &context.storage.state;
            let offset_of =
                &|partition: &Value| state.get(Topic::Offsets, &offset_key(&task.id.connector, partition)).clone();
            let TaskContext { clock, external, clients, .. } = context;
            let (records, delay) =
                self.source.poll(&mut SourceContext { clock: *clock, external, clients, offset_of })?;
            self.polled = records.into();
            self.poll_at = delay.map(|delay| now + delay.max(MIN_POLL_DELAY));
        }
        self.send(task, context)?;
        if self.commit_at.is_none_or(|at| at <= now) {
            self.commit(task, context);
        }
        Ok(())
    }

    pub fn commit(&mut self, task: &mut Common, context: &mut TaskContext<'_>) {
        self.collect_acknowledged(task);
        self.source.flush(context);
        self.commit_at = Some(context.clock.now + context.worker.flush_interval);
        while let Some((key, offset)) = self.committable.pop_first() {
            context.storage.write(Topic::Offsets, key, offset);
        }
    }

    /// The offsets that the task would commit if all its records were acknowledged.
    pub fn uncommitted_offsets(&self, task: &Common) -> BTreeMap<String, Value> {
        let mut offsets = self.committable.clone();
        for (partition, offset) in self.in_flight.iter().filter_map(|sent| sent.position.as_ref()) {
            offsets.insert(offset_key(&task.id.connector, partition), offset.clone());
        }
        offsets
    }

    pub fn timers(&self, task: &Common) -> Vec<Option<Instant>> {
        [vec![self.poll_at, self.commit_at, task.pipeline.retry_at()], self.source.timers()].concat()
    }

    pub fn handle_producer_event(&mut self, event: &ProducerEvent) {
        if let ProducerEvent::Delivered { topic, base_offset: base_offset @ 0.., records, .. } = event {
            let topic: Rc<str> = topic.as_str().into();
            let offsets = (*base_offset..).map(|offset| Stored { topic: topic.clone(), offset });
            self.stored.extend(records.iter().copied().zip(offsets));
        }
    }

    fn send(&mut self, task: &mut Common, context: &mut TaskContext<'_>) -> Result<()> {
        while let Some(SourceRecord { record, .. }) = self.polled.front()
            && let Poll::Ready(result) =
                record.as_ref().map_or(Poll::Ready(Ok(None)), |record| task.pipeline.encode(record, context))
        {
            let id = match result {
                Ok(Some((topic, record))) => {
                    let new_topic = self.config.new_topic.clone().map(|new| NewTopic { name: topic.clone(), ..new });
                    if new_topic
                        .is_some_and(|new| !task.writer.ensure_topic(new, "Could not create the topic ", context))
                    {
                        break;
                    }
                    let Some(id) = task.writer.send(&topic, record, context)? else { break };
                    context.storage.track_topic(&task.id, &topic, context.clock);
                    Some(id)
                }
                Ok(None) => None,
                Err(failure) => {
                    let topic = record.as_ref().map_or("", |record| &record.topic);
                    task.pipeline.tolerate(failure, &format!("a record of the topic {topic}"), context)?;
                    None
                }
            };
            let position = self.polled.pop_front().and_then(|polled| polled.position);
            self.in_flight.push_back(Sent { id, position });
        }
        Ok(())
    }

    fn collect_acknowledged(&mut self, task: &mut Common) {
        while let Some(sent) =
            self.in_flight.pop_front_if(|sent| sent.id.is_none_or(|id| task.writer.is_acknowledged(id)))
        {
            self.source.acknowledge(sent.id.and_then(|id| self.stored.remove(&id)));
            task.copied += u64::from(sent.id.is_some());
            if let Some((partition, offset)) = sent.position {
                self.committable.insert(offset_key(&task.id.connector, &partition), offset);
            }
        }
    }
}
