//! Plays each lesson as a learner who also presses other visible controls, does tasks in another order, and waits.
//!
//! Whatever that learner does, only the right action ticks a task, the texts make sense, and the lesson either can be
//! finished or says why not. `SHORE_LEARNERS` sets the number of learners.

#![allow(clippy::disallowed_methods)] // Reads this variable.

use std::collections::BTreeMap;
use std::rc::Rc;

use shore_base::{Duration, Random};
use shore_history::timeline::{CHECK_INTERVAL, Input, Timeline};
use shore_lesson::{Control, Entry, Lesson, Progress, TaskText};
use shore_sim::snapshot::{ActorState, NodeState};
use shore_sim::{Action, AddressedAction, ClientSpec};

use crate::course::check_all;
use crate::player::start;

const MAX_DETOURS: u64 = 3;

#[test]
fn random_learners_find_no_defect() {
    let count = std::env::var("SHORE_LEARNERS").map_or(1, |count| count.parse().expect("a number"));
    check_all(|_, entry| play_all(entry, count));
}

/// Reports each defect once, with the shortest run that shows it.
fn play_all(entry: &Entry, count: u64) -> Result<(), String> {
    let lesson = Rc::new(Lesson::parse(&entry.file).map_err(|error| error.to_string())?);
    let started = start(&lesson, 1)?;
    let mut defects: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for seed in 0..count {
        let mut learner = Learner {
            entry,
            lesson: &lesson,
            timeline: Timeline::new(started.world().clone(), started.watcher().clone(), u64::MAX, || 0),
            random: Random::stream(seed, &entry.name),
            unused_actions: Vec::new(),
            repairs: Vec::new(),
            ticked: 0,
            detours: Vec::new(),
        };
        if let Err(defect) = learner.play() {
            let shortest = defects.entry(defect).or_insert_with(|| learner.detours.clone());
            if learner.detours.len() < shortest.len() {
                *shortest = learner.detours;
            }
        }
    }
    let lines = defects.iter().map(|(defect, detours)| format!("\n  {defect}\n    after {}", detours.join("; ")));
    if defects.is_empty() { Ok(()) } else { Err(lines.collect()) }
}

struct Learner<'a> {
    entry: &'a Entry,
    lesson: &'a Lesson,
    timeline: Timeline<Progress>,
    random: Random,
    /// The actions that have not ticked a task yet.
    unused_actions: Vec<String>,
    /// The actions that undo the learner's detours.
    repairs: Vec<String>,
    /// The number of tasks that are done, which is the index of the current one.
    ticked: usize,
    detours: Vec<String>,
}

/// A defect of the lesson.
type Outcome = Result<(), String>;

impl<'a> Learner<'a> {
    fn play(&mut self) -> Outcome {
        let tasks = self.tasks();
        let count = 1 + self.random.below(MAX_DETOURS);
        let detour_tasks: Vec<usize> = (0..count).map(|_| self.random.below(tasks.len() as u64) as usize).collect();
        for (index, task) in tasks.into_iter().enumerate() {
            for _ in detour_tasks.iter().filter(|detour_task| **detour_task == index) {
                self.take_detour()?;
            }
            // The learner can run a program of an earlier task at any time.
            if !self.lesson.text.header.samples.is_empty() {
                self.repairs.extend(task.solution.iter().cloned());
            }
            self.do_task(index, task)?;
            if self.is_open(index) {
                for repair in std::mem::take(&mut self.repairs) {
                    self.act(&repair);
                }
                self.do_task(index, task)?;
            }
            if self.is_open(index) {
                return Err(format!("task {} is a dead end without a message: {}", index + 1, task.text));
            }
        }
        self.check_pages()
    }

    fn do_task(&mut self, index: usize, task: &TaskText) -> Outcome {
        self.wait(Duration::from_secs(1), Some(index))?;
        for line in &task.solution {
            if self.is_open(index) {
                self.act(line);
                self.wait(Duration::from_secs(1), Some(index))?;
            }
        }
        self.wait(Duration::from_secs(45 + 15 * u64::from(task.speed.unwrap_or(1))), Some(index))
    }

