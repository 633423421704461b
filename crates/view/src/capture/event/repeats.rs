//! Turns the records that groups have handled twice into events, one for each burst.

use std::rc::Rc;

use shore_base::{Duration, Instant, SmallMap};
use shore_sim::World;

use super::EventLog;
use crate::message::{EventEntry, EventType, Group, Subject};
use crate::text;

/// A burst ends after this time without a repeated record.
const BURST_GAP: Duration = Duration::from_secs(5);

#[derive(Clone, Default)]
pub struct Repeats {
    /// The last burst of each group.
    bursts: SmallMap<Rc<str>, Burst>,
    last_id: u64,
}

#[derive(Clone, Copy)]
struct Burst {
    id: u64,
    /// The group's `handled_twice` before the burst. `total` is its value at `updated_at`.
    before: u64,
    total: u64,
    updated_at: Instant,
}

impl Repeats {
    pub fn report(&mut self, world: &World, groups: &[Rc<Group>], events: &mut EventLog) {
        let now = world.now();
        for group in groups {
            let last = self.bursts.get(&group.id).copied();
            let known = last.map_or(0, |burst| burst.total);
            if group.handled_twice <= known {
                continue;
            }
            let total = group.handled_twice;
            let burst = match last.filter(|burst| burst.updated_at + BURST_GAP > now) {
                Some(burst) => Burst { total, updated_at: now, ..burst },
                None => {
                    self.last_id += 1;
                    Burst { id: self.last_id, before: known, total, updated_at: now }
                }
            };
            self.bursts.insert(group.id.clone(), burst);
            let mut text = format!("Handled {} twice", text::count(total - burst.before, "record"));
            let mut instances = world.streams_instances().filter(|it| *it.settings.application_id == *group.id);
            if instances.any(|instance| instance.config.is_exactly_once) {
                text += ". Results of aborted transactions do not count";
            }
            let kind = EventType::HandledTwice { burst: burst.id };
            events.add_or_update(now, EventEntry::new(kind, Subject::Group(group.id.clone()), text));
        }
    }
}
