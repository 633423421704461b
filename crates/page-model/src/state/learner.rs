//! What the learner has chosen in a lesson, and what the page shows as a result.

use std::collections::BTreeMap;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_base::SmallSort;
use shore_lesson::{Control, Drawer, Figure, Header, Page, StepText, TaskText, UnexplainedTerms};
use shore_sim::{Action, ClientSpec, ConsumerSpec};

use super::flow::FlowMsg;
use super::{App, Selection, Tab, ViewChoice};
use shore_view::message::OutcomeFilter;

/// The learner's choices. They survive a reload, and do not rewind with the clock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notes {
    /// The page that the learner has turned to.
    pub page: usize,
    /// The chosen answer, by step.
    pub predictions: BTreeMap<usize, usize>,
    /// The number of hints that are shown, by step.
    pub hints: BTreeMap<usize, usize>,
    /// The learner has also asked for the controls that the lesson does not list.
    pub shows_all_controls: bool,
}

/// How a lesson changes the stage and the drawer. The default changes nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Guide {
    /// Stays set when the learner shows all controls.
    pub is_lesson: bool,
    /// Only the listed controls are shown.
    pub is_limited: bool,
    /// An incident has no fault menus.
    pub is_incident: bool,
    /// The learner has named the cause of the incident, which the repairs of a host would give away.
    pub allows_repairs: bool,
    /// Counters must say that they began at a reload. A lesson replays its run, so only the Sandbox needs this.
    pub counts_since_reload: bool,
    listed: Vec<Control>,
    /// Empty while the learner shows all controls.
    unexplained_terms: Rc<UnexplainedTerms>,
    /// The names of the charts. Empty for all.
    charts: Vec<String>,
    /// The partitions and offsets of the records that callouts point at.
    records: Vec<(String, i64)>,
    /// Only set if there are callouts, so that a pause does not redraw all components.
    is_paused: bool,
}

impl Guide {
    /// Whether the page has this control. Some controls appear only in the lessons that list them.
    pub fn shows(&self, control: Control) -> bool {
        if self.is_incident && control == Control::Faults {
            return false;
        }
        let is_only_for_lessons = matches!(control, Control::Batching | Control::Lookup);
        self.listed.contains(&control) || !(self.is_limited || is_only_for_lessons)
    }

    /// Whether the learner knows all terms in this text. On the path, the stage leaves out a label with other terms.
    pub fn explains(&self, text: &str) -> bool {
        self.unexplained_terms.find_in(text).is_none()
    }

    /// The parts of a comma-separated list whose terms the learner knows. `None` if no part is left.
    pub fn explained_parts(&self, list: &str) -> Option<String> {
        let parts: Vec<&str> = list.split(", ").filter(|part| !part.is_empty() && self.explains(part)).collect();
        (!parts.is_empty()).then(|| parts.join(", "))
    }

    /// Whether the Metrics tab has the chart with this name.
    pub fn shows_chart(&self, name: &str) -> bool {
        !self.is_limited || self.charts.is_empty() || self.charts.iter().any(|chart| chart == name)
    }

    /// Where a tape with this many cells begins, so that it has the records that callouts point at, and which of them
    /// is [sticky](shore_view::message::TapeQuery::sticky). While the clock runs, a tape follows the new records.
    pub fn tape_window(&self, partition: &str, cells: usize) -> (Option<i64>, Option<i64>) {
        let offsets = self.records.iter().filter(|(name, _)| name == partition).map(|(_, offset)| *offset);
        let Some((first, last)) = offsets.clone().min().zip(offsets.max()) else { return (None, None) };
        let spare_cells = cells as i64 - 1 - (last - first);
        let from = if spare_cells >= 0 { first - spare_cells / 2 } else { last + 1 - cells as i64 };
        (self.is_paused.then_some(from.max(0)), Some(first))
    }
}

impl App {
    /// The index of the lesson's page that is shown. After a rewind, it can be earlier than the learner's choice.
    pub fn page_index(&self) -> Option<usize> {
        Some(self.notes.page.min(self.progress.report.pages.len().checked_sub(1)?))
    }

    /// The lesson's page that is shown. `None` until the worker has sent the first one.
    pub fn page(&self) -> Option<&Page> {
        Some(&self.progress.report.pages[self.page_index()?])
    }

    /// The step of the page that is shown. `None` on the page "What happened".
    pub fn step(&self) -> Option<&StepText> {
        self.lesson.as_ref()?.steps.get(self.page_index()?)
    }

