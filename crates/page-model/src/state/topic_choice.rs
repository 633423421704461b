//! Which of many topics the Brokers view draws, and how its list groups their names.

use std::rc::Rc;

use super::layout::columns::Priority;
use shore_view::message::{Group, Producer, Screen};

/// From this many topics on, the stage has a list of them.
const MIN_LISTED_TOPICS: usize = 4;
const MAX_PINNED_TOPICS: usize = 3;

/// The selection in the list of topics.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TopicChoice {
    /// The topic may not exist yet, or not any more.
    pub selected: Option<Rc<str>>,
    /// These stay on the stage, oldest first.
    pub pinned: Vec<Rc<str>>,
}

/// The part of a cluster that belongs to a [`TopicChoice`].
pub struct Excerpt {
    pub selected: Rc<str>,
    /// The selected, pinned and internal topics, and the clients of the selected one.
    pub screen: Screen,
    pub other_producers: Vec<Rc<Producer>>,
    pub other_groups: Vec<Rc<Group>>,
}

impl TopicChoice {
    /// `None` if the stage has room for all topics.
    pub fn excerpt(&self, screen: &Screen) -> Option<Excerpt> {
        let listed = screen.topics.iter().filter(|topic| !topic.internal);
        if listed.clone().count() < MIN_LISTED_TOPICS {
            return None;
        }
        let chosen = listed.clone().find(|topic| self.selected.as_ref() == Some(&topic.name));
        let selected = chosen.or_else(|| listed.min_by_key(|topic| Priority::of(topic, screen)))?.name.clone();
        let uses_selected = |group: &Rc<Group>| {
            let topics = group.topics();
            // A new group has no topics yet, and must not be hidden while it joins.
            topics.is_empty() || topics.contains(&selected) || group.writes_to(&selected)
        };
        let (groups, other_groups) = screen.groups.iter().cloned().partition(uses_selected);
        let (mut producers, other_producers): (Vec<_>, _) =
            screen.producers.iter().cloned().partition(|producer| producer.topics.contains(&selected));
        for producer in producers.iter_mut().filter(|producer| !producer.topic.is_empty()) {
            Rc::make_mut(producer).topic = selected.clone();
        }
        let mut screen = Screen { producers, groups, ..screen.clone() };
        screen.topics.retain(|topic| topic.internal || topic.name == selected || self.pinned.contains(&topic.name));
        Some(Excerpt { selected, screen, other_producers, other_groups })
    }

    /// A pin above the limit replaces the oldest one.
    pub(super) fn toggle_pin(&mut self, topic: Rc<str>) {
        if self.pinned.contains(&topic) {
            self.pinned.retain(|pinned| *pinned != topic);
        } else {
            self.pinned.push(topic);
        }
        if self.pinned.len() > MAX_PINNED_TOPICS {
            self.pinned.remove(0);
        }
    }
}

/// The heading of a topic in the list: the prefix that it shares with all names that have the same first word. It ends
/// in `.` or `-`, or is empty.
pub fn shared_prefix<'a>(name: &'a str, all: &[&str]) -> &'a str {
    let mut prefixes = name.match_indices(['.', '-']).map(|(index, _)| &name[..=index]);
    let Some(first_word) = prefixes.clone().next() else { return "" };
    let related: Vec<_> = all.iter().filter(|other| other.starts_with(first_word)).collect();
    let is_shared = |prefix: &&str| related.iter().all(|other| other.starts_with(prefix) && *other != prefix);
    prefixes.rfind(is_shared).filter(|_| related.len() > 1).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_grouped_by_their_shared_prefix() {
        let table = [
            ("orders", ""),
            ("page-views", ""),
            ("db.public.customers", "db.public."),
            ("db.public.products", "db.public."),
            ("words-input", "words-"),
            ("words-counts-changelog", "words-"),
            ("words-counts-repartition", "words-"),
            ("a-", ""),
            ("a-b", ""),
        ];
        let names = table.map(|(name, _)| name);
        assert_eq!(names.map(|name| (name, shared_prefix(name, &names))), table);
    }
}
