//! Evaluates the alerts of an incident, and keeps the notes for its post-mortem.

use std::collections::BTreeMap;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_base::{Collect, Duration, Instant, Random};
use shore_history::recording::Recording;
use shore_history::timeline::Watcher;
use shore_sim::{
    Action, AdminAction, ClientAction, ClientSpec, ConsumerSpec, Event, EventKind, LinkAction, NodeAction,
    SecurityAction, StartError, TerminalAction, World,
};

use super::{Check, Incident};
use crate::NotPermitted;
use crate::challenge::{MeasureText, RunStep, StepKind, acl_title, client_differences, permit_consumer};
use crate::goal::{ClusterState, History, all_hold};
use crate::lesson::FIXED_WALL_TIME;

/// Watches the timeline of an incident, and rewinds with it.
#[derive(Clone)]
pub struct Monitor {
    incident: Rc<Incident>,
    history: History,
    /// The action that would add each client with its latest settings.
    clients: BTreeMap<String, String>,
    alerts: Vec<Check>,
    requirements: Vec<Check>,
    /// When each alert's condition last held.
    last_held: Vec<Instant>,
    next_sample: Instant,
    /// When the learner takes over. The time before cannot be changed.
    arrival: Instant,
    quiet_since: Option<Instant>,
    report: IncidentReport,
}

/// The state of an incident, as the page shows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IncidentReport {
    /// All alerts, including those that do not fire.
    pub alerts: Vec<Alert>,
    /// What a repair must not sacrifice.
    pub requirements: Vec<Requirement>,
    /// For how long no alert has fired, and all requirements have been met.
    pub quiet_seconds: u64,
    /// For each cause, the fact that rules it out, or `None` if its evidence holds. Empty until the learner arrives.
    pub refutations: Vec<Option<String>>,
    /// The timeline of the post-mortem.
    pub steps: Vec<RunStep>,
    /// The highest value of each measure of the impact.
    pub impacts: Vec<(MeasureText, i64)>,
    /// The report does not change after this is set.
    pub is_resolved: bool,
}

/// The state of an alert.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alert {
    pub label: String,
    pub status: String,
    pub firing_since_micros: Option<u64>,
}

/// The state of a requirement for the repair.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Requirement {
    pub label: String,
    pub status: String,
    pub is_met: bool,
}

/// An incident before its fault.
pub struct IncidentStart {
    /// The healthy cluster.
    pub world: World,
    /// The watcher for the timeline of `world`.
    pub monitor: Monitor,
    /// Leads from `world` through the fault to the learner's arrival.
    pub recording: Recording,
}

/// An incident is resolved when no alert has fired for this long.
pub const QUIET_TIME: Duration = Duration::from_secs(20);
/// The time between the fault and the learner's arrival.
pub(super) const RESPONSE_TIME: Duration = Duration::from_secs(60);
/// An alert keeps firing for this long after its condition last held, so that it does not flap.
const KEEP_FIRING_TIME: Duration = Duration::from_secs(10);
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
/// The options that say what a tool does.
const VERBS: [&str; 6] = ["--alter", "--create", "--delete", "--describe", "--list", "--reset-offsets"];

impl Incident {
    /// Runs the start script. `on_events` gets all events.
    pub fn begin(self: &Rc<Self>, mut on_events: impl FnMut(&World, &[Event])) -> Result<IncidentStart, StartError> {
        let seed = self.text.seed.into();
        let mut initial_state = self.text.header.empty_initial_state(seed, FIXED_WALL_TIME);
        initial_state.script.clone_from(&self.start);
        let mut history = History::default();
        let world = initial_state.start(|world, events| {
            for event in events {
                history.observe(event);
            }
            on_events(world, events);
        })?;

        let fault_at = world.now() + Duration::from_secs(10 + Random::stream(seed, "fault").below(10));
        let arrival = fault_at + RESPONSE_TIME;
        let actions = self.cause().fault.iter().map(|line| (fault_at + line.at, line.addressed.clone())).collect();
        let fault =
            RunStep { at_micros: fault_at.as_micros(), kind: StepKind::Fault, text: self.text.diagnosis.clone() };
        let report = IncidentReport {
            alerts: self.alerts.iter().map(|alert| Alert { label: alert.label.clone(), ..Alert::default() }).collect(),
            impacts: self.impacts.iter().map(|impact| (impact.text.clone(), 0)).collect(),
            steps: vec![fault],
            ..IncidentReport::default()
        };
        let monitor = Monitor {
            incident: self.clone(),
            history,
            clients: self
                .start_clients()
                .map(|client| (client.name().to_owned(), Action::Add(client).to_string()))
                .collect_map(),
            alerts: self.alerts.clone(),
            requirements: self.requirements.clone(),
            last_held: vec![Instant::ZERO; self.alerts.len()],
            next_sample: world.now(),
            arrival,
            quiet_since: None,
            report,
        };
        Ok(IncidentStart { world, monitor, recording: Recording::of_actions(initial_state, actions, arrival, arrival) })
    }

