//! The state of the UI, and what the page derives from it. It knows the cluster only from [messages](shore_view::message).
//!
//! [`App`] is the whole state, and only [`App::reduce`] changes it. [`layout`] and [`summary`] compute positions and
//! labels from it, so that the components in `src/ui` only have to write HTML.

pub mod caption;
mod challenge;
mod client_code;
pub mod command_line;
mod compare;
pub mod connector_form;
mod dialog;
mod filter;
mod flow;
mod incident;
pub mod layout;
mod learner;
pub mod mirror_form;
mod record_list;
pub mod record_tools;
pub mod request_faults;
mod request_kind;
mod resent;
mod selection;
pub mod snippets;
mod source;
pub mod summary;
mod terminals;
mod topic_choice;
mod view;

use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

use shore_lesson::LessonText;

pub use self::challenge::{ChallengeMsg, ChallengePane, ChallengeState, SavedTest, TestState};
pub use self::client_code::ShownClient;
pub use self::compare::{Attempt, CompareEntry, CompareMsg, CompareState};
pub use self::dialog::{Dialog, Question, SentCommand, StepChoice};
pub use self::filter::{EventCategory, Filter, RANGES};
pub use self::flow::{FlowMsg, FlowState};
pub use self::incident::IncidentState;
pub use self::learner::{Guide, Notes};
pub use self::record_list::RecordList;
use self::record_tools::{Formats, PartitionOffset, RecordChoice, RecordSet, TopicFormats};
pub use self::request_kind::RequestKind;
pub use self::resent::ResentRecords;
pub use self::selection::Selection;
pub use self::source::Source;
pub use self::terminals::{Menu, TerminalMsg, Terminals};
pub use self::topic_choice::{Excerpt, TopicChoice, shared_prefix};
pub use self::view::{View, ViewChoice};
use crate::protocol::{ComparisonSelection, FromWorker, LessonProgress, ProjectUpdate, SavedComparison, StartError};
use shore_view::examples::Example;
use shore_view::message::{
    Delta, EventEntry, Evidence, Exchange, LIVE_LOG_LENGTH, LOG_LENGTH, OutcomeFilter, Pricing, Screen, Subject,
};
use shore_view::thinning::thin_out;

/// The state that components share. Each change clones it, so its large parts are in an `Rc`. The result of a
/// query belongs to the component that has asked for it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct App {
    pub source: Source,
    pub worker_state: WorkerState,
    pub screen: Screen,
    /// The recent requests with their responses, newest last.
    pub log: VecDeque<Rc<Exchange>>,
    /// Newest last.
    pub events: VecDeque<Rc<EventEntry>>,
    /// [`App::view`] is the view that follows from it.
    pub view_choice: ViewChoice,
    pub tab: Tab,
    /// Only the tabs of the drawer are shown.
    pub is_drawer_closed: bool,
    pub is_editor_open: bool,
    /// The page shows only the stage, the caption, the clock and the current task.
    pub is_presenting: bool,
    /// The example whose task the caption shows, until the visitor dismisses it.
    pub example: Option<&'static Example>,
    pub topic_choice: TopicChoice,
    pub filter: Filter,
    pub terminals: Rc<Terminals>,
    pub flow: Rc<FlowState>,
    pub compare: Rc<CompareState>,
    /// The event that a cause has linked to.
    pub linked_event: Option<u64>,
    pub pricing: Pricing,
    pub selection: Option<Selection>,
    /// The request in the panel. It stays there after it has been evicted from the log.
    pub exchange: Option<Rc<Exchange>>,
    /// How the content of records is shown.
    pub formats: Rc<TopicFormats>,
    pub resent: Rc<ResentRecords>,
    /// Increases when the cluster jumps in time or restarts. Records that were read before may be stale.
    pub jumps: u32,
    pub dialog: Option<Dialog>,
    /// The command of the open dialog. The dialog closes when the command succeeds.
    pub command: Option<SentCommand>,
    pub notice: Option<Notice>,
    /// The visitor wants to see the partitions of internal topics.
    pub show_internal: bool,
    /// The current lesson, and the learner's progress in it.
    pub lesson: Option<Rc<LessonText>>,
    pub progress: Rc<LessonProgress>,
    pub notes: Rc<Notes>,
    pub challenge: Option<Rc<ChallengeState>>,
    pub incident: Option<Rc<IncidentState>>,
    /// On the page of a running broker: the point in time that the visitor has chosen on the time bar.
    pub marked_micros: Option<u64>,
    /// The page of a running broker asks for no updates.
    pub is_frozen: bool,
    /// The last crash of the worker, until it is dismissed.
    pub crash: Option<Crash>,
}

