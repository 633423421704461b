//! Lessons: interactive tutorials on a running cluster.
//!
//! A lesson is a text file in `lessons/` ([`Lesson::parse`]). It begins with a cluster in a known state. Each step asks
//! the learner to reach goals, which are conditions on the state of the cluster ([`goal`]). How they are reached does
//! not matter. [`Play`] runs a lesson.

mod facts;
pub mod goal;
mod lesson;
mod library;
mod play;
mod records;

pub use lesson::{Lesson, LessonError, Prediction, Step};
pub use library::{Chapter, LESSONS, chapters, find, programs, title};
pub use play::{Play, Progress};
