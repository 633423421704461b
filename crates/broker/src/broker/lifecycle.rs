//! The lifecycle of a broker: it registers, applies the metadata log, opens its partitions, and serves clients once it
//! is unfenced. Before it stops, it hands over its partitions and is fenced.

use shore_base::{Collect, Duration, Random};
use shore_wire::error::ErrorCode;
use shore_wire::messages::broker_registration_request::{Feature, Listener};
use shore_wire::messages::{
    BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerRegistrationRequest, BrokerRegistrationResponse,
};

use super::Broker;
use crate::channels::{Destination, Lane};
use crate::env::{BrokerOutput, Lifecycle, Timer};
use crate::features::FEATURES;
use crate::log_ends::{self, LogEnd, LogEnds};
use crate::outgoing::Purpose;
use crate::protocol::{text, to_wire};
use crate::replica::Partition;

const REGISTRATION_VERSION: i16 = 4;
const HEARTBEAT_VERSION: i16 = 1;
const REGISTRATION_BACKOFF: Duration = Duration::from_millis(100);
/// The heartbeat interval during a controlled shutdown.
const SHUTDOWN_INTERVAL: Duration = Duration::from_millis(50);

impl Broker {
    pub fn register(&mut self) {
        self.env.registration.lifecycle = Lifecycle::Registering;
        let mut request = BrokerRegistrationRequest::default();
        request.broker_id = self.env.id();
        request.cluster_id = text(&self.env.node.cluster_id.to_string());
        request.incarnation_id = to_wire(self.env.registration.incarnation_id);
        for listener in self.env.node.listeners() {
            let mut advertised = Listener::default();
            advertised.name = text(&listener.name);
            advertised.host = text(&listener.advertised_host);
            advertised.port = listener.advertised_port;
            advertised.security_protocol = listener.protocol.code().into();
            request.listeners.push(advertised);
        }
        request.features = FEATURES
            .iter()
            .map(|feature| {
                let mut range = Feature::default();
                range.name = text(feature.name);
                range.min_supported_version = feature.min;
                range.max_supported_version = feature.max;
                range
            })
            .collect();
        request.rack = self.env.settings.static_value("broker.rack").map(text);
        request.log_dirs = vec![to_wire(self.env.registration.directory_id)];
        request.previous_broker_epoch = self.env.registration.clean_epoch;
        let to = (Destination::Controller, Lane::Lifecycle);
        self.env.send(to, REGISTRATION_VERSION, &request, Purpose::Registration);
    }

    pub(super) fn handle_registration(&mut self, response: Option<BrokerRegistrationResponse>) {
        let Some(response) = response else {
            return self.env.set_timer(self.env.now + REGISTRATION_BACKOFF, Timer::Register);
        };
        let id = self.env.id();
        let problem = match ErrorCode::from_code(response.error_code) {
            Some(ErrorCode::None) => {
                self.env.registration.duplicate_since = None;
                self.env.registration.lifecycle = Lifecycle::CatchingUp { epoch: response.broker_epoch };
                return self.continue_catching_up();
            }
            Some(ErrorCode::InconsistentClusterId) => {
                "the controller belongs to another cluster; start the broker with an empty directory".to_owned()
            }
            Some(ErrorCode::UnsupportedVersion) => {
                "the cluster has features of a newer release than Apache Kafka 4.3.1; lower their levels".to_owned()
            }
            Some(ErrorCode::InvalidRegistration) => format!(
                "another broker has the same directory.id {}; start the broker with an empty directory",
                self.env.registration.directory_id
            ),
            Some(ErrorCode::DuplicateBrokerRegistration) if self.has_waited_for_other_process() => {
                format!("another running broker has the id {id}; stop it, or choose another id")
            }
            _ => return self.env.set_timer(self.env.now + REGISTRATION_BACKOFF, Timer::Register),
        };
        self.env.output(BrokerOutput::Fail(format!("the controller refuses to register broker {id}: {problem}")));
    }