/// A component repeats its query when this key changes. See [`App::refresh_key`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RefreshKey {
    changes: u32,
    interval: u64,
}

/// A panic of the worker.
#[derive(Clone, Debug, PartialEq)]
pub struct Crash {
    /// The text under "Error details".
    pub trace: Rc<str>,
    /// The cluster was in memory only, so it is lost.
    pub lost: bool,
}

/// The content of the drawer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tab {
    #[default]
    Records,
    Events,
    Metrics,
    Requests,
    Terminal,
    /// Only in a project or a link.
    Runs,
    /// Only on the page of a running broker.
    Advice,
}

/// The state of the worker.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum WorkerState {
    #[default]
    Starting,
    Running,
    StartFailed(StartError),
    /// The worker could not be loaded.
    NotLoaded,
    /// The worker crashed too often. Its replacement runs no cluster, and can only copy the store.
    CrashLoop,
    /// Another tab has taken over the stored cluster.
    TakenOver,
    /// The broker that serves the page does not respond, or has refused the token. The page keeps trying.
    Disconnected {
        is_refused: bool,
    },
}

/// The content of a toast.
#[derive(Clone, Debug, PartialEq)]
pub struct Notice {
    pub text: Rc<str>,
    pub is_error: bool,
    /// The store of a deleted project, which Undo restores. Such a notice stays until it is closed.
    pub undo: Option<Rc<str>>,
    /// Increases with every notice, so that the same text can be shown again.
    pub number: u32,
}

