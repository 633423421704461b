//! The history of a simulated world: a [`timeline`] rewinds and forks it, and a [`recording`] stores one of its runs.
//!
//! A world is determined by its seed and its inputs. The page's world contains its disks and clients, so nothing else
//! decides what happens. A *timeline* records the inputs and keeps clones of the world. It reaches any point in its
//! history by replaying the inputs from the nearest earlier clone. A change to the history forks a new *branch*, which
//! the page labels "Run 2", "Run 3" and so on.
//!
//! A *recording* is the initial state and the inputs of one branch. "Share" puts it into a link or a file. Its version
//! increases when the same inputs give another run; a test with the hash of a fixed run enforces that.
//!
//! A [`reload`] of the page is an input too. The page then continues at once with a new timeline, and a [`rebuild`]
//! replays the earlier history in the background.

pub mod faults;
pub mod rebuild;
pub mod recording;
pub mod reload;
pub mod timeline;