    /// Whether the registration has been refused as a duplicate for so long that the other process must be alive. Until
    /// then, that process may be this broker's killed predecessor, whose session will expire.
    fn has_waited_for_other_process(&mut self) -> bool {
        let timeout = self.env.settings.millis("initial.broker.registration.timeout.ms");
        let timeout = timeout.max(self.env.settings.interval("broker.session.timeout.ms").saturating_mul(2));
        self.env.now >= *self.env.registration.duplicate_since.get_or_insert(self.env.now) + timeout
    }

    /// Opens the partitions once the image contains the registration, and reports the progress to the controller.
    pub(super) fn continue_catching_up(&mut self) {
        let Lifecycle::CatchingUp { epoch } = self.env.registration.lifecycle else { return };
        if self.env.metadata.end_offset() > epoch && !std::mem::replace(&mut self.env.registration.has_caught_up, true)
        {
            self.apply_image();
        }
        // The registration may have interrupted a repair.
        self.manager.repair_replicas(&mut self.env);
        self.heartbeat();
    }

    pub(super) fn heartbeat(&mut self) {
        let Some(epoch) = self.env.registration.lifecycle.epoch() else { return };
        let mut request = BrokerHeartbeatRequest::default();
        request.broker_id = self.env.id();
        request.broker_epoch = epoch;
        request.current_metadata_offset = self.env.metadata.end_offset() - 1;
        let is_catching_up = matches!(self.env.registration.lifecycle, Lifecycle::CatchingUp { .. });
        let is_behind = is_catching_up
            && (self.manager.recovering_logs() > 0
                || self.env.metadata.end_offset() <= epoch
                || self.manager.repairs.has_any_unreported_damage(&self.env, &self.manager.replicas));
        // The only live broker stays unfenced while its store fails, so that clients can still read.
        let can_be_replaced = self.env.metadata.live_brokers().any(|(id, _)| id != self.env.id());
        request.want_fence = is_behind || (self.is_store_failing && can_be_replaced);
        request.want_shut_down = matches!(self.env.registration.lifecycle, Lifecycle::ShuttingDown { .. });
        request.unknown_tagged_fields = log_ends::encode(&self.leaderless_log_ends());
        self.env.timers.retain(|(_, timer)| *timer != Timer::Heartbeat);
        self.env.set_timer(self.env.now + self.env.settings.interval("broker.heartbeat.interval.ms"), Timer::Heartbeat);
        let to = (Destination::Controller, Lane::Lifecycle);
        self.env.send(to, HEARTBEAT_VERSION, &request, Purpose::Heartbeat);
    }

    fn leaderless_log_ends(&self) -> LogEnds {
        let leaderless =
            self.manager.replicas.iter().filter(|partition| partition.is_replicated && partition.leader_id < 0);
        let log_end = |partition: &Partition| {
            let offset = partition.log.trusted_end();
            let uncommitted = partition.log.high_watermark()..offset;
            let epochs = partition.log.epochs().iter().copied();
            let end = LogEnd {
                leader_epoch: partition.leader_epoch,
                last_epoch: partition.log.epoch_at(offset - 1).unwrap_or(-1),
                offset,
                is_incomplete: partition.is_incomplete(),
                has_lost_end: partition.log.has_lost_end(),
                is_damaged: partition.log.damaged_from().is_some(),
                uncommitted_epochs: epochs.filter(|(_, start)| uncommitted.contains(start)).collect(),
            };
            (partition.id, end)
        };
        leaderless.map(log_end).collect_map()
    }

    /// Records whether the store fails. While it does, heartbeats ask for fencing if another broker is live.
    pub fn set_store_failing(&mut self, is_failing: bool) {
        if std::mem::replace(&mut self.is_store_failing, is_failing) != is_failing && self.env.is_running() {
            self.heartbeat();
        }
    }

