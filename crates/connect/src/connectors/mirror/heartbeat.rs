//! `MirrorHeartbeatConnector` writes the current time to the topic `heartbeats` of its own cluster.

use shore_app::external::External;
use shore_app::{ClientId, Clients};
use shore_base::{Duration, Instant};
use shore_client::AnyEvent;

use super::clusters::{Clusters, Location};
use super::policy::{HEARTBEATS, Policy};
use super::records::encode_heartbeat;
use super::{Replication, internal_record, read_schedule, refuse_offset};
use crate::config::Reader;
use crate::connectors::{Source, SourceContext, SourceRecord, System};
use crate::data::Value;
use crate::error::Result;
use crate::task::TaskContext;

#[derive(Clone)]
struct Heartbeats {
    policy: Policy,
    interval: Option<Duration>,
    replication: Replication,
    clusters: Clusters<()>,
    /// `None` until the topic exists.
    beat_at: Option<Instant>,
}

pub(in crate::connectors) fn read(config: &mut Reader) -> Box<dyn Source> {
    Box::new(Heartbeats {
        policy: Policy::read(config),
        interval: read_schedule(config, "emit.heartbeats", true, 1),
        replication: Replication::read(config, "heartbeats.topic.replication.factor", 3),
        clusters: Clusters::new("mirror-heartbeats"),
        beat_at: None,
    })
}

impl Source for Heartbeats {
    fn run(&mut self, context: &mut TaskContext<'_>) -> Result<bool> {
        let now = context.clock.now;
        if let Some(interval) = self.interval
            && self.clusters.ensure_topic((Location::Target, HEARTBEATS), self.replication, context)
        {
            return Ok(*self.beat_at.get_or_insert(now + interval) <= now);
        }
        Ok(false)
    }

    fn poll(&mut self, context: &mut SourceContext<'_>) -> Result<(Vec<SourceRecord>, Option<Duration>)> {
        let now = context.clock.now;
        if self.beat_at.is_none_or(|at| now < at) {
            return Ok((Vec::new(), None));
        }
        self.beat_at = self.interval.map(|interval| now + interval);
        let beat = encode_heartbeat(&self.policy.source, &self.policy.target, context.clock.wall.as_millis());
        Ok((vec![internal_record(HEARTBEATS, beat)], None))
    }

    fn timers(&self) -> Vec<Option<Instant>> {
        vec![self.beat_at, self.clusters.retry_at()]
    }

    fn owns(&self, client: ClientId) -> bool {
        self.clusters.owns(client)
    }

    fn handle_event(&mut self, client: ClientId, event: AnyEvent, context: &mut TaskContext<'_>) {
        if let AnyEvent::Admin(event) = event {
            self.clusters.handle_event(client, event, context.clock.now);
        }
    }

    fn close(&mut self, clients: &mut Clients) {
        self.clusters.close(clients);
    }

    fn problem(&self) -> Option<&str> {
        self.clusters.problem.as_deref()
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