/// A change of the page's state, from the visitor or from the worker.
#[derive(Clone, Debug)]
pub enum Msg {
    FromWorker(FromWorker),
    /// New requests, and earlier ones that have received their response or lost their connection.
    AddExchanges(Vec<Exchange>),
    Select(Option<Selection>),
    SetDialog(Option<Dialog>),
    /// The dialog has sent the command with this id.
    CommandSent(u32),
    ShowView(View),
    /// Shows Brokers or Flow, whichever was shown last.
    ShowStage,
    /// Replaces the visitor's choice of a view.
    ResetView(ViewChoice),
    ShowTab(Tab),
    CloseDrawer,
    ShowEditor(bool),
    Present(bool),
    SetExample(Option<&'static Example>),
    /// Selects a topic in the list of the stage.
    ShowTopic(Rc<str>),
    TogglePin(Rc<str>),
    Terminal(TerminalMsg),
    Flow(FlowMsg),
    SetNotes(Notes),
    Challenge(ChallengeMsg),
    Compare(CompareMsg),
    /// Switches between the controls of the lesson and all of them.
    ToggleControls,
    SetFilter(Filter),
    /// Opens the Records tab with these filters.
    ShowRecords {
        outcome: OutcomeFilter,
        topic: Option<Rc<str>>,
    },
    /// Follows the link of a cause.
    ShowEvent(u64),
    /// Shows the requests behind a finding.
    ShowEvidence(Rc<str>, Evidence),
    /// Scrolls the events and the metrics of a running broker to a point in time.
    ShowTime(u64),
    Freeze(bool),
    ShowInternal(bool),
    SetFormats(Rc<str>, Formats),
    SetPricing(Pricing),
    MarkResent(Rc<str>, Vec<PartitionOffset>),
    Notify {
        text: Rc<str>,
        is_error: bool,
    },
    /// Reports that the project with this store was deleted.
    OfferUndo {
        text: Rc<str>,
        store: Rc<str>,
    },
    DismissNotice,
    DismissCrash,
    WorkerState(WorkerState),
}

impl App {
    /// The state after a message. This has no side effects: the components send the commands and queries.
    pub fn reduce(&self, msg: Msg) -> Self {
        let mut next = self.clone();
        match msg {
            Msg::FromWorker(message) => next.handle_message(message),
            Msg::AddExchanges(exchanges) => {
                for exchange in exchanges {
                    next.add_exchange(exchange);
                }
            }
            Msg::Select(selection) => {
                let selection = selection.map(|selection| self.resolve_client(selection));
                if selection != next.selection {
                    next.exchange = next.selected_exchange(&selection);
                }
                if let Some(topic) = selection.as_ref().and_then(|selection| self.topic_to_show(selection)) {
                    next.topic_choice.selected = Some(topic);
                }
                next.selection = selection;
            }
            // The worker would refuse the change only after the learner has filled in the form.
            Msg::SetDialog(Some(dialog)) if self.is_replay() && dialog.changes_settings() => {
                let text = "This is a replay. Go back to your set-up to change something.".into();
                return self.reduce(Msg::Notify { text, is_error: true });
            }
            Msg::SetDialog(dialog) => {
                next.dialog = dialog;
                next.command = None;
            }
            Msg::CommandSent(id) => next.command = Some(SentCommand { id, error: None }),
            Msg::ShowView(view) => {
                next.selection.take_if(|_| view == View::Compare);
                next.view_choice.choose(view);
            }
            Msg::ShowStage => next.view_choice.choose(self.view_choice.stage),
            Msg::ResetView(choice) => next.view_choice = choice,
            Msg::ShowTab(tab) => next.show_tab(tab),
            Msg::CloseDrawer => next.is_drawer_closed = true,
            Msg::ShowEditor(true) => next.open_editor(),
            Msg::ShowEditor(false) => next.is_editor_open = false,
            Msg::Present(is_presenting) => next.present(is_presenting),
            Msg::SetExample(example) => next.example = example,
            Msg::ShowTopic(name) => next.topic_choice.selected = Some(name),
            Msg::TogglePin(name) => {
                next.topic_choice.pinned.retain(|pinned| self.screen.topic(pinned).is_some());
                next.topic_choice.toggle_pin(name);
            }
            Msg::Terminal(message) => {
                if matches!(message, TerminalMsg::Type(_)) {
                    next.show_tab(Tab::Terminal);
                    next.close_dialog();
                }
                Rc::make_mut(&mut next.terminals).update(message, &self.screen.terminals);
            }
            Msg::Flow(message) => next.update_flow(message),
            Msg::SetNotes(notes) => {
                next.notes = Rc::new(notes);
                // The notes of a challenge are its hints.
                next.show_challenge_pane(ChallengePane::Task);
            }
            Msg::Challenge(message) => next.update_challenge(message),
            Msg::Compare(message) => next.update_comparison(message),
            Msg::ToggleControls => Rc::make_mut(&mut next.notes).shows_all_controls ^= true,
            Msg::SetFilter(filter) => next.filter = filter,
            Msg::ShowRecords { outcome, topic } => {
                // Present has no drawer.
                next.is_presenting = false;
                next.show_tab(Tab::Records);
                next.filter = Filter { outcome, topic, text: Rc::default(), ..next.filter };
            }
            Msg::ShowEvent(id) => {
                next.show_tab(Tab::Events);
                next.linked_event = Some(id);
                next.filter = Filter { category: None, text: Rc::default(), ..next.filter };
            }
            Msg::ShowEvidence(title, evidence) => next.show_evidence(title, evidence),
            Msg::ShowTime(micros) => next.show_time(micros),
            Msg::Freeze(is_frozen) => next.is_frozen = is_frozen,
            Msg::ShowInternal(shown) => next.show_internal = shown,
            Msg::SetFormats(topic, formats) => Rc::make_mut(&mut next.formats).set(topic, formats),
            Msg::SetPricing(pricing) => {
                next.pricing = pricing;
                Rc::make_mut(&mut next.compare).set_pricing(pricing);
            }
            Msg::MarkResent(topic, offsets) => next.mark_resent(&topic, offsets),
            Msg::Notify { text, is_error } => next.notify(text, is_error),
            Msg::OfferUndo { text, store } => {
                next.notify(text, false);
                next.notice = next.notice.map(|notice| Notice { undo: Some(store), ..notice });
            }
            Msg::DismissNotice => next.notice = None,
            Msg::DismissCrash => next.crash = None,
            Msg::WorkerState(worker_state) => {
                if worker_state == WorkerState::TakenOver {
                    // The other tab may edit the comparison, so this one must read it again later.
                    next.compare = Rc::default();
                }
                next.worker_state = worker_state;
            }
        }
        if next.page_index() != self.page_index() {
            next.turn_page();
        }
        next
    }

    fn present(&mut self, is_presenting: bool) {
        self.is_presenting = is_presenting;
        self.selection = None;
    }

    fn update_flow(&mut self, message: FlowMsg) {
        if matches!(message, FlowMsg::ShowCode(..)) {
            self.open_editor();
            self.show_challenge_pane(ChallengePane::Code);
        }
        if matches!(message, FlowMsg::Focus(_)) {
            self.view_choice.choose(View::Flow);
        }
        Rc::make_mut(&mut self.flow).update(message, &self.screen);
    }

