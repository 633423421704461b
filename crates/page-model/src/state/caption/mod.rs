//! The caption: one line above the stage that says what is happening now, and why.
//!
//! It is a function of the screen and the events, so it follows a rewind. It tells the *story* of the last action in
//! *stages*: the cause, what the cluster waits for, and the outcome. Without a story, it describes the cluster's state.
//!
//! - `nodes` has the stories of brokers and controllers, and `groups` those of consumers.
//! - `state` describes a cluster without a story.
//! - `pace` gives the visitor the time to read each stage.

mod groups;
mod nodes;
mod pace;
mod state;

use std::collections::VecDeque;
use std::rc::Rc;

use shore_view::examples::SET_UP_MICROS;
use shore_view::message::{EventEntry, EventType, NodeState, Outcome, Screen, Subject};

pub use self::pace::Pacer;
use super::{App, Guide};

/// How long a story stays after its end, at normal speed.
const OUTCOME_MICROS: u64 = 12_000_000;

/// One stage of a story. Each text is empty, or consists of whole sentences.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Caption {
    /// The most important fact.
    pub headline: String,
    /// Further facts about what has already happened.
    pub facts: String,
    /// Why it is so, or what will happen. Lessons leave this out, because their learners predict it.
    pub explanation: String,
    /// When what the explanation announces will happen.
    pub deadline: Option<Deadline>,
    pub tone: Tone,
    /// The story has not reached its outcome.
    pub is_waiting: bool,
    /// The id of the event that has begun the story.
    pub action: Option<u64>,
    /// The event that shows what the headline says.
    pub evidence: Option<Rc<EventEntry>>,
}

/// How much attention a caption needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tone {
    /// Nothing unusual happens.
    #[default]
    Quiet,
    Normal,
    /// The cluster works with less safety, or a part of it waits.
    Warning,
    Loss,
}

/// The end of a countdown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deadline {
    pub micros: u64,
    /// The wait can end earlier.
    pub is_upper_bound: bool,
}

impl Deadline {
    /// `5 s left`. `None` once the time is up.
    pub fn text(self, now_micros: u64) -> Option<String> {
        let seconds = self.micros.saturating_sub(now_micros).div_ceil(1_000_000);
        let bound = if self.is_upper_bound { "at most " } else { "" };
        (seconds > 0).then(|| format!("{bound}{seconds} s left"))
    }
}

impl App {
    /// The caption, without what the learner of a lesson has to find out.
    pub fn caption(&self, guide: &Guide) -> Caption {
        if guide.is_incident {
            return Caption::new(Tone::Quiet, "The stage, the metrics and the events have the evidence.".to_owned());
        }
        let caption = Caption::of(&self.screen, &self.events);
        if !guide.is_lesson {
            return caption;
        }
        let explained = |text: String| if guide.explains(&text) { text } else { String::new() };
        let Caption { headline, facts, .. } = caption;
        match explained(headline) {
            headline if headline.is_empty() => Caption::default(),
            headline => {
                Caption { headline, facts: explained(facts), explanation: String::new(), deadline: None, ..caption }
            }
        }
    }
}

impl Caption {
    /// The caption of a cluster. `events` has the newest event last.
    pub fn of(screen: &Screen, events: &VecDeque<Rc<EventEntry>>) -> Self {
        let cluster = Cluster { screen, events };
        let action = cluster.last_action();
        let story = cluster.describe_loss(action).or_else(|| cluster.tell_story(action?));
        match story {
            Some(story) => Self { action: action.map(|event| event.id), ..story },
            None => groups::describe_last_rebalance(cluster).unwrap_or_else(|| state::describe(screen)),
        }
    }

    /// All its sentences, without the countdown. This is what a screen reader announces.
    pub fn text(&self) -> String {
        let parts = [&*self.headline, &*self.facts, &*self.explanation];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
    }

