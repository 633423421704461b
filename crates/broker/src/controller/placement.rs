//! Placement: which brokers hold the replicas of a partition.

use shore_base::{MapValues, Random, SmallMap, SmallSort, Uuid};
use shore_wire::error::ErrorCode;
use shore_wire::records::metadata::{MetadataRecord, PartitionRecord};

use super::partition_change::NO_LEADER;
use super::{ApiError, Controller, MAX_RECORDS_PER_BATCH, too_many_records};
use crate::image::MetadataImage;

/// Places replicas like Kafka's `StripedReplicaPlacer`. First replicas go round-robin over the racks, and over the live
/// brokers within a rack. A partition's other replicas go to the following racks.
struct Placer {
    random: Random,
    /// Sorted by name until the first shuffle. All brokers without a rack share one unnamed rack.
    racks: Vec<Rack>,
    /// The rack of the next partition.
    start: usize,
    /// The number of unfenced brokers.
    live: usize,
    /// The number of partitions placed since the last shuffle.
    placed: usize,
}

#[derive(Default)]
struct Rack {
    live: Ring,
    fenced: Ring,
}

/// A round-robin list of brokers. Each partition starts one broker further.
#[derive(Default)]
struct Ring {
    brokers: Vec<i32>,
    start: usize,
    /// How many of these brokers the current partition has taken.
    taken: usize,
}

impl Ring {
    fn next(&mut self) -> Option<i32> {
        let next = (self.taken < self.brokers.len()).then(|| (self.start + self.taken) % self.brokers.len())?;
        self.taken += 1;
        Some(self.brokers[next])
    }

    fn begin_partition(&mut self) {
        if self.taken > 0 {
            self.start = (self.start + 1) % self.brokers.len();
            self.taken = 0;
        }
    }
}

impl Placer {
    fn new(image: &MetadataImage, mut random: Random) -> Self {
        let mut racks: SmallMap<Option<&str>, Rack> = SmallMap::new();
        for (&id, broker) in &image.brokers {
            let rack = racks.entry(broker.rack.as_deref()).or_default();
            let ring = if broker.fenced { &mut rack.fenced } else { &mut rack.live };
            ring.brokers.push(id);
        }
        let mut racks: Vec<Rack> = racks.into_values().collect();
        for ring in racks.iter_mut().flat_map(|rack| [&mut rack.live, &mut rack.fenced]) {
            ring.start = random.below(ring.brokers.len() as u64) as usize;
        }
        let start = random.below(racks.len() as u64) as usize;
        let live = racks.iter().map(|rack| rack.live.brokers.len()).sum();
        Self { random, racks, start, live, placed: 0 }
    }

    /// Places a partition. There must be a live broker, and at least `factor` brokers.
    fn place(&mut self, factor: usize) -> Vec<i32> {
        // After this many partitions, the assignments would repeat.
        if self.placed == self.live {
            self.shuffle();
        }
        for ring in self.racks.iter_mut().flat_map(|rack| [&mut rack.live, &mut rack.fenced]) {
            ring.begin_partition();
        }
        let racks = self.racks.len();
        let order = (0..racks).map(|index| (self.start + index) % racks);
        let first = order.clone().find_map(|rack| Some((rack, self.racks[rack].live.next()?)));
        let (first_rack, leader) = first.expect("a live broker");
        let mut replicas = vec![leader];
        // The first round skips the leader's rack.
        let first_round = order.clone().filter(|&rack| rack != first_rack);
        for rack in first_round.chain(order.cycle()) {
            if replicas.len() == factor {
                break;
            }
            let rack = &mut self.racks[rack];
            replicas.extend(rack.live.next().or_else(|| rack.fenced.next()));
        }
        self.start = (self.start + 1) % racks;
        self.placed += 1;
        replicas
    }

    fn shuffle(&mut self) {
        let random = &mut self.random;
        shuffle(&mut self.racks, random);
        for rack in &mut self.racks {
            shuffle(&mut rack.live.brokers, random);
            shuffle(&mut rack.fenced.brokers, random);
        }
        self.placed = 0;
    }
}

fn shuffle<T>(items: &mut [T], random: &mut Random) {
    for last in (1..items.len()).rev() {
        items.swap(last, random.below(last as u64 + 1) as usize);
    }
}

impl Controller {
    /// Chooses the replicas of new partitions.
    pub(super) fn place(&self, partitions: usize, factor: usize) -> Result<Vec<Vec<i32>>, ApiError> {
        let registered = self.image.brokers.len();
        let reject = |message: String| {
            let message = format!("Unable to replicate the partition {factor} time(s): {message}");
            Err((ErrorCode::InvalidReplicationFactor, message))
        };
        if self.image.live_brokers().next().is_none() {
            return reject("All brokers are currently fenced.".to_owned());
        }
        if factor > registered {
            return reject(format!(
                "The target replication factor of {factor} cannot be reached because only {registered} broker(s) are \
                 registered or some brokers have all their log directories cordoned."
            ));
        }
        if partitions > MAX_RECORDS_PER_BATCH {
            return Err(too_many_records());
        }
        let random = Random::stream(self.node.seed, &format!("placement at offset {}", self.end));
        let mut placer = Placer::new(&self.image, random);
        let placed: Vec<Vec<i32>> = (0..partitions).map(|_| placer.place(factor)).collect();
        if placed.iter().any(|replicas| !replicas.iter().any(|&id| self.image.is_active(id))) {
            return reject("All brokers are currently fenced or in controlled shutdown.".to_owned());
        }
        Ok(placed)
    }

