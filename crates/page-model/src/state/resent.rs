//! Which records this page has sent again.

use std::collections::BTreeSet;
use std::rc::Rc;

use shore_base::Collect;
use shore_view::message::Screen;

use super::record_tools::PartitionOffset;

/// The marks are a part of the history: they are hidden before their time, and in branches that have forked earlier.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ResentRecords(Vec<Mark>);

#[derive(Clone, Debug, PartialEq)]
struct Mark {
    topic_id: Rc<str>,
    branch: u32,
    at_micros: u64,
    offsets: Vec<PartitionOffset>,
}

impl ResentRecords {
    /// The marked records of a topic at the point in time that the screen shows.
    pub fn of(&self, screen: &Screen, topic: &str) -> BTreeSet<PartitionOffset> {
        let Some(topic) = screen.topic(topic) else { return BTreeSet::new() };
        let shown = self.0.iter().filter(|mark| mark.topic_id == topic.id && mark.has_happened(screen));
        shown.flat_map(|mark| mark.offsets.iter().copied()).collect_set()
    }

    pub(super) fn add(&mut self, screen: &Screen, topic: &str, offsets: Vec<PartitionOffset>) {
        if let Some(topic) = screen.topic(topic) {
            let branch = screen.history.branch;
            self.0.push(Mark { topic_id: topic.id.clone(), branch, at_micros: screen.clock.now_micros, offsets });
        }
    }
}

impl Mark {
    fn has_happened(&self, screen: &Screen) -> bool {
        let history = &screen.history;
        let parent = |&(number, micros): &(u32, u64)| {
            let (parent, fork_micros) = history.branches.iter().find(|branch| branch.number == number)?.parent?;
            Some((parent, fork_micros.min(micros)))
        };
        let mut ancestry = std::iter::successors(Some((history.branch, screen.clock.now_micros)), parent);
        ancestry.any(|(branch, until_micros)| branch == self.branch && self.at_micros <= until_micros)
    }
}

#[cfg(test)]
mod tests {
    use shore_view::message::{Branch, History, Topic};

    use super::*;

    fn screen(branch: u32, now_micros: u64) -> Screen {
        let parents = [(1, None), (2, Some((1, 5))), (3, Some((1, 20)))];
        let branches = parents.map(|(number, parent)| Branch { number, parent, end_micros: 30 }).into();
        let topics = vec![Rc::new(Topic { name: "dead".into(), ..Topic::default() })];
        let history = Rc::new(History { branch, branches, ..History::default() });
        let mut screen = Screen { topics, history, ..Screen::default() };
        screen.clock.now_micros = now_micros;
        screen
    }

    #[test]
    fn a_mark_is_shown_wherever_it_has_happened() {
        let mut resent = ResentRecords::default();
        resent.add(&screen(1, 10), "dead", vec![(0, 7)]);
        for (branch, now_micros, is_shown) in [(1, 9, false), (1, 30, true), (2, 30, false), (3, 30, true)] {
            let offsets = resent.of(&screen(branch, now_micros), "dead");
            assert_eq!(offsets.contains(&(0, 7)), is_shown, "in branch {branch} at {now_micros}");
        }
    }
}
