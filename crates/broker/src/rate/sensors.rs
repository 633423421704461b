//! The sensors of a node's clients.

use std::collections::BTreeMap;

use shore_base::{Duration, Instant};

/// Clients choose their ids, so they could create any number of sensors.
const MAX_SENSORS: usize = 10_000;

/// Sensors by name, each with its expiry time. They need no timer: each new sensor removes the expired ones.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sensors<T>(BTreeMap<String, (Instant, T)>);

impl<T: Default> Sensors<T> {
    /// Returns a sensor, which is new if it did not exist, and keeps it for at least `lifetime`.
    pub fn get(&mut self, now: Instant, name: &String, lifetime: Duration) -> &mut T {
        if !self.0.contains_key(name) {
            self.make_room(now);
            self.0.insert(name.clone(), (now, T::default()));
        }
        let (expiry, sensor) = self.0.get_mut(name).expect("the sensor exists");
        *expiry = (now + lifetime).max(*expiry);
        sensor
    }

    fn make_room(&mut self, now: Instant) {
        self.0.retain(|_, (expiry, _)| *expiry > now);
        if self.0.len() >= MAX_SENSORS
            && let Some((name, _)) = self.0.iter().min_by_key(|(_, (expiry, _))| *expiry)
        {
            let name = name.clone();
            self.0.remove(&name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sensors_are_bounded_and_expire() {
        let mut sensors = Sensors::<u8>::default();
        let second = Duration::from_secs(1);
        for number in 1..MAX_SENSORS {
            sensors.0.insert(format!("{number:05}"), (Instant::ZERO + second, 0));
        }
        *sensors.get(Instant::ZERO, &"busy".to_owned(), 2 * second) = 7;
        sensors.get(Instant::ZERO, &"one too many".to_owned(), second);
        assert_eq!(sensors.0.len(), MAX_SENSORS);
        sensors.get(Instant::ZERO + second, &"late".to_owned(), second);
        assert_eq!(sensors.0.len(), 2);
        assert_eq!(*sensors.get(Instant::ZERO + second, &"busy".to_owned(), second), 7);
    }
}