    pub(super) fn start_clients(&self) -> impl Iterator<Item = ClientSpec> {
        self.start.iter().filter_map(|line| match line.local_action()? {
            Action::Add(client) => Some(client.clone()),
            _ => None,
        })
    }
}

impl Monitor {
    /// The result of the latest check.
    pub fn report(&self) -> &IncidentReport {
        &self.report
    }

    /// Refuses to change the past, in which the learner could prevent the fault.
    pub fn permit_change_at(&self, now: Instant) -> Result<(), NotPermitted> {
        if now < self.arrival {
            return Err("this is before you were called; move the clock to the end to change something".into());
        }
        Ok(())
    }

    /// Refuses an action that would change the applications instead of repairing the incident.
    pub fn permit(&self, action: &Action) -> Result<(), NotPermitted> {
        match action {
            Action::Client(_, ClientAction::SetRate { .. } | ClientAction::SetPace { .. }) => {
                Err("an operator cannot change how many records an application sends or handles".into())
            }
            Action::Cluster(_) => Err("an incident has only one cluster, with a fixed number of brokers".into()),
            Action::Group(_) => Err("in an incident, change each client by itself".into()),
            Action::Add(new) | Action::Restart(new) => self.permit_client(new).map_err(NotPermitted),
            _ => Ok(()),
        }
    }

    fn permit_client(&self, new: &ClientSpec) -> Result<(), String> {
        let commits_often = |spec: &ConsumerSpec| {
            spec.commit.is_some()
                || spec.commit_every.or(spec.auto_commit).is_some_and(|interval| interval <= QUIET_TIME)
        };
        for old in self.incident.start_clients() {
            match (&old, new) {
                (ClientSpec::Producer(old), ClientSpec::Producer(new))
                    if old.name == new.name && old.rate != new.rate =>
                {
                    return Err(format!("{} must keep its records per second", old.name));
                }
                (ClientSpec::Consumer(old), ClientSpec::Consumer(new))
                    if old.group == new.group && old.isolation != new.isolation =>
                {
                    return Err(format!("{} relies on its isolation level; keep that setting", old.group));
                }
                (ClientSpec::Consumer(old), ClientSpec::Consumer(new))
                    if old.group == new.group && commits_often(old) && !commits_often(new) =>
                {
                    let seconds = QUIET_TIME.as_secs();
                    return Err(format!(
                        "{} must commit at least every {seconds} s, or a restart would repeat its work",
                        old.group
                    ));
                }
                (ClientSpec::Consumer(old), ClientSpec::Processor(new)) if old.group == new.group => {
                    return Err(format!("a processor cannot do the work of {}; use another group", old.group));
                }
                _ => {}
            }
        }
        match new {
            ClientSpec::Consumer(new) => permit_consumer(new, self.incident.start_clients()),
            _ => Ok(()),
        }
    }

    fn sample(&mut self, cluster: &ClusterState) {
        let now = cluster.world.now();
        self.update_alerts(cluster);
        let requirement = |check: &mut Check| Requirement {
            label: check.label.clone(),
            status: check.status.fill(cluster),
            is_met: all_hold(&mut check.when, cluster),
        };
        self.report.requirements = self.requirements.iter_mut().map(requirement).collect();
        for (impact, (_, highest)) in self.incident.impacts.iter().zip(&mut self.report.impacts) {
            *highest = impact.evaluate(cluster).unwrap_or_default().max(*highest);
        }
        if self.report.refutations.is_empty() && self.next_sample >= self.arrival {
            for cause in &self.incident.causes {
                let has_evidence = all_hold(&mut cause.evidence.clone(), cluster);
                self.report.refutations.push((!has_evidence).then(|| cause.refutation.fill(cluster)));
            }
        }

        let is_firing = self.report.alerts.iter().any(|alert| alert.firing_since_micros.is_some());
        // Otherwise a forbidden change could silence the alerts, and be undone at the last moment.
        let is_healthy = !is_firing && self.report.requirements.iter().all(|it| it.is_met);
        self.quiet_since = (now > self.arrival && is_healthy).then(|| self.quiet_since.unwrap_or(now));
        let quiet_time = self.quiet_since.map(|since| now.since(since)).unwrap_or_default().min(QUIET_TIME);
        self.report.quiet_seconds = quiet_time.as_secs();
        self.report.is_resolved = quiet_time == QUIET_TIME;
        if let Some(since) = self.quiet_since.filter(|_| self.report.is_resolved) {
            self.report.add_step(since, StepKind::Note, "The cluster is healthy again.".to_owned());
        }
    }

    fn update_alerts(&mut self, cluster: &ClusterState) {
        let now = cluster.world.now();
        for (index, check) in self.alerts.iter_mut().enumerate() {
            let alert = &mut self.report.alerts[index];
            alert.status = check.status.fill(cluster);
            if all_hold(&mut check.when, cluster) {
                alert.firing_since_micros.get_or_insert(now.as_micros());
                let is_first_time = std::mem::replace(&mut self.last_held[index], now) == Instant::ZERO;
                if is_first_time {
                    self.report.add_step(now, StepKind::BrokenGuarantee, format!("Alert: {}.", check.label));
                }
            } else if now.since(self.last_held[index]) >= KEEP_FIRING_TIME {
                alert.firing_since_micros = None;
            } else {
                let remaining = KEEP_FIRING_TIME - now.since(self.last_held[index]);
                alert.status = format!("Back to normal; clears in {} s", remaining.as_secs().max(1));
            }
        }
    }
}

