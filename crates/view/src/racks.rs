//! The brokers of each rack, and how brokers are divided among racks.

use std::rc::Rc;

use crate::model::{Node, NodeState, Screen};

#[derive(Clone, Debug, PartialEq)]
pub struct Rack {
    /// `None` for the brokers without a rack.
    pub name: Option<Rc<str>>,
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

    /// For how long all its brokers have been down. `None` if one of them runs.
    pub fn down_seconds(&self, now_micros: u64) -> Option<u64> {
        let seconds = self.brokers.iter().map(|broker| broker.down_seconds(now_micros));
        seconds.min().filter(|_| self.broker_ids(false).is_empty())
    }
}

/// Gives neighbouring brokers the same rack, and each rack about the same number of them.
pub fn divide(brokers: &[i32], names: &[String]) -> Result<Vec<(i32, Option<String>)>, String> {
    if names.len() > brokers.len() {
        return Err(format!("{} racks need at least as many brokers; add brokers, or use fewer racks", names.len()));
    }
    if let Some((_, name)) = names.iter().enumerate().find(|(index, name)| names[..*index].contains(name)) {
        return Err(format!("the rack {name} is listed twice; give each rack its own name"));
    }
    let rack = |index: usize| names.get(index * names.len() / brokers.len()).cloned();
    Ok(brokers.iter().enumerate().map(|(index, broker)| (*broker, rack(index))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brokers_are_divided_evenly() {
        let cases = [
            (6, "a b c", Ok("aabbcc")),
            (4, "a b c", Ok("aabc")),
            (2, "", Ok("--")),
            (2, "a b c", Err("3 racks need at least as many brokers; add brokers, or use fewer racks")),
            (3, "a b a", Err("the rack a is listed twice; give each rack its own name")),
        ];
        for (brokers, names, expected) in cases {
            let names: Vec<String> = names.split_whitespace().map(Into::into).collect();
            let racks = divide(&Vec::from_iter(1..=brokers), &names);
            let text =
                racks.map(|racks| String::from_iter(racks.iter().map(|(_, rack)| rack.as_deref().unwrap_or("-"))));
            assert_eq!(text.as_deref().map_err(String::as_str), expected);
        }
    }
}