    fn take_detour(&mut self) -> Outcome {
        let choices = self.visible_actions();
        let mut seconds = self.random.below(4);
        if self.random.percent(20) {
            seconds = 60 + self.random.below(120);
            self.detours.push(format!("waiting {seconds} s in task {}", self.ticked + 1));
        } else {
            let (action, repair) = choices[self.random.below(choices.len() as u64) as usize].clone();
            self.detours.push(format!("`{action}` in task {}", self.ticked + 1));
            self.act(&action);
            self.repairs.extend(repair);
        }
        self.wait(Duration::from_secs(seconds), None)
    }

    /// The page shows an error for an action that is refused, so that is no defect.
    fn act(&mut self, line: &str) {
        let mut addressed: AddressedAction = line.parse().expect(line);
        // A dialog replaces a name that is taken.
        if let Action::Add(client @ (ClientSpec::Consumer(_) | ClientSpec::Processor(_))) = &mut addressed.action
            && self.lesson.text.header.samples.is_empty()
            && self.timeline.world().snapshot().actors.iter().any(|actor| actor.name == client.name())
        {
            client.set_name(String::new());
        }
        if self.timeline.input(Input::Act(addressed)).is_ok() {
            self.unused_actions.push(line.to_owned());
        }
    }

    /// Ends early after a failure, or when the task with this index is done.
    fn wait(&mut self, time: Duration, task: Option<usize>) -> Outcome {
        let end = self.timeline.world().now() + time;
        while self.timeline.world().now() < end && self.is_open(task.unwrap_or(self.ticked)) {
            self.timeline.advance(self.timeline.world().now() + CHECK_INTERVAL);
            self.check_ticks()?;
            self.check_figures(&self.timeline.watcher().report().status)?;
        }
        Ok(())
    }

    fn is_open(&self, index: usize) -> bool {
        let progress = self.timeline.watcher();
        self.ticked == index && !progress.is_done() && progress.report().failure.is_none()
    }

    /// Each task that asks for an action uses up one action of that kind.
    fn check_ticks(&mut self) -> Outcome {
        let report = self.timeline.watcher().report();
        let earlier_steps = &self.lesson.text.steps[..report.step];
        let ticked = earlier_steps.iter().map(|step| step.tasks.len()).sum::<usize>() + report.task;
        for task in &self.tasks()[self.ticked..ticked] {
            self.ticked += 1;
            if task.solution.is_empty() || task.text.starts_with("Wait") {
                continue;
            }
            let exact = self.unused_actions.iter().position(|action| task.solution.contains(action));
            let similar = self.unused_actions.iter().position(|action| is_asked_for(task, action));
            let Some(index) = exact.or(similar) else {
                return Err(format!("task {} is ticked by something else: {}", self.ticked, task.text));
            };
            // One dialog can do this task together with a later one.
            let later_tasks = &self.tasks()[self.ticked..];
            if exact.is_some() || !later_tasks.iter().any(|later| later.solution.contains(&self.unused_actions[index]))
            {
                self.unused_actions.remove(index);
            }
        }
        Ok(())
    }

    fn check_pages(&self) -> Outcome {
        for (number, page) in (1..).zip(&self.timeline.watcher().report().pages) {
            self.check_figures(&page.text)?;
            if let Some(index) = page.callouts.iter().position(Option::is_none) {
                return Err(format!("callout {} of page {number} has no target", index + 1));
            }
        }
        Ok(())
    }

    /// A fact without a value is `none`.
    fn check_figures(&self, text: &str) -> Outcome {
        let has_none = |part: &&str| part.split([' ', '`']).any(|word| word == "none");
        let mut parts = text.split(['.', ',', '\n']).filter(has_none);
        match parts.find(|part| !self.entry.file.contains(part.trim())) {
            Some(part) => Err(format!("a figure has no value: {part}")),
            None => Ok(()),
        }
    }