    /// The figure of the page that is shown, even if the learner has switched to the brokers. The Flow view
    /// has its own state.
    pub fn figure(&self) -> Option<&Figure> {
        self.lesson
            .as_ref()?
            .figures
            .get(self.page_index()?)?
            .as_ref()
            .filter(|figure| !matches!(figure, Figure::Flow(_)))
    }

    /// Whether the lesson or the challenge is about a topology, and so uses the Flow view.
    pub fn teaches_streams(&self) -> bool {
        let mut figures = self.lesson.iter().flat_map(|lesson| &lesson.figures);
        figures.any(|figure| matches!(figure, Some(Figure::Flow(_))))
            || self.challenge.as_ref().is_some_and(|challenge| !challenge.text.topologies.is_empty())
    }

    pub fn is_replay(&self) -> bool {
        self.compare.open_run.is_some() || self.challenge.as_ref().is_some_and(|challenge| challenge.open_run.is_some())
    }

    /// Whether the lesson or the challenge has files for the editor.
    pub fn has_code(&self) -> bool {
        let of_lesson = self.lesson.as_ref().is_some_and(|it| !it.programs.is_empty() || !it.header.samples.is_empty());
        let challenge = self.challenge.as_ref().map(|challenge| &challenge.text);
        of_lesson || challenge.is_some_and(|it| it.program.is_some() || !it.topologies.is_empty())
    }

    /// The tasks could reveal the answer, so they are hidden until the learner has predicted it.
    pub fn awaits_prediction(&self) -> bool {
        let is_answered = self.page_index().is_some_and(|index| self.notes.predictions.contains_key(&index));
        !is_answered && self.step().is_some_and(|step| step.prediction.is_some())
    }

    /// The task that the learner sees and has to do now.
    pub fn current_task(&self) -> Option<&TaskText> {
        let is_current = self.shows_current_step() && !self.awaits_prediction();
        self.step().filter(|_| is_current)?.tasks.get(self.progress.report.task)
    }

    /// The targets of the shown page's callouts. They stay after its last task, because its text still has their
    /// letters. An earlier step has none, because its callouts point at a past state.
    pub fn callouts(&self) -> &[Option<String>] {
        let is_recent = self.page_index().is_some_and(|index| index + 1 >= self.progress.report.step);
        self.page().filter(|_| is_recent).map_or(&[], |page| &page.callouts)
    }

    /// Whether the shown page is the newest one, and not that of a finished step.
    pub fn shows_current_step(&self) -> bool {
        self.page_index() == Some(self.progress.report.step)
    }

    /// The targets that the current task highlights. Targets after the first are buttons in the first target's panel,
    /// so they are included only while that panel is open.
    pub fn highlights(&self) -> Vec<String> {
        let mut targets = self.current_task().map(|_| self.progress.report.highlights.clone()).unwrap_or_default();
        let selected = match &self.selection {
            Some(Selection::Node { id }) => format!("broker:{id}"),
            Some(Selection::Topic { name }) => format!("topic:{name}"),
            Some(Selection::Partition { topic, partition }) => format!("partition:{topic}-{partition}"),
            Some(Selection::Producer { name } | Selection::Member { name, .. }) => format!("client:{name}"),
            Some(Selection::Group { id }) => format!("group:{id}"),
            _ => String::new(),
        };
        if targets.first() != Some(&selected) {
            targets.truncate(1);
        }
        targets
    }

    /// The presets of the lesson's tasks, from the current one on. Dialogs take their initial values from them.
    /// In a challenge or an incident, a new consumer begins like the existing ones.
    pub fn presets(&self) -> impl Iterator<Item = Action> {
        let steps = self.lesson.iter().flat_map(|lesson| &lesson.steps).skip(self.progress.report.step);
        let tasks = steps.flat_map(|step| &step.tasks).skip(self.progress.report.task);
        let consumers = self.challenge.iter().flat_map(|challenge| &challenge.consumers);
        let of_incident = self.incident.iter().flat_map(|incident| &incident.text.clients);
        let consumers = consumers.chain(of_incident.filter(|action| action.starts_with("add-consumer")));
        let mut consumers: Vec<Action> = consumers.filter_map(|action| action.parse().ok()).collect();
        // The learner most likely wants to replace a consumer that is gone.
        consumers.small_sort_by_key(
            |action| matches!(action, Action::Add(client) if self.screen.client(client.name()).is_some()),
        );
        let consumers = consumers.into_iter().map(|action| self.with_learner_changes(&action).unwrap_or(action));
        tasks.flat_map(|task| &task.presets).filter_map(|action| action.parse().ok()).chain(consumers)
    }

