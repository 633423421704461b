//! Lessons: interactive tutorials on a running cluster. docs/LESSONS.md describes their files.
//!
//! A [`Lesson`] begins with a cluster in a known state. Each of its steps has tasks, which are checked by conditions on
//! the state of the cluster ([`goal`]). [`Play`] runs a lesson, and a [`Course`] has all lessons, the chapter reviews
//! and the glossary.

#![warn(missing_docs)]

mod course;
pub mod goal;
mod lesson;
mod near_miss;
mod play;
mod renamed;
mod syntax;
mod target;
mod template;

pub use course::{Chapter, Course, Entry, Question, Term};
pub use lesson::{ConfigNote, Header, Lesson, LessonText, StepText, TaskText};
pub use play::{Page, Play, Progress, ProgressReport, Solver};
pub use renamed::{RENAMED_LESSONS, current_name};
pub use syntax::{Choice, LessonError};
pub use target::{Control, Drawer};
