//! Finds common mistakes of clients.
//!
//! A *check* looks for one mistake, once a second. It reports a *symptom* for each client, group or topic that shows
//! the mistake now. A *finding* is a symptom over time: it stays when the mistake is gone, and is *resolved* then.
//!
//! A client with default settings that behaves well must get no finding. So each threshold is beyond what the defaults
//! of any library can cause, even if that misses some mistakes. For the same reason, the checks of timeouts and
//! progress do not count the time during a fault of the cluster.

mod changes;
mod checks;
mod consumers;
mod producers;
mod progress;
mod topics;

use std::rc::Rc;

use serde::Serialize;
use shore_base::{Duration, Instant, SmallSort};
use shore_broker::group::GroupView;
use shore_ledger::live::{LiveClient, LiveLedger, is_recent};
use shore_sim::World;
use shore_view::capture::ledger;
use shore_view::capture::live::shown;
use shore_view::message::{Evidence, Finding, RecordAddress};
use shore_wire::api::ApiKey;

use self::checks::Check;
use self::progress::Progress;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A single incident, such as a missed timeout, is a symptom for this long.
const INCIDENT_TIME: Duration = Duration::from_secs(120);

/// The page shows a resolved finding for this long.
const RESOLVED_TIME: Duration = Duration::from_secs(300);

const MAX_FINDINGS: usize = 200;

/// A finding, as `GET /advice` and `shore.advice()` return it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Advice {
    /// The name of the mistake, such as `commit-per-record`.
    pub check: &'static str,
    /// `warning` if it causes duplicates, loss or downtime, and otherwise `info`.
    pub severity: &'static str,
    pub client: Option<Rc<str>>,
    pub group: Option<Rc<str>>,
    pub title: Rc<str>,
    pub explanation: Rc<str>,
    pub evidence: Rc<str>,
    /// The code to use, in the spelling of the client's library. Empty if no setting helps.
    pub setting: Rc<str>,
    /// For the Java client: the same in Spring Boot's properties.
    pub spring: Rc<str>,
    pub note: Rc<str>,
    /// The path of a lesson, relative to the simulator.
    pub lesson: String,
    /// The record at which a group is stuck.
    pub record: Option<RecordAddress>,
    pub resolved: bool,
}

#[derive(Default)]
pub struct Advisor {
    /// Oldest first.
    entries: Vec<Entry>,
    last_id: u32,
    next_check: Instant,
    progress: Progress,
}

struct Entry {
    check: Check,
    subject: String,
    finding: Finding,
    last_seen: Instant,
    is_dismissed: bool,
}

/// What the checks look at.
struct Scene<'a> {
    world: &'a World,
    live: &'a LiveLedger,
    /// As their coordinators know them. Empty unless a group has members.
    groups: Vec<GroupView>,
    now: Instant,
}

struct Symptom<'a> {
    check: Check,
    /// Tells it from the other symptoms of its check.
    subject: String,
    /// The client whose code has to change.
    client: &'a LiveClient,
    group: Option<&'a str>,
    title: String,
    explanation: String,
    evidence: String,
    requests: Evidence,
    record: Option<RecordAddress>,
}

impl Advisor {
    pub fn check_if_due(&mut self, world: &World) {
        if world.now() >= self.next_check {
            self.check(world);
        }
    }

    pub fn check(&mut self, world: &World) {
        let now = world.now();
        self.next_check = now + CHECK_INTERVAL;
        for entry in &mut self.entries {
            entry.finding.is_resolved = !is_still_stuck(world, &entry.finding);
            if !entry.finding.is_resolved {
                entry.last_seen = now;
            }
        }
        let Some(live) = ledger(world).live().filter(|live| live.has_had_clients) else { return };
        let has_members = live.groups().any(|(_, group)| !group.members.is_empty());
        let groups = world.running_nodes().filter(|_| has_members).flat_map(|node| node.groups()).collect();
        let scene = Scene { world, live, groups, now };
        let mut symptoms = Vec::new();
        producers::find_symptoms(&scene, &mut symptoms);
        consumers::find_symptoms(&scene, &mut symptoms);
        topics::find_symptoms(&scene, &mut symptoms);
        self.progress.find_symptoms(&scene, &mut symptoms);
        for symptom in symptoms.into_iter().filter(|symptom| symptom.client.is_of_user) {
            self.add(now, symptom);
        }
    }