    fn tasks(&self) -> Vec<&'a TaskText> {
        self.lesson.text.steps.iter().flat_map(|step| &step.tasks).collect()
    }

    /// The actions of all tasks, and those of the controls that the lesson shows or highlights. Each comes with the
    /// action that undoes it, if there is one.
    fn visible_actions(&self) -> Vec<(String, Option<String>)> {
        let shows = |control| self.lesson.text.header.controls.contains(&control);
        let highlights = |name: &str| self.entry.file.contains(&format!("highlight: control:{name}\n"));
        let solutions: Vec<&String> = self.tasks().into_iter().flat_map(|task| &task.solution).collect();
        let uses = |verb: &str| solutions.iter().any(|line| verb_of(line) == verb);
        // The command of a later step is not on the page yet.
        let reached_steps = self.lesson.text.steps.iter().take(self.timeline.watcher().report().step + 1);
        let reached: Vec<&String> =
            reached_steps.flat_map(|step| &step.tasks).flat_map(|task| &task.solution).collect();
        let is_visible = |line: &&String| verb_of(line) != "type" || reached.contains(line);
        let mut actions: Vec<String> = solutions.iter().copied().filter(is_visible).cloned().collect();
        let snapshot = self.timeline.world().snapshot();
        for node in &snapshot.nodes {
            let id = node.id;
            let has_panel = highlights("stop") || node.is_broker && node.zone.is_some();
            let has_power =
                if node.is_broker { shows(Control::Power) || has_panel } else { shows(Control::Controllers) };
            if has_power {
                let verb = if node.state == NodeState::Down { "start-node" } else { "kill-node" };
                actions.push(format!("{verb} node={id}"));
            }
            if node.is_broker && highlights("stop") {
                actions.push(format!("stop-node node={id}"));
            }
            if node.is_broker && shows(Control::Faults) {
                let next = id.0 % self.lesson.text.header.brokers as i32 + 1;
                actions.extend([format!("isolate of={id}"), format!("fill-disk node={id}")]);
                actions.push(format!("cut-link from={id} to={next}"));
            }
        }
        for actor in &snapshot.actors {
            let name = &actor.name;
            let has_panel = ["crash", "remove", "pause-fetching", "seek"].into_iter().any(highlights) || uses("vanish");
            match actor.state {
                ActorState::Consumer { paused, .. } if has_panel => {
                    let toggle = if paused { "resume-consumer" } else { "pause-consumer" };
                    actions.extend(["vanish", "stop", toggle].map(|verb| format!("{verb} actor={name}")));
                }
                ActorState::Producer { .. } if highlights("lose-response") => {
                    actions.push(format!("drop-connections from={name} responses=1"));
                }
                ActorState::Producer { .. } if uses("fail-request") => {
                    actions.push(format!("drop-connections from={name} responses=1"));
                    actions.push(format!("fail-request error=NOT_ENOUGH_REPLICAS api=Produce client={name}"));
                }
                _ => {}
            }
        }
        // The learner changes a value that a dialog suggests.
        let edits = [("send", "value=other"), ("send", "key=other"), ("add-consumer", "group=other")];
        let edits = edits.into_iter().chain([("create-topic", "name=other"), ("create-partitions", "total=5")]);
        for (verb, field) in edits.filter(|_| self.lesson.text.header.samples.is_empty()) {
            let name = field_name(field);
            for line in solutions.iter().filter(|line| verb_of(line) == verb && !line.contains('"')) {
                let others = line.split(' ').filter(|word| field_name(word) != name);
                actions.push(Vec::from_iter(others.chain([field])).join(" "));
            }
        }
        actions.into_iter().map(|action| (action.clone(), repair_of(&action))).collect()
    }
}

/// Whether an action has the verb of the solution, and each of its values that the task names.
fn is_asked_for(task: &TaskText, action: &str) -> bool {
    let is_separator = |character: char| !character.is_alphanumeric() && !"-_".contains(character);
    let is_named = |field: &&str| {
        let (name, value) = field.split_once('=').unwrap_or_default();
        let is_target = ["node", "actor", "from", "topic", "group", "key", "value", "partition"].contains(&name);
        is_target && task.text.split(is_separator).any(|word| word == value)
    };
    task.solution.iter().any(|line| {
        let has_field = |field| action.split(' ').any(|word| word == field);
        let heals_all_links = verb_of(line) == "heal-link" && verb_of(action) == "reconnect";
        heals_all_links || (verb_of(line) == verb_of(action) && line.split(' ').filter(is_named).all(has_field))
    })
}

fn repair_of(action: &str) -> Option<String> {
    let (verb, fields) = action.split_once(' ')?;
    let opposite = match verb {
        "kill-node" | "stop-node" => "start-node",
        "isolate" => "reconnect",
        "fill-disk" => "heal-disk",
        "cut-link" => "heal-link",
        "pause-consumer" => "resume-consumer",
        _ => return None,
    };
    Some(format!("{opposite} {}", fields.replace(" oneway=false", "")))
}

fn verb_of(action: &str) -> &str {
    action.split(' ').next().unwrap_or_default()
}

fn field_name(field: &str) -> &str {
    field.split('=').next().unwrap_or_default()
}