    fn new(tone: Tone, headline: String) -> Self {
        Self { headline, tone, ..Self::default() }
    }

    /// The stage of a story in which the cluster waits for something.
    fn waiting(tone: Tone, headline: String, explanation: &str) -> Self {
        Self { explanation: explanation.to_owned(), is_waiting: true, ..Self::new(tone, headline) }
    }
}

/// What a caption may use.
#[derive(Clone, Copy)]
struct Cluster<'a> {
    screen: &'a Screen,
    events: &'a VecDeque<Rc<EventEntry>>,
}

impl<'a> Cluster<'a> {
    /// The newest event that a visitor or a script has caused. An action on a zone or on a whole cluster also has an
    /// event for each of its nodes.
    fn last_action(self) -> Option<&'a Rc<EventEntry>> {
        let mut actions = self.newest_first().filter(|event| is_action(event.kind) && !is_set_up(event));
        let newest = actions.next()?;
        let mut simultaneous = actions.take_while(|event| event.at_micros == newest.at_micros);
        let of_many = simultaneous.find(|event| matches!(event.subject, Subject::Zone(..) | Subject::Cluster(_)));
        of_many.filter(|_| matches!(newest.kind, EventType::Killed | EventType::Started)).or(Some(newest))
    }

    /// `None` if the story is over.
    fn tell_story(self, action: &Rc<EventEntry>) -> Option<Caption> {
        let story = match (action.kind, &action.subject) {
            (EventType::Reloaded, _) => self.tell_reload(action),
            (EventType::ConsumerAdded | EventType::ClientStopped | EventType::ClientCrashed, Subject::Client(name)) => {
                groups::tell_story(self, action, name)
            }
            (_, Subject::Node(id, _)) => nodes::tell_story(self, action, self.screen.node(*id)?),
            _ => self.quote(action),
        }?;
        Some(Caption { evidence: story.evidence.or_else(|| Some(action.clone())), ..story })
    }

    /// A reload restarts the nodes, so a failover that was under way is suddenly over.
    fn tell_reload(self, action: &EventEntry) -> Option<Caption> {
        let has_node_down = self.screen.nodes.iter().any(|node| node.state == NodeState::Down);
        if !has_node_down || !self.is_recent(self.last_change_after(action)) {
            return None;
        }
        let mut state = state::describe(self.screen);
        let note = "The reload has restarted the cluster, which took time on its clock.";
        state.explanation = format!("{} {note}", state.explanation).trim_start().to_owned();
        Some(state)
    }

    /// The action in the words of its event, followed by the state of the partitions.
    fn quote(self, action: &EventEntry) -> Option<Caption> {
        let headline = format!("{}: {}.", action.subject.label(), action.text);
        let problem = state::describe_partitions(self.screen);
        let is_fault = matches!(action.kind, EventType::FaultSet { .. } | EventType::FailedOver);
        let tone = if is_fault || problem.is_some() { Tone::Warning } else { Tone::Normal };
        let Caption { headline: facts, explanation, .. } = problem.unwrap_or_default();
        self.is_recent(self.last_change_after(action)).then(|| Caption {
            facts,
            explanation,
            ..Caption::new(tone, headline)
        })
    }

    /// The records that were lost since the action.
    fn describe_loss(self, action: Option<&Rc<EventEntry>>) -> Option<Caption> {
        let is_current = |event: &&Rc<EventEntry>| match action {
            Some(action) => event.id > action.id,
            None => self.is_recent(event.at_micros),
        };
        let losses = || self.newest_first().take_while(is_current).filter(|event| outcome_of(event).is_some());
        let worst = losses().find(|event| is_acknowledged_loss(event)).or_else(|| losses().next())?;
        let alike = losses().filter(|event| outcome_of(event) == outcome_of(worst));
        let partitions = join_names(alike.map(|event| event.subject.label()), "partition");
        let headline = match outcome_of(worst)? {
            Outcome::AcknowledgedThenLost => format!("Acknowledged records of {partitions} were lost."),
            Outcome::NeverStored => format!("Records for {partitions} were never stored."),
            _ => format!("Records of {partitions} were lost."),
        };
        let explanation = worst.cause.as_ref().map(|cause| match &cause.link {
            Some((link, _)) => format!("{}{link}.", cause.text),
            None => cause.text.to_string(),
        });
        Some(Caption {
            explanation: explanation.unwrap_or_default(),
            evidence: Some(worst.clone()),
            ..Caption::new(Tone::Loss, headline)
        })
    }

    /// Whether the ledger shows that no acknowledged record was lost. A running broker does not see what its clients
    /// have received.
    fn has_kept_all_records(self) -> bool {
        let has_counted_loss = self.screen.producers.iter().any(|it| it.counts.acknowledged_then_lost > 0);
        self.screen.live.is_none() && !has_counted_loss && !self.newest_first().any(|it| is_acknowledged_loss(it))
    }

    /// The time of the last change of a leader or of an ISR since the action, or else that of the action.
    fn last_change_after(self, action: &EventEntry) -> u64 {
        use EventType::{ControllerElected, IsrExpanded, IsrShrank, LeaderMoved};
        let is_change =
            |kind| matches!(kind, LeaderMoved { .. } | IsrShrank { .. } | IsrExpanded { .. } | ControllerElected);
        self.after(action).find(|event| is_change(event.kind)).map_or(action.at_micros, |event| event.at_micros)
    }

    /// At a high speed, an outcome would otherwise be over before the page has drawn it.
    fn is_recent(self, micros: u64) -> bool {
        let clock = self.screen.clock;
        clock.now_micros.saturating_sub(micros) < OUTCOME_MICROS * u64::from(clock.percent.max(100)) / 100
    }

    fn newest_first(self) -> impl Iterator<Item = &'a Rc<EventEntry>> {
        self.events.iter().rev()
    }

    /// The later events, newest first.
    fn after(self, earlier: &EventEntry) -> impl Iterator<Item = &'a Rc<EventEntry>> + use<'a> {
        let id = earlier.id;
        self.newest_first().take_while(move |event| event.id > id)
    }
}