    fn update_challenge(&mut self, message: ChallengeMsg) {
        // On a phone, a panel would cover the other pane.
        self.selection.take_if(|_| matches!(message, ChallengeMsg::StartTest | ChallengeMsg::ShowPane(_)));
        if matches!(message, ChallengeMsg::SetOpenRun(_)) {
            // The result belongs to the other cluster.
            Rc::make_mut(&mut self.flow).result = None;
        }
        self.is_editor_open |= matches!(message, ChallengeMsg::ShowPane(ChallengePane::Code));
        Rc::make_mut(self.challenge.get_or_insert_default()).update(message);
    }

    fn update_comparison(&mut self, message: CompareMsg) {
        match message {
            CompareMsg::Present { .. } | CompareMsg::TakeRun(_) | CompareMsg::SetOpenRun(None) => {
                self.view_choice.choose(View::Compare);
            }
            CompareMsg::EditOnStage => self.view_choice.chosen = None,
            _ => {}
        }
        Rc::make_mut(&mut self.compare).update(message, self.pricing);
    }

    /// The worker sends the comparisons whenever a cluster opens, so it must not replace newer edits.
    fn restore_comparisons(&mut self, saved: &[(u32, SavedComparison)]) {
        if !saved.is_empty() && self.compare.entries.is_empty() && self.compare.deleted.is_empty() {
            Rc::make_mut(&mut self.compare).restore(saved);
            if saved.iter().any(|(_, saved)| saved.selection == ComparisonSelection::Shown) {
                self.view_choice.choose(View::Compare);
            }
        }
    }

    fn apply_delta(&mut self, mut delta: Delta) {
        if delta.has_jumped {
            self.log.clear();
            self.events.clear();
            self.jumps += 1;
        }
        let exchanges = std::mem::take(&mut delta.exchanges);
        for event in std::mem::take(&mut delta.events) {
            self.add_event(event);
        }
        let was_open = !self.screen.nodes.is_empty();
        let had_clusters = self.screen.clusters.is_some();
        let was_running_forward = was_open && !delta.has_jumped;
        let shown_side = |screen: &Screen| screen.clusters.as_ref().map(|both| both.shown).unwrap_or_default();
        let old_side = shown_side(&self.screen);
        self.screen.apply(delta);
        if shown_side(&self.screen) != old_side {
            // The browser's Back button can change the cluster behind a dialog, whose action would then go there.
            self.close_dialog();
        }
        if !had_clusters && self.screen.clusters.is_some() {
            if was_running_forward && !self.is_comparing() {
                self.view_choice.chosen = None;
            }
            // The overview needs the height.
            self.is_drawer_closed |= self.view() == View::BothClusters;
        }
        if self.view_choice.chosen.is_none() && self.view() == View::Overview {
            // The overview becomes the choice, so that deleting a topic does not close it.
            self.view_choice.choose(View::Overview);
            // The overview lists the findings, and needs the height.
            self.is_drawer_closed |= self.tab == Tab::Advice;
        }
        for exchange in exchanges {
            self.add_exchange(exchange);
        }
        self.drop_stale_selection();
        self.drop_stale_dialog();
    }

    /// Whether the cluster is the one in the browser's storage.
    pub fn is_stored(&self) -> bool {
        self.flow.is_stored && self.screen.storage.memory_only.is_none()
    }

    /// The narrow stage beside the editor needs the height of the drawer.
    fn open_editor(&mut self) {
        self.is_drawer_closed |= !self.is_editor_open;
        self.is_editor_open = true;
    }

    fn show_challenge_pane(&mut self, pane: ChallengePane) {
        if let Some(challenge) = &mut self.challenge {
            Rc::make_mut(challenge).pane = pane;
        }
    }

    /// The topic that a stage with many topics must draw, so that the selected item is on it.
    fn topic_to_show(&self, selection: &Selection) -> Option<Rc<str>> {
        let name = match selection {
            Selection::Producer { name } => self.screen.producers.iter().find(|it| it.name == *name)?.topic.clone(),
            Selection::Group { id } | Selection::Member { group: id, .. } => {
                let hidden = self.topic_choice.excerpt(&self.screen)?.other_groups;
                hidden.iter().find(|group| group.id == *id)?.topics().first()?.clone()
            }
            _ => selection.topic()?.clone(),
        };
        self.screen.topic(&name).is_some_and(|topic| !topic.internal).then_some(name)
    }

    fn show_evidence(&mut self, title: Rc<str>, evidence: Evidence) {
        self.show_tab(Tab::Requests);
        self.filter.diagram_client = None;
        self.filter.evidence = Some((title, evidence));
    }

