//! The messages about projects, their runs and their comparisons.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_experiment::compare::Results;
use shore_experiment::project::RunSummary;
use shore_experiment::scenario::ClusterSettings;

/// The programs of a project and the configs of its applications, by their keys in `www/projects.js`.
pub type EditorEntries = Vec<(String, String)>;

/// A command about the project as a whole. The first two also work without a running cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProjectCommand {
    /// Writes the store of a new project. The response is [`ProjectUpdate::Created`].
    Create { name: String, origin: Origin },
    /// The response is a file to download.
    SaveFile { name: String, editor: EditorEntries },
    /// Puts another run on the stage. If the current one could not be opened again, that happens in a new project.
    Begin(RunChoice),
    /// The response is [`ProjectDetails::Runs`].
    ListRuns,
    /// The response is that of a query for [`Share`](shore_view::message::Share).
    ShareRun(u32),
    /// The response is [`ProjectDetails::Scenario`], for this run or else the current one.
    ReadScenario(Option<u32>),
    /// Stores an encoded [`SavedComparison`] under its id.
    KeepComparison(u32, Vec<u8>),
}

/// The contents of a new project.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Origin {
    /// A script, whose comments can describe a comparison.
    Script(Rc<str>),
    /// The worker's own cluster.
    Copy,
    File(Vec<u8>),
}

/// Which run begins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunChoice {
    /// Replays a stored run up to its end.
    Stored(u32),
    /// A new run with the set-up and the faults of a stored one.
    Again(u32),
    /// A new run with the set-up that the stage has now, and these changes.
    SameSetUp(ClusterSettings),
    /// A new run that starts as the first one did.
    FromStart,
}

/// A message from the worker that runs a project.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum ProjectUpdate {
    Created(NewProject),
    /// What the project has stored, by id. It follows [`FromWorker::Opened`](super::FromWorker::Opened).
    Comparisons(Vec<(u32, SavedComparison)>),
}

/// The response to a [`ProjectCommand`] that reads something.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum ProjectDetails {
    /// Newest first.
    Runs(Rc<[RunSummary]>),
    Scenario(RunScenario),
}

/// Two texts of a [`Scenario`](shore_experiment::scenario::Scenario).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunScenario {
    /// It has no steps.
    pub stage: Rc<str>,
    pub run: Rc<str>,
}

/// A store that the worker has written. It becomes a project when the page adds it to its list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewProject {
    pub store: String,
    /// Empty if the page must choose one.
    pub name: String,
    /// `None` if it gets those of the cluster that it is from.
    pub editor: Option<EditorEntries>,
    /// The script that it starts with.
    pub script: Option<Rc<str>>,
}

/// A comparison, as the store of its project has it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedComparison {
    /// The text of a [`Comparison`](shore_experiment::compare::Comparison). Empty if it was deleted.
    pub text: Rc<str>,
    /// Its set-up is not that of the stage.
    pub has_own_set_up: bool,
    pub selection: ComparisonSelection,
    /// An encoded [`SavedResults`], which another version may not be able to read.
    pub results: Vec<u8>,
}

/// Whether a reload returns to a comparison. The first two are encoded like the `bool` of earlier versions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ComparisonSelection {
    #[default]
    Other,
    /// The Compare view is open, and shows it.
    Shown,
    /// The Compare view will show it when it is opened.
    Current,
}

/// The version that has played a comparison, the text of that comparison, and its results.
pub type SavedResults = (u32, Rc<str>, Results);