    fn add(&mut self, now: Instant, symptom: Symptom<'_>) {
        let is_same = |entry: &&mut Entry| entry.check == symptom.check && entry.subject == symptom.subject;
        if let Some(entry) = self.entries.iter_mut().find(is_same) {
            entry.finding = symptom.finding(entry.finding.id);
            entry.last_seen = now;
            return;
        }
        if self.entries.len() >= MAX_FINDINGS {
            let Some(oldest) = self.entries.iter().position(|entry| !is_recent(entry.last_seen, INCIDENT_TIME, now))
            else {
                return;
            };
            self.entries.remove(oldest);
        }
        self.last_id += 1;
        let finding = symptom.finding(self.last_id);
        let Symptom { check, subject, .. } = symptom;
        self.entries.push(Entry { check, subject, finding, last_seen: now, is_dismissed: false });
    }

    pub fn dismiss(&mut self, id: u32) {
        for entry in self.entries.iter_mut().filter(|entry| entry.finding.id == id) {
            entry.is_dismissed = true;
        }
    }

    /// What the page lists.
    pub fn findings(&self, now: Instant) -> Vec<Finding> {
        let listed = self.recent_entries(now).filter(|entry| !entry.is_dismissed);
        let mut findings: Vec<Finding> = listed.map(|entry| entry.finding.clone()).collect();
        findings.small_sort_by_key(|finding| (finding.is_resolved, !finding.is_warning));
        findings
    }

    /// The labels of the checks without a recent finding.
    pub fn passed_checks(&self, now: Instant) -> Vec<Rc<str>> {
        let passed = Check::ALL.into_iter().filter(|check| self.recent_entries(now).all(|entry| entry.check != *check));
        passed.map(|check| check.info().passed.into()).collect()
    }

    fn recent_entries(&self, now: Instant) -> impl Iterator<Item = &Entry> {
        self.entries.iter().filter(move |entry| is_recent(entry.last_seen, RESOLVED_TIME, now))
    }

    /// Includes the dismissed findings, so that a click on the page cannot make a test pass.
    pub fn advice(&self) -> Vec<Advice> {
        let advice = |entry: &Entry| {
            let finding = entry.finding.clone();
            Advice {
                check: entry.check.info().name,
                severity: if finding.is_warning { "warning" } else { "info" },
                client: finding.client,
                group: finding.group,
                title: finding.title,
                explanation: finding.explanation,
                evidence: finding.evidence,
                setting: finding.setting,
                spring: finding.spring_setting,
                note: finding.note,
                record: finding.record,
                lesson: format!("learn/{}/", finding.lesson.0),
                resolved: finding.is_resolved,
            }
        };
        self.entries.iter().map(advice).collect()
    }
}

impl<'a> Symptom<'a> {
    /// A symptom of one client, without texts. Its evidence is the client's requests of some APIs.
    fn of_client(check: Check, client: &'a LiveClient, apis: &[ApiKey]) -> Self {
        let api_keys = apis.iter().map(|api| api.key()).collect();
        Self {
            check,
            subject: client.name.to_string(),
            client,
            group: None,
            title: String::new(),
            explanation: String::new(),
            evidence: String::new(),
            requests: Evidence { client: client.id.clone(), api_keys, group: None },
            record: None,
        }
    }

    fn finding(&self, id: u32) -> Finding {
        let info = self.check.info();
        let (setting, note) = changes::for_client(self.check, self.client);
        Finding {
            id,
            is_warning: info.is_warning,
            is_resolved: false,
            client: Some(shown(&self.client.name)),
            group: self.group.map(shown),
            title: self.title.as_str().into(),
            explanation: self.explanation.as_str().into(),
            evidence: self.evidence.as_str().into(),
            requests: self.requests.clone(),
            setting: setting.into(),
            spring_setting: changes::for_spring(self.check, self.client).into(),
            note: note.into(),
            record: self.record.clone(),
            group_state: self.check.group_state().map(Into::into),
            lesson: (info.lesson.0.into(), info.lesson.1.into()),
        }
    }
}

/// Stopping a stuck service solves nothing. Its finding holds until the group has gone past the record.
fn is_still_stuck(world: &World, finding: &Finding) -> bool {
    let Some((record, id)) = finding.record.as_ref().zip(finding.group.as_ref()) else { return false };
    let group = ledger(world).live().and_then(|live| live.group(id));
    let log = ledger(world).partition(&record.topic, record.partition);
    let has_record = log.is_some_and(|log| (log.start_offset..log.high_watermark).contains(&record.offset));
    let committed = group.map(|group| group.committed(&record.topic, record.partition));
    let is_uncommitted = committed.is_some_and(|committed| committed <= Some(record.offset));
    !finding.is_resolved && has_record && is_uncommitted
}

/// Such as `14 s`.
fn seconds(duration: Duration) -> String {
    match duration.as_millis() {
        millis @ ..1_000 => format!("{millis} ms"),
        millis => format!("{} s", (millis + 500) / 1_000),
    }
}