    fn show_time(&mut self, micros: u64) {
        self.marked_micros = Some(micros);
        if self.tab != Tab::Metrics || self.is_drawer_closed {
            self.show_tab(Tab::Events);
            let nearest = self.filtered_events().min_by_key(|event| event.at_micros.abs_diff(micros));
            self.linked_event = nearest.map(|event| event.id);
        }
    }

    fn show_tab(&mut self, tab: Tab) {
        self.is_drawer_closed = false;
        if std::mem::replace(&mut self.tab, tab) != tab {
            self.filter.text = Rc::default();
            self.filter.is_frozen = false;
            self.filter.evidence = None;
            self.linked_event = None;
        }
    }

    /// The records of a topic that this page has sent again.
    pub fn resent_of(&self, topic: &str) -> Rc<BTreeSet<PartitionOffset>> {
        Rc::new(self.resent.of(&self.screen, topic))
    }

    fn mark_resent(&mut self, topic: &str, offsets: impl IntoIterator<Item = PartitionOffset>) {
        Rc::make_mut(&mut self.resent).add(&self.screen, topic, offsets.into_iter().collect());
    }

    fn close_dialog(&mut self) {
        self.dialog = None;
        self.command = None;
    }

    fn handle_message(&mut self, message: FromWorker) {
        match message {
            FromWorker::Ready
            | FromWorker::Exported { .. }
            | FromWorker::Program { .. }
            | FromWorker::LessonRun(_)
            | FromWorker::Project(ProjectUpdate::Created(_))
            | FromWorker::Details { .. }
            | FromWorker::ProjectDetails { .. }
            | FromWorker::Runs(_) => {}
            FromWorker::Project(ProjectUpdate::Comparisons(saved)) => self.restore_comparisons(&saved),
            FromWorker::Opened => {
                self.worker_state = WorkerState::Running;
                self.screen = Screen::default();
                self.log.clear();
                self.events.clear();
                self.jumps += 1;
            }
            FromWorker::StartFailed(error) => self.worker_state = WorkerState::StartFailed(error),
            FromWorker::Delta(delta) => self.apply_delta(*delta),
            FromWorker::Lesson(lesson) => {
                self.lesson = Some(lesson);
                self.progress = Rc::default();
            }
            FromWorker::Challenge(update) => {
                let had_code = self.has_code();
                Rc::make_mut(self.challenge.get_or_insert_default()).apply(update);
                if !had_code && self.has_code() {
                    self.open_editor();
                    self.view_choice = ViewChoice::with_stage(self.teaches_streams());
                }
            }
            FromWorker::Incident(text) => {
                self.incident = Some(Rc::new(IncidentState { text, ..IncidentState::default() }));
                self.show_tab(Tab::Metrics);
            }
            FromWorker::IncidentReport(report) => Rc::make_mut(self.incident.get_or_insert_default()).apply(report),
            FromWorker::Progress(progress) => {
                // A dialog that waits for its command would cover the next task.
                if self.command.is_some() && progress.report.task != self.progress.report.task {
                    self.close_dialog();
                }
                self.progress = progress;
            }
            FromWorker::CommandResult { id, result } if self.flow.command == Some(id) => {
                Rc::make_mut(&mut self.flow).result = Some(result);
            }
            FromWorker::CommandResult { id, result } => {
                Rc::make_mut(&mut self.flow).finished_command = id;
                self.handle_command_result(id, result.map_err(|error| error.text));
            }
            FromWorker::Crashed { trace } => {
                let lost = self.screen.storage.memory_only.is_some() || self.header().is_some();
                self.crash = Some(Crash { trace, lost });
                self.worker_state = WorkerState::Starting;
                if let Some(command) = self.command.as_mut().filter(|command| command.error.is_none()) {
                    command.error = Some("The cluster crashed before the command was done.".into());
                }
            }
        }
    }

    /// Handles the outcome of a command. The open dialog shows the error of its own command.
    fn handle_command_result(&mut self, id: u32, result: Result<Rc<str>, Rc<str>>) {
        let command = self.command.as_mut().filter(|command| command.id == id);
        match (command, result) {
            (Some(command), Err(reason)) => command.error = Some(reason),
            (None, Err(reason)) => self.notify(reason, true),
            (command, Ok(text)) => {
                if command.is_some() {
                    if let Some(Dialog::EditRecord(RecordSet { topic, choice: RecordChoice::Listed(offsets) })) =
                        self.dialog.take()
                    {
                        self.mark_resent(&topic, offsets);
                    }
                    self.close_dialog();
                }
                // In a lesson, the tasks report each success.
                if !text.is_empty() && self.lesson.is_none() {
                    self.notify(text, false);
                }
            }
        }
    }