    /// The current settings of a challenge's consumer, except for the instance id, which must be unique.
    fn with_learner_changes(&self, start: &Action) -> Option<Action> {
        let (Action::Add(client), Some(_)) = (start, &self.challenge) else { return None };
        let current = self.screen.client(client.name())?;
        let ClientSpec::Consumer(spec) = &*current else { return None };
        Some(Action::Add(ConsumerSpec { instance_id: None, ..spec.clone() }.into()))
    }

    /// How the lesson changes the page now. The caller passes `is_lesson` and the terms, which it knows from the route
    /// before the worker has sent the lesson.
    pub fn guide(&self, is_lesson: bool, unexplained_terms: Rc<UnexplainedTerms>) -> Guide {
        let drawer = self.lesson.as_ref().zip(self.page_index()).and_then(|(lesson, index)| lesson.drawers.get(index));
        let record = |target: &String| {
            let (partition, offset) =
                target.strip_prefix("record:").or(target.strip_prefix("state:"))?.split_once('/')?;
            Some((partition.to_owned(), offset.parse().ok()?))
        };
        let callouts = self.callouts();
        let mut listed = self.header().map(|header| header.controls.clone()).unwrap_or_default();
        if self.challenge.as_ref().is_some_and(|challenge| challenge.open_run.is_some()) {
            // A replay refuses all actions.
            listed.retain(|control| matches!(control, Control::Overview | Control::Rebalances | Control::Batching));
        }
        if self.challenge.is_some() {
            listed.push(Control::Protocol);
        }
        if self.incident.is_some() {
            listed = vec![Control::AddProducer, Control::AddConsumer, Control::Power];
        }
        let is_limited = is_lesson && !self.notes.shows_all_controls;
        Guide {
            is_incident: self.incident.is_some(),
            allows_repairs: self.has_named_cause(),
            counts_since_reload: self.screen.counts_since_reload,
            is_paused: self.screen.clock.paused && !callouts.is_empty(),
            is_lesson,
            is_limited,
            listed,
            unexplained_terms: if is_limited { unexplained_terms } else { Rc::default() },
            charts: if let Some(Drawer::Metrics(charts)) = drawer { charts.clone() } else { Vec::new() },
            records: callouts.iter().flatten().filter_map(record).collect(),
        }
    }

    /// The header of the lesson, the challenge or the incident.
    pub fn header(&self) -> Option<&Header> {
        let of_challenge = self.challenge.as_ref().map(|challenge| &challenge.text.header);
        let of_incident = self.incident.as_ref().map(|incident| &incident.text.header);
        self.lesson.as_ref().map(|lesson| &lesson.header).or(of_challenge).or(of_incident)
    }

    /// Arranges the drawer and the panel for another page of the lesson.
    pub(super) fn turn_page(&mut self) {
        let Some((lesson, index)) = self.lesson.clone().zip(self.page_index()) else { return };
        let drawer = &lesson.drawers[index];
        self.selection = None;
        let focus = if let Some(Figure::Flow(focus)) = &lesson.figures[index] { Some(focus) } else { None };
        self.view_choice = ViewChoice::with_stage(focus.is_some());
        let flow = Rc::make_mut(&mut self.flow);
        flow.update(FlowMsg::Trace(None), &self.screen);
        if let Some(focus) = focus {
            flow.update(FlowMsg::Focus(focus.clone()), &self.screen);
        }
        self.filter.outcome = if *drawer == Drawer::LostRecords { OutcomeFilter::Lost } else { OutcomeFilter::All };
        self.is_editor_open = false;
        match drawer {
            Drawer::Closed => self.is_drawer_closed = true,
            Drawer::Records | Drawer::LostRecords => self.show_tab(Tab::Records),
            Drawer::Events => self.show_tab(Tab::Events),
            Drawer::Metrics(_) => self.show_tab(Tab::Metrics),
            Drawer::Requests => self.show_tab(Tab::Requests),
            Drawer::Terminal => self.show_tab(Tab::Terminal),
            Drawer::Code => self.open_editor(),
        }
    }
}
