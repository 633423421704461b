//! The brokers of each rack, and how brokers are divided among racks.

use std::rc::Rc;

use shore_view::message::{Node, NodeState, Screen};

/// The brokers with the same `broker.rack`.
#[derive(Clone, Debug, PartialEq)]
pub struct Rack {
    /// `None` for the brokers without a rack.
    pub name: Option<Rc<str>>,
    /// Sorted by id, and never empty.
    pub brokers: Vec<Rc<Node>>,
}

/// The racks in the order of their first brokers.
pub fn of(screen: &Screen) -> Vec<Rack> {
    let mut racks: Vec<Rack> = Vec::new();
    for broker in screen.brokers() {
        match racks.iter_mut().find(|rack| rack.name == broker.rack) {
            Some(rack) => rack.brokers.push(broker.clone()),
            None => racks.push(Rack { name: broker.rack.clone(), brokers: vec![broker.clone()] }),
        }
    }
    racks
}

impl Rack {
    /// The ids of the brokers that are down, or of those that are not.
    pub fn broker_ids(&self, are_down: bool) -> Vec<i32> {
        let brokers = self.brokers.iter().filter(|broker| (broker.state == NodeState::Down) == are_down);
        brokers.map(|broker| broker.id).collect()
    }

    /// For how long all brokers of the rack have been down. `None` if any of them is not down.
    pub fn down_seconds(&self, now_micros: u64) -> Option<u64> {
        let seconds = self.brokers.iter().map(|broker| broker.down_seconds(now_micros));
        seconds.min().filter(|_| self.broker_ids(false).is_empty())
    }
}