    fn add_event(&mut self, event: EventEntry) {
        if self.events.back().is_some_and(|newest| newest.id >= event.id) {
            if let Some(known) = self.events.iter_mut().rev().find(|known| known.id == event.id) {
                *known = Rc::new(event);
            }
            return;
        }
        if self.events.len() >= LOG_LENGTH {
            self.events.pop_front();
        }
        self.events.push_back(Rc::new(event));
    }

    /// The events of one subject, newest first.
    pub fn events_for(&self, subject: &Subject) -> impl Iterator<Item = &Rc<EventEntry>> {
        self.events.iter().rev().filter(move |event| event.subject == *subject)
    }

    /// Events name a client without its kind, and select it as a producer.
    fn resolve_client(&self, selection: Selection) -> Selection {
        let Selection::Producer { name } = &selection else { return selection };
        if let Some(pool) = self.screen.producers.iter().find(|producer| producer.includes(name)) {
            return Selection::Producer { name: pool.name.clone() };
        }
        let mut as_members =
            self.screen.groups.iter().map(|group| Selection::Member { group: group.id.clone(), name: name.clone() });
        let member = as_members.find(|member| self.selection_exists(member));
        member.filter(|_| !self.selection_exists(&selection)).unwrap_or(selection)
    }

    fn selected_exchange(&self, selection: &Option<Selection>) -> Option<Rc<Exchange>> {
        let Some(Selection::Exchange { id }) = selection else { return None };
        self.log.iter().rev().find(|existing| existing.id == *id).cloned()
    }

    /// Adds a new exchange, or updates an existing one with its response.
    fn add_exchange(&mut self, exchange: Exchange) {
        let exchange = Rc::new(exchange);
        if let Some(selected) = self.exchange.as_mut().filter(|selected| selected.id == exchange.id) {
            *selected = exchange.clone();
        }
        // An unknown exchange that is older than the newest one was already evicted from the log.
        let was_evicted = self.log.back().is_some_and(|newest| newest.id > exchange.id);
        let mut not_older = self.log.iter_mut().rev().take_while(|existing| existing.id >= exchange.id);
        match not_older.find(|existing| existing.id == exchange.id) {
            Some(existing) => *existing = exchange,
            None if self.filter.is_frozen || was_evicted => {}
            None if self.source.has_real_load() => {
                if self.log.len() >= LIVE_LOG_LENGTH {
                    thin_out(&mut self.log, LIVE_LOG_LENGTH * 3 / 4, |exchange| kind_of(exchange));
                }
                self.log.push_back(exchange);
            }
            None => {
                if self.log.len() >= LOG_LENGTH {
                    self.log.pop_front();
                }
                self.log.push_back(exchange);
            }
        }
    }

    fn notify(&mut self, text: Rc<str>, is_error: bool) {
        let number = self.notice.as_ref().map_or(0, |notice| notice.number) + 1;
        self.notice = Some(Notice { text, is_error, undo: None, number });
    }

    /// Whether the selected item exists in the cluster.
    pub fn selection_exists(&self, selection: &Selection) -> bool {
        match selection {
            Selection::Partition { topic, partition }
            | Selection::Batch { topic, partition, .. }
            | Selection::Record { topic, partition, .. } => self.screen.partition(topic, *partition).is_some(),
            Selection::Topic { name } => self.screen.topic(name).is_some(),
            Selection::Transaction { id } => self.screen.transactions.iter().any(|transaction| transaction.id == *id),
            Selection::Producer { name } => self.screen.producers.iter().any(|producer| producer.name == *name),
            Selection::Group { id } => self.screen.groups.iter().any(|group| group.id == *id),
            Selection::Member { group, name } => self.screen.member(group, name).is_some(),
            Selection::Quorum | Selection::Node { .. } | Selection::Exchange { .. } | Selection::Sent { .. } => true,
        }
    }

    fn drop_stale_selection(&mut self) {
        if self.selection.as_ref().is_some_and(|selection| !self.selection_exists(selection)) {
            self.selection = None;
        }
    }

    fn drop_stale_dialog(&mut self) {
        // A starting broker does not know its topics yet.
        let topic = self.dialog.as_ref().and_then(Dialog::topic).filter(|_| self.screen.is_ready());
        if topic.is_some_and(|topic| self.screen.topic(topic).is_none()) {
            self.close_dialog();
        }
    }