    /// Checks the replicas for a partition. `factor` is the number of replicas of the topic's other partitions.
    pub(super) fn check_assignment(
        &self,
        partition: i32,
        replicas: &[i32],
        factor: Option<usize>,
    ) -> Result<(), ApiError> {
        self.check_replicas(replicas, factor)?;
        if !replicas.iter().any(|&id| self.image.is_active(id)) {
            let message = format!(
                "All brokers specified in the manual partition assignment for partition {partition} are fenced or in \
                 controlled shutdown."
            );
            return Err((ErrorCode::InvalidReplicaAssignment, message));
        }
        Ok(())
    }

    /// Checks the replicas of a partition, whether or not one of their brokers is active.
    pub(super) fn check_replicas(&self, replicas: &[i32], factor: Option<usize>) -> Result<(), ApiError> {
        let invalid = |message: String| Err((ErrorCode::InvalidReplicaAssignment, message));
        if replicas.is_empty() {
            return invalid("The manual partition assignment includes an empty replica list.".to_owned());
        }
        let mut sorted = replicas.to_vec();
        sorted.small_sort();
        if let Some(replica) = sorted.iter().find(|replica| !self.image.brokers.contains_key(replica)) {
            return invalid(format!(
                "The manual partition assignment includes broker {replica}, but no such broker is registered."
            ));
        }
        if let Some(repeated) = sorted.windows(2).find(|pair| pair[0] == pair[1]) {
            return invalid(format!(
                "The manual partition assignment includes the broker {} more than once.",
                repeated[0]
            ));
        }
        if let Some(factor) = factor.filter(|&factor| factor != replicas.len()) {
            return invalid(format!(
                "The manual partition assignment includes a partition with {} replica(s), but this is not \
                 consistent with previous partitions, which have {factor} replica(s).",
                replicas.len()
            ));
        }
        Ok(())
    }
}

/// Returns the record of a new partition. Its ISR has the replicas that are neither fenced nor in controlled shutdown,
/// and the first of them leads.
pub(super) fn partition_record(
    topic_id: Uuid,
    partition: i32,
    replicas: &[i32],
    image: &MetadataImage,
) -> MetadataRecord {
    let isr: Vec<i32> = replicas.iter().copied().filter(|&id| image.is_active(id)).collect();
    MetadataRecord::Partition(PartitionRecord {
        partition,
        topic_id,
        replicas: replicas.to_vec(),
        leader: isr.first().copied().unwrap_or(NO_LEADER),
        isr,
        leader_epoch: 0,
        partition_epoch: 0,
        directories: replicas.iter().map(|&id| image.directory_of(id)).collect(),
        ..PartitionRecord::default()
    })
}

#[cfg(test)]
mod tests {
    use shore_wire::records::metadata::RegisterBrokerRecord;

    use super::*;

    #[test]
    fn partitions_spread_over_racks_and_live_brokers() {
        // Brokers 1 to 6: the rack and whether the broker is fenced.
        let brokers = [("a", false), ("a", false), ("b", false), ("b", false), ("c", false), ("c", true)];
        let mut image = MetadataImage::default();
        for (id, (rack, fenced)) in (1..).zip(brokers) {
            let rack = Some(rack.to_owned());
            image.apply(&MetadataRecord::RegisterBroker(RegisterBrokerRecord {
                broker_id: id,
                rack,
                fenced,
                ..RegisterBrokerRecord::default()
            }));
        }
        let rack_of = |id: &i32| brokers[*id as usize - 1].0;
        for seed in 0..20 {
            let mut placer = Placer::new(&image, Random::stream(seed, "placement"));
            let placed: Vec<Vec<i32>> = (0..60).map(|_| placer.place(3)).collect();
            for replicas in &placed {
                let mut racks: Vec<&str> = replicas.iter().map(rack_of).collect();
                racks.sort();
                assert_eq!(racks, ["a", "b", "c"], "{replicas:?}");
                assert_ne!(replicas[0], 6, "a fenced broker leads {replicas:?}");
            }
            for broker in 1..=5 {
                let led = placed.iter().filter(|replicas| replicas[0] == broker).count();
                assert!((5..=25).contains(&led), "broker {broker} leads {led} of 60 partitions with seed {seed}");
            }
            assert_eq!(placer.place(6).len(), 6);
        }
    }
}