fn is_action(kind: EventType) -> bool {
    matches!(
        kind,
        EventType::Killed
            | EventType::ShutdownRequested
            | EventType::Stopped
            | EventType::Started
            | EventType::FaultSet { .. }
            | EventType::FaultCleared { .. }
            | EventType::FailedOver
            | EventType::MoveRequested
            | EventType::ConsumerAdded
            | EventType::ClientStopped
            | EventType::ClientCrashed
            | EventType::Reloaded
    )
}

fn is_set_up(event: &EventEntry) -> bool {
    let is_addition = matches!(
        (event.kind, &event.subject),
        (EventType::ConsumerAdded, _) | (EventType::Started, Subject::Cluster(_))
    );
    is_addition && event.at_micros <= SET_UP_MICROS
}

fn outcome_of(event: &EventEntry) -> Option<Outcome> {
    if let EventType::RecordsLost { outcome, .. } = event.kind { Some(outcome) } else { None }
}

fn is_acknowledged_loss(event: &EventEntry) -> bool {
    outcome_of(event) == Some(Outcome::AcknowledgedThenLost)
}

/// `a`, `a and b`, or for more names their number with the `noun`. Repeated names count once.
fn join_names(names: impl IntoIterator<Item = String>, noun: &str) -> String {
    let names = shore_base::Collect::collect_set(names.into_iter());
    match Vec::from_iter(names).as_slice() {
        [only] => only.clone(),
        [first, second] => format!("{first} and {second}"),
        names => shore_view::text::count(names.len(), noun),
    }
}

/// The form of a verb for this many subjects.
fn conjugate(count: usize, singular: &'static str, plural: &'static str) -> &'static str {
    if count == 1 { singular } else { plural }
}