    /// Changes when the worker's replies to repeated queries may be stale: a few times per second of real time while
    /// the clock runs, and with each move of a paused clock.
    pub fn refresh_key(&self, interval_millis: u64) -> RefreshKey {
        let clock = self.screen.clock;
        let interval_micros =
            if clock.paused { 1 } else { interval_millis * 10 * u64::from(clock.percent.clamp(1, 1_000)) };
        // A fork changes the run without moving the clock.
        let changes = self.jumps.wrapping_add(self.screen.history.branch);
        RefreshKey { changes, interval: clock.now_micros / interval_micros }
    }

    /// The events that match the filter, newest first.
    pub fn filtered_events(&self) -> impl Iterator<Item = &Rc<EventEntry>> {
        self.events.iter().rev().filter(|event| self.filter.matches_event(event))
    }

    /// The requests that match the filter, newest first.
    pub fn filtered_log(&self) -> impl Iterator<Item = &Rc<Exchange>> {
        self.log.iter().rev().filter(|exchange| self.filter.matches(exchange))
    }
}

/// Stands for the client, the API and whether the response has an error.
fn kind_of(exchange: &Exchange) -> u64 {
    let has_error = exchange.response.as_ref().is_some_and(|response| response.error.is_some());
    let client = exchange.client.bytes().fold(0_u32, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into()));
    u64::from(client) << 32 | u64::from(exchange.api_key as u16) << 1 | u64::from(has_error)
}

#[cfg(test)]
mod tests {
    use super::*;
    use shore_view::message::{Delta, EventType, Group, Member, Node, NodeState, Response};

    fn delta(exchanges: Vec<Exchange>) -> Msg {
        Msg::FromWorker(FromWorker::Delta(Box::new(Delta { exchanges, ..Delta::default() })))
    }

    fn exchange(id: u64, api_key: i16) -> Exchange {
        Exchange { id, api_key, client: "shop".into(), ..Exchange::default() }
    }

    #[test]
    fn a_response_is_added_to_its_request() {
        let app = App::default().reduce(delta(vec![exchange(1, 0), exchange(2, 1)]));
        let completed = Exchange { response: Some(Response { bytes: 9, ..Response::default() }), ..exchange(1, 0) };
        let app = app.reduce(delta(vec![completed]));
        let log: Vec<_> = app.log.iter().rev().map(|exchange| (exchange.id, exchange.response.is_some())).collect();
        assert_eq!(log, [(2, false), (1, true)]);
    }

    #[test]
    fn the_log_drops_its_oldest_entries() {
        let all = (0..LOG_LENGTH as u64 + 5).map(|id| exchange(id, 0)).collect();
        let app = App::default().reduce(delta(all));
        assert_eq!((app.log.len(), app.log[0].id), (LOG_LENGTH, 5));
    }

    #[test]
    fn the_panel_keeps_a_request_that_was_evicted_from_the_log() {
        let app = App::default().reduce(delta(vec![exchange(1, 1)]));
        let app = app.reduce(Msg::Select(Some(Selection::Exchange { id: 1 })));
        let app = app.reduce(delta((2..LOG_LENGTH as u64 + 5).map(|id| exchange(id, 0)).collect()));
        let completed = Exchange { response: Some(Response::default()), ..exchange(1, 1) };
        let app = app.reduce(delta(vec![completed.clone()]));
        assert!(app.log.iter().all(|exchange| exchange.id != 1), "it does not come back as the newest");
        assert_eq!(app.exchange.as_deref(), Some(&completed));
        assert_eq!(app.reduce(Msg::Select(None)).exchange, None);
    }

    #[test]
    fn filters_hide_kinds_and_search_text() {
        let app = App::default().reduce(delta(vec![exchange(1, 0), exchange(2, 1), exchange(3, 12)]));
        let shown =
            |filter| app.reduce(Msg::SetFilter(filter)).filtered_log().map(|exchange| exchange.id).collect::<Vec<_>>();
        let all = Filter { shows_routine: true, ..Filter::default() };
        assert_eq!(shown(Filter::default()), [1], "empty fetches and heartbeats are hidden at first");
        assert_eq!(shown(all.toggled(RequestKind::Fetch)), [3, 1]);
        assert_eq!(shown(all.toggled(RequestKind::Fetch).toggled(RequestKind::Fetch)), [3, 2, 1]);
        assert_eq!(shown(Filter { text: "SHOP".into(), ..all.clone() }), [3, 2, 1]);
        assert_eq!(shown(Filter { text: "heart".into(), ..all }), [3]);
    }

    #[test]
    fn deleting_a_topic_closes_its_panel() {
        let app = App::default().reduce(Msg::Select(Some(Selection::Partition { topic: "gone".into(), partition: 0 })));
        assert_eq!(app.reduce(delta(vec![])).selection, None);
    }

