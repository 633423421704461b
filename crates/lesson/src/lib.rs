//! Lessons: interactive tutorials on a running cluster. docs/writing/lessons.md describes their files.
//!
//! A [`Lesson`] begins with a cluster in a known state. Each of its steps has tasks, which are checked by conditions on
//! the state of the cluster ([`goal`]). [`Play`] runs a lesson, and a [`Course`] has all lessons, the chapter reviews
//! and the glossary. A [`challenge`] has guarantees instead of steps, and an [`incident`] has alerts.
//!
//! The build joins the files of `lessons/` into `lessons.txt`, which the page fetches when it first needs a text. A
//! lesson runs in a worker of its own, in memory. This crate parses the file, and its `Play` watches the timeline: it
//! checks the current task, and fills in the figures and callouts of each page when that page is reached. It rewinds
//! with the clock. The page's worker pauses the clock after a step and plays solutions.
//!
//! The learner's choices (page, predictions, hints) do not rewind. They are `Notes` in
//! `crates/page-model/src/state/learner.rs`. A reload restores them, and replays a recording of the run. Callouts find their
//! elements by the attribute `data-anchor`.
//!
//! A teacher's own lesson is in its link. With `?embed`, the page waits for a click before it loads the wasm, and uses
//! no storage.

pub mod challenge;
mod client_settings;
pub mod code;
mod course;
mod figure;
pub mod goal;
pub mod incident;
mod kind;
mod lesson;
mod near_miss;
mod play;
pub mod practice;
mod recap;
mod renamed;
mod search;
mod syntax;
mod target;
mod template;
mod terms;
mod topologies;

pub use client_settings::{ClientSettings, Spelling};
pub use code::Library;
pub use course::{Chapter, Course, CourseError, Entry, Question, Term};
pub use figure::{Figure, SecurityPart};
pub use kind::Kind;
pub use lesson::{CodeFocus, ConfigNote, Header, Lesson, LessonText, StepText, TaskText, split_detail};
pub use play::{NotPermitted, Page, Play, Progress, ProgressReport, Solver};
pub use recap::{Check, Recap};
pub use renamed::{RENAMED_LESSONS, current_name};
pub use syntax::{Choice, LessonError};
pub use target::{Control, Drawer};
pub use terms::UnexplainedTerms;
