//! Derives the partition counts of the internal topics from those of the inputs.

use std::collections::BTreeSet;

use shore_base::{Collect, SmallMap};

use super::{Subtopology, TopicId, TopicKind, Topology};

impl Topology {
    /// `counts` is indexed by topic, and has those of the external inputs. The errors start with Kafka's text.
    pub(crate) fn derive_partition_counts(&self, counts: &mut [i32]) -> Result<(), String> {
        for (id, topic) in self.topics.iter().enumerate() {
            if let TopicKind::Repartition { partitions, .. } = topic.kind {
                counts[id] = partitions.unwrap_or(0);
            }
        }
        // A node comes after its parents, so the count of at least one input is known when its sink is reached.
        for (id, node) in self.nodes.iter().enumerate() {
            if let Some(topic) = node.output_topic().filter(|topic| self.is_flexible(*topic)) {
                let writers = self.subtopologies.iter().filter(|subtopology| subtopology.nodes.contains(&id));
                counts[topic] = writers.map(|writer| writer.task_count(counts)).max().unwrap_or(1);
            }
        }
        for group in &self.copartitioned {
            self.copartition(group, counts)?;
        }
        for subtopology in self.subtopologies.iter().filter(|subtopology| !subtopology.is_global) {
            for changelog in subtopology.stores.iter().filter_map(|store| self.stores[*store].changelog) {
                counts[changelog] = subtopology.task_count(counts);
            }
        }
        Ok(())
    }

    fn copartition(&self, group: &BTreeSet<TopicId>, counts: &mut [i32]) -> Result<(), String> {
        let fixed = group.iter().filter(|topic| !self.is_flexible(**topic));
        let fixed: SmallMap<&str, i32> =
            fixed.map(|topic| (&*self.topics[*topic].name, counts[*topic])).collect_small_map();
        let largest = group.iter().map(|topic| counts[*topic]).max().unwrap_or(1);
        let wanted = fixed.values().next().copied().unwrap_or(largest);
        if fixed.values().any(|count| *count != wanted) {
            let listed: Vec<String> = fixed.iter().map(|(name, count)| format!("{name}={count}")).collect();
            return Err(format!(
                "Invalid topology: Topics not co-partitioned: [{{{}}}]. A join needs the same number of partitions on \
                 both sides. Call repartition() on the stream before the join, or use a globalTable.",
                listed.join(", ")
            ));
        }
        for topic in group {
            counts[*topic] = wanted;
        }
        Ok(())
    }

    fn is_flexible(&self, topic: TopicId) -> bool {
        matches!(self.topics[topic].kind, TopicKind::Repartition { partitions: None, .. })
    }
}

impl Subtopology {
    pub(crate) fn task_count(&self, counts: &[i32]) -> i32 {
        self.inputs.iter().map(|(topic, _)| counts[*topic]).max().filter(|_| !self.is_global).unwrap_or(0)
    }
}