    #[test]
    fn deleting_a_topic_closes_its_dialog() {
        let after = |dialog: &Dialog, ready| {
            let mut app = App::default();
            let state = if ready { NodeState::Running } else { NodeState::Starting };
            app.screen.nodes = vec![Rc::new(Node { is_broker: true, state, ..Node::default() })];
            app.reduce(Msg::SetDialog(Some(dialog.clone()))).reduce(delta(vec![])).dialog
        };
        let delete = Dialog::DeleteRecords { topic: "gone".into(), partition: 0, offset: 3 };
        assert_eq!(after(&delete, true), None);
        assert_eq!(after(&delete, false), Some(delete), "a starting broker has not read its topics yet");
        let send = Dialog::Send { topic: Some("gone".into()) };
        assert_eq!(after(&send, true), Some(send), "the record can still be sent to another topic");
    }

    #[test]
    fn a_member_stays_selected_when_it_gets_its_id() {
        let groups = |member_id: &str| {
            let member = Member { actor: Some("a".into()), member_id: member_id.into(), ..Member::default() };
            let group = Group { id: "billing".into(), members: vec![Rc::new(member)], ..Group::default() };
            Screen { groups: vec![Rc::new(group)], ..Screen::default() }
        };
        let delta = |from: &Screen, to: &Screen| Msg::FromWorker(FromWorker::Delta(Box::new(from.delta_to(to))));
        let selection = Some(Selection::Member { group: "billing".into(), name: "a".into() });
        let empty = Screen::default();
        let joining = groups("");
        let joined = groups("a-1");
        let app = App::default().reduce(delta(&empty, &joining)).reduce(Msg::Select(selection.clone()));
        let app = app.reduce(delta(&joining, &joined));
        assert_eq!(app.selection, selection);
        assert_eq!(app.reduce(delta(&joined, &empty)).selection, None);
    }

    #[test]
    fn a_restarted_worker_clears_the_log() {
        let app = App::default().reduce(delta(vec![exchange(9, 0)]));
        let app = app.reduce(Msg::FromWorker(FromWorker::Crashed { trace: "it broke".into() }));
        let crash = Crash { trace: "it broke".into(), lost: false };
        assert_eq!((app.worker_state.clone(), app.crash.clone()), (WorkerState::Starting, Some(crash)));
        let app = app.reduce(Msg::FromWorker(FromWorker::Opened));
        assert!(app.log.is_empty() && app.worker_state == WorkerState::Running && app.crash.is_some());
    }

    #[test]
    fn a_dialog_stays_open_until_its_command_succeeds() {
        let done = |id, result| Msg::FromWorker(FromWorker::CommandResult { id, result });
        let app = App::default().reduce(Msg::SetDialog(Some(Dialog::NewTopic))).reduce(Msg::CommandSent(7));
        let app = app.reduce(done(6, Ok("Something else.".into())));
        assert!(app.dialog.is_some() && app.notice.is_some(), "the result of another command becomes a toast");
        let rejected = app.reduce(done(7, Err("INVALID_CONFIG: no".into())));
        let command = SentCommand { id: 7, error: Some("INVALID_CONFIG: no".into()) };
        assert_eq!((&rejected.dialog, &rejected.command), (&Some(Dialog::NewTopic), &Some(command)));
        let retried = rejected.reduce(Msg::CommandSent(8));
        assert_eq!(retried.command, Some(SentCommand { id: 8, error: None }));
        let succeeded = retried.reduce(done(8, Ok("".into())));
        assert_eq!((succeeded.dialog, succeeded.command), (None, None));
        let crashed = retried.reduce(Msg::FromWorker(FromWorker::Crashed { trace: "".into() }));
        assert!(crashed.dialog.is_some() && crashed.command.is_some_and(|command| command.error.is_some()));
    }

    #[test]
    fn events_are_found_by_their_subject() {
        let group = |id: u64, name: &str| EventEntry {
            id,
            at_micros: id,
            ..EventEntry::new(EventType::GroupChanged, Subject::Group(name.into()), "it changed".into())
        };
        let events = vec![group(1, "a"), group(2, "b"), group(3, "a")];
        let delta = Delta { events, ..Delta::default() };
        let app = App::default().reduce(Msg::FromWorker(FromWorker::Delta(Box::new(delta))));
        let found: Vec<_> = app.events_for(&Subject::Group("a".into())).map(|event| event.id).collect();
        assert_eq!(found, [3, 1]);
    }
}