    pub(super) fn handle_heartbeat_response(&mut self, response: Option<BrokerHeartbeatResponse>) {
        let Some(response) = response else { return };
        match (self.env.registration.lifecycle, ErrorCode::from_code(response.error_code)) {
            (Lifecycle::ShuttingDown { epoch, has_response }, Some(ErrorCode::None)) if !response.should_shut_down => {
                self.env.registration.lifecycle = Lifecycle::ShuttingDown { epoch, has_response: true };
                if has_response {
                    self.env.set_timer(self.env.now + SHUTDOWN_INTERVAL, Timer::Heartbeat);
                } else {
                    self.heartbeat();
                }
            }
            (Lifecycle::ShuttingDown { epoch, .. }, error) => {
                let is_clean = error == Some(ErrorCode::None);
                self.env.output(BrokerOutput::ShutDown { clean_epoch: is_clean.then_some(epoch) });
            }
            (_, Some(ErrorCode::StaleBrokerEpoch)) => self.register(),
            (Lifecycle::CatchingUp { epoch }, Some(ErrorCode::None)) if !response.is_fenced => {
                self.env.registration.lifecycle = Lifecycle::Running { epoch };
                self.manager.directories.check_strays(&mut self.env, &mut self.manager.replicas);
                let delay =
                    self.env.settings.static_value("log.initial.task.delay.ms").and_then(|text| text.parse().ok());
                self.env.set_timer(self.env.now + Duration::from_millis(delay.unwrap_or(30_000)), Timer::Maintenance);
                self.shift_heartbeats();
                self.env.output(BrokerOutput::Ready);
            }
            _ => {}
        }
    }

    /// Simulated brokers all start in the same moment, and real ones do not. Without a shift, a failure at a round time
    /// would always come just before a heartbeat, and so be noticed unusually early.
    fn shift_heartbeats(&mut self) {
        let interval = self.env.settings.interval("broker.heartbeat.interval.ms");
        let mut random = Random::stream(self.env.node.seed, "phase of heartbeats");
        let delay = Duration::from_micros(1 + random.below(interval.as_micros() as u64));
        self.env.timers.retain(|(_, timer)| *timer != Timer::Heartbeat);
        self.env.set_timer(self.env.now + delay, Timer::Heartbeat);
    }

    /// Asks the controller to hand over the partitions and to fence this broker. [`BrokerOutput::ShutDown`] follows.
    pub fn shut_down(&mut self) {
        match self.env.registration.lifecycle.epoch() {
            Some(epoch) if self.env.settings.flag("controlled.shutdown.enable") => {
                self.env.registration.lifecycle = Lifecycle::ShuttingDown { epoch, has_response: false };
                self.heartbeat();
            }
            clean_epoch => self.env.output(BrokerOutput::ShutDown { clean_epoch }),
        }
    }

    /// Whether some logs may still be as a crash has left them.
    pub fn has_unrecovered_logs(&self) -> bool {
        self.env.registration.clean_epoch < 0
            && !(self.env.registration.has_caught_up && self.manager.recovering_logs() == 0)
    }

    /// Describes the startup step that the broker is waiting for. Assumes that it can reach the active controller.
    pub fn describe_start(&self) -> String {
        match self.env.registration.lifecycle {
            Lifecycle::Registering if self.env.registration.duplicate_since.is_some() => {
                format!("the end of the session of another process with the broker id {}", self.env.id())
            }
            Lifecycle::Starting | Lifecycle::Registering => {
                "the controller to store its registration; a majority of the controllers must run".to_owned()
            }
            Lifecycle::CatchingUp { epoch } if !self.env.registration.has_caught_up => {
                format!(
                    "the metadata log up to offset {epoch}, and has it up to offset {}",
                    self.env.metadata.end_offset() - 1
                )
            }
            _ if self.is_store_failing => "its store to work again".to_owned(),
            _ if self.manager.recovering_logs() > 0 => {
                format!("the recovery of {} partitions", self.manager.recovering_logs())
            }
            _ => "the controller to unfence it".to_owned(),
        }
    }
}
