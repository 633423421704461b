//! The program's side: a world without nodes, whose clients reach their cluster through reports.

use std::collections::BTreeSet;

use shore_app::{ActorEvent, ClientId, HttpRequest, HttpResponse};
use shore_base::{ConnId, Instant, SmallMap, WallTime};
use shore_client::{AnyClient, ConsumerEvent, Input, Output, ProducerEvent, SendId, SendProgress, TopicPartition};

use super::{
    Arrival, MAX_RECORDS, MAX_REPORTS, Offset, Partition, PartitionStatus, RecordNumber, Report, Reports, Status, Tick,
};
use crate::actor::{Actor, ActorId};
use crate::program::{ProgramApp, ProgramEvent};
use crate::world::{Engine, WorldOutput};

#[derive(Clone, Default)]
pub(crate) struct Uplink {
    pub brokers: Vec<(String, u16)>,
    reports: Reports,
    /// The last reported status of each open client.
    reported: SmallMap<ActorId, Status>,
    /// The clients whose status may differ from the reported one.
    changed: BTreeSet<ActorId>,
    /// The open connections. The cluster learns of a close one tick later, so arrivals for closed ones are filtered
    /// out.
    connections: BTreeSet<(ActorId, ConnId)>,
}

impl Engine {
    /// Makes this the world of a program whose cluster runs in another world. Only [`Self::follow`] advances its clock.
    pub fn open_uplink(&mut self) {
        self.is_paused = true;
        self.uplink = Some(Uplink::default());
    }

    pub fn has_uplink(&self) -> bool {
        self.uplink.is_some()
    }

    /// Delivers the arrivals of a tick, and advances to the cluster's time.
    pub fn follow(&mut self, tick: Tick) {
        let Some(uplink) = &mut self.uplink else { return };
        uplink.brokers = tick.brokers;
        // Arrivals come first. Otherwise a program that was busy would time out on requests that have their responses.
        for (client, arrival) in tick.arrivals {
            self.deliver_arrival(ActorId(client), arrival);
        }
        self.is_paused = false;
        self.advance(Instant::from_micros(tick.now_micros));
        self.is_paused = true;
        self.set_wall(WallTime::from_millis(tick.wall_millis));
    }

    fn deliver_arrival(&mut self, id: ActorId, arrival: Arrival) {
        let (conn, input) = match arrival {
            Arrival::Connected { conn } => (conn, Input::Connected { conn: ConnId(conn) }),
            Arrival::Response { conn, frame } => (conn, Input::Response { conn: ConnId(conn), frame }),
            Arrival::Closed { conn } => (conn, Input::Closed { conn: ConnId(conn) }),
            Arrival::Http { status, body } => {
                return self
                    .outputs
                    .push_back(WorldOutput::Http { number: id.0, response: HttpResponse { status, body } });
            }
        };
        let Some(uplink) = &mut self.uplink else { return };
        if !uplink.connections.contains(&(id, ConnId(conn))) {
            return;
        }
        if matches!(input, Input::Closed { .. }) {
            uplink.connections.remove(&(id, ConnId(conn)));
        }
        self.deliver_to_actor(id, ClientId::MAIN, input);
    }

    /// Reports an event of [`WorldOutput::Program`]. Does nothing in a world without an uplink.
    pub fn report_event(&mut self, client: ActorId, event: &ProgramEvent) {
        if let Some(uplink) = &mut self.uplink {
            uplink.report_event(client, event);
        }
    }

    /// Reports that a handler of the program has received a record.
    pub fn report_consumed(&mut self, group: &str, at: TopicPartition, offset: i64) {
        let is_assigned = |actor: &Actor| match client_of(actor) {
            Some(AnyClient::Consumer(consumer)) => {
                consumer.assignment().any(|assigned| *assigned == at)
                    && consumer.group_metadata().is_some_and(|member| member.group_id == group)
            }
            _ => false,
        };
        let Some((id, _)) = self.actors.iter().find(|(_, actor)| is_assigned(actor)) else { return };
        let Some(Uplink { reports, .. }) = &mut self.uplink else { return };
        match reports.last_mut() {
            Some((client, Report::Consumed { topic, partition, offsets }))
                if (*client, &*topic, *partition) == (id.0, &at.topic, at.partition) && offsets.len() < MAX_RECORDS =>
            {
                offsets.push(Offset(offset));
            }
            _ => reports.push((
                id.0,
                Report::Consumed { topic: at.topic, partition: at.partition, offsets: vec![Offset(offset)] },
            )),
        }
    }

    /// Takes the reports to send in reply to a tick.
    pub fn take_reports(&mut self) -> Reports {
        let Some(uplink) = &mut self.uplink else { return Vec::new() };
        while let Some(id) = uplink.changed.pop_first() {
            let Some(reported) = uplink.reported.get_mut(&id) else { continue };
            if let Some(status) = self.actors.get(id).map(status).filter(|status| status != reported) {
                reported.clone_from(&status);
                uplink.reports.push((id.0, Report::Changed { status }));
            }
        }
        uplink.reports.drain(..uplink.reports.len().min(MAX_REPORTS)).collect()
    }