impl Watcher for Monitor {
    fn observe(&mut self, _: &World, events: &[Event]) {
        for event in events {
            self.history.observe(event);
            let is_noted = event.at >= self.arrival && !self.report.is_resolved;
            if let EventKind::Acted(action) = &event.kind
                && let Some(action) = action.downcast_ref()
                && let Some(text) = describe_action(action, &mut self.clients).filter(|_| is_noted)
            {
                self.report.add_step(event.at, StepKind::Note, text);
            }
        }
    }

    fn check(&mut self, world: &World) {
        if world.now() < self.next_sample || self.report.is_resolved {
            return;
        }
        self.next_sample = world.now() + SAMPLE_INTERVAL;
        let history = std::mem::take(&mut self.history);
        self.sample(&ClusterState::new(world, &history));
        self.history = history;
    }
}

impl IncidentReport {
    fn add_step(&mut self, at: Instant, kind: StepKind, text: String) {
        let at_micros = at.as_micros();
        let index = self.steps.partition_point(|step| step.at_micros <= at_micros);
        self.steps.insert(index, RunStep { at_micros, kind, text });
    }
}

fn describe_security_action(action: &SecurityAction) -> Option<String> {
    let acls = || action.acls().unwrap_or_default().iter().map(acl_title).collect::<Vec<_>>().join("; ");
    Some(match action {
        SecurityAction::AddUser { name, .. } => format!("You set the password of `{name}`."),
        SecurityAction::RemoveUser { name } => format!("You delete the user `{name}`."),
        SecurityAction::AddAcl { .. } => format!("You add an ACL: {}.", acls()),
        SecurityAction::RemoveAcl { .. } => format!("You delete an ACL: {}.", acls()),
        SecurityAction::SetQuota { quota, limit: Some(limit), .. } => format!("You set a `{quota}` of {limit}."),
        SecurityAction::SetQuota { quota, limit: None, .. } => format!("You delete the quota `{quota}`."),
        SecurityAction::ConfigureNodes { .. } => return None,
    })
}

/// Also notes the new settings of a client in `clients`.
fn describe_action(action: &Action, clients: &mut BTreeMap<String, String>) -> Option<String> {
    match action {
        Action::Terminal(TerminalAction::Type { line, .. }) => {
            let mut words = line.split_whitespace();
            let command = words.next()?;
            let verb = words.find(|word| VERBS.contains(word)).map(|verb| format!(" {verb}")).unwrap_or_default();
            Some(format!("You run `{command}{verb}`."))
        }
        Action::Clock(_) | Action::Terminal(_) => None,
        Action::Add(client) | Action::Restart(client) => {
            let name = client.name();
            let new = Action::Add(client.clone()).to_string();
            let old = clients.insert(name.to_owned(), new.clone()).filter(|_| matches!(action, Action::Restart(_)));
            let Some(old) = old else {
                let id =
                    action.fields().remove("transactional-id").map(|id| format!(", with the transactional id `{id}`"));
                return Some(format!("You start `{name}`{}.", id.unwrap_or_default()));
            };
            let changes =
                client_differences(&old, &new).into_iter().map(|it| format!(", with {}{}", it.lead, it.value));
            Some(format!("You restart `{name}`{}.", changes.collect::<String>()))
        }
        Action::Client(name, ClientAction::Stop) => Some(format!("You stop `{name}`.")),
        Action::Client(name, ClientAction::Vanish) => Some(format!("You kill `{name}`.")),
        Action::Client(name, ClientAction::Pause) => Some(format!("You pause `{name}`.")),
        Action::Client(name, ClientAction::Resume) => Some(format!("You resume `{name}`.")),
        Action::Node(node, NodeAction::Start) => Some(format!("You start broker {node}.")),
        Action::Node(node, NodeAction::Kill) => Some(format!("You kill broker {node}.")),
        Action::Node(node, NodeAction::Stop) => Some(format!("You stop broker {node}.")),
        Action::Node(node, NodeAction::HealDisk) => Some(format!("You repair the disk of broker {node}.")),
        Action::Link(LinkAction::Heal { .. } | LinkAction::Reconnect { .. }) => Some("You repair a link.".to_owned()),
        Action::Link(LinkAction::SetLatency { latency, .. }) => {
            Some(format!("You bring the latency of some links to {} ms.", latency.as_millis()))
        }
        Action::Admin(AdminAction::AlterConfigs { topic, .. }) => Some(format!("You change the configs of `{topic}`.")),
        Action::Security(action) => describe_security_action(action),
        other => Some(format!("Your action: `{other}`.")),
    }
}