    /// Whether the program has an open client, unsent reports, or a pending timer, such as for a consumer's restart.
    pub fn has_more_to_report(&self) -> bool {
        self.next_due().is_some()
            || self.uplink.as_ref().is_some_and(|uplink| !uplink.reported.is_empty() || !uplink.reports.is_empty())
    }
}

impl Uplink {
    pub fn mark_changed(&mut self, id: ActorId) {
        self.changed.insert(id);
    }

    pub fn report_opened(&mut self, id: ActorId, actor: &Actor) {
        let status = status(actor);
        self.reported.insert(id, status.clone());
        self.reports.push((id.0, Report::Opened { client_id: actor.name.clone(), status }));
    }

    pub fn report_http(&mut self, number: u32, HttpRequest { method, path, headers, body }: HttpRequest) {
        let headers = headers.iter().map(|(name, value)| format!("{name}:{value}\n")).collect();
        self.reports.push((number, Report::Http { method, path, headers, body }));
    }

    /// Progress must be reported before the request that it describes, so it cannot wait for the program's host.
    fn report_progress(&mut self, id: ActorId, progress: SendProgress) {
        let report = match progress {
            SendProgress::Queued { topic, records, .. } => Report::Queued { topic, numbers: numbers(&records) },
            SendProgress::Transmitted {
                partition: TopicPartition { topic, partition },
                records,
                correlation_id,
                acks,
            } => {
                let partition = Partition { topic, partition };
                let numbers = numbers(&records);
                Report::Transmitted { partition, numbers, correlation_id, acks: acks.code() }
            }
        };
        self.reports.push((id.0, report));
    }

    pub fn report_output(&mut self, id: ActorId, output: Output<ActorEvent>) {
        let report = match output {
            Output::Dial { conn, host, port, .. } => {
                self.connections.insert((id, conn));
                Report::Dial { conn: conn.0, host, port }
            }
            Output::Send { conn, frame } => Report::Send { conn: conn.0, frame: frame.body() },
            Output::Disconnect { conn } => {
                self.connections.remove(&(id, conn));
                Report::Disconnect { conn: conn.0 }
            }
            Output::Event(ActorEvent::Sending(progress)) => return self.report_progress(id, progress),
            Output::Event(_) => return,
        };
        self.reports.push((id.0, report));
    }

    fn report_event(&mut self, id: ActorId, event: &ProgramEvent) {
        let convert = |all: &[TopicPartition]| {
            all.iter().map(|at| Partition { topic: at.topic.clone(), partition: at.partition }).collect()
        };
        let report = match event {
            ProgramEvent::Producer(ProducerEvent::Delivered { topic, partition, base_offset, records, .. }) => {
                let topic = topic.clone();
                let numbers = numbers(records);
                Report::Acknowledged { topic, partition: *partition, base_offset: *base_offset, numbers }
            }
            ProgramEvent::Producer(ProducerEvent::Failed { topic, partition, error, records, .. }) => {
                let topic = topic.clone();
                let numbers = numbers(records);
                Report::Failed { topic, partition: *partition, error: error.to_string(), numbers }
            }
            ProgramEvent::Consumer(ConsumerEvent::Assigned { generation, partitions, .. }) => {
                Report::Assigned { generation: *generation, partitions: convert(partitions) }
            }
            ProgramEvent::Consumer(
                ConsumerEvent::Revoked { partitions, .. } | ConsumerEvent::Lost { partitions, .. },
            ) => Report::Revoked { partitions: convert(partitions) },
            ProgramEvent::Closed => {
                self.reported.remove(&id);
                self.connections.retain(|(client, _)| *client != id);
                Report::Closed
            }
            _ => return,
        };
        self.reports.push((id.0, report));
    }
}

fn numbers(records: &[SendId]) -> Vec<RecordNumber> {
    records.iter().map(|record| RecordNumber(record.0)).collect()
}

fn client_of(actor: &Actor) -> Option<&AnyClient> {
    Some(&actor.app::<ProgramApp>()?.client)
}

fn status(actor: &Actor) -> Status {
    match client_of(actor) {
        Some(AnyClient::Producer(producer)) => Status::Producer { unfinished: producer.unfinished() as u32 },
        Some(AnyClient::Consumer(consumer)) => {
            let assigned = |at: &TopicPartition| PartitionStatus {
                topic: at.topic.clone(),
                partition: at.partition,
                position: consumer.position(at).unwrap_or(-1),
                lag: consumer.lag(at).unwrap_or(-1),
                is_paused: consumer.is_paused(at),
            };
            Status::Consumer {
                group: consumer.group_metadata().map(|member| member.group_id).unwrap_or_default(),
                member_id: consumer.member_id().to_owned(),
                is_stable: consumer.state() == "stable",
                partitions: consumer.assignment().map(assigned).collect(),
            }
        }
        _ => Status::Admin,
    }
}
