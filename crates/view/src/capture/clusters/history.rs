//! The history of a record across both clusters: that of its original, and those of all copies of that.

use shore_base::SmallSort;
use shore_ledger::{Ledger, RecordEvent, RecordId};
use shore_sim::{Side, World};

use crate::capture::{Observer, ledger, record_history};
use crate::message::RecordHistory;
use crate::text::{self, format_number};

/// Adds the steps in the other cluster to the history of a record, if the record is an original or a copy.
pub fn extend(history: &mut RecordHistory, side: Side, world: &World, observer: &Observer) -> Option<()> {
    let name = |side| world.cluster_name(side).unwrap_or_default();
    let record = &history.record;
    let (partition, offset) = record.partition.zip(record.offset)?;
    let (source, topic, original) = match original_of(ledger(world.side(side)), &record.topic, partition, offset) {
        Some((topic, original)) => (side.other(), topic, original),
        None => (side, &*record.topic, offset),
    };
    let [source_ledger, target_ledger] = [source, source.other()].map(|side| ledger(world.side(side)));
    let (.., copies) = target_ledger.copies().find(|(name, index, _)| ***name == *topic && *index == partition)?;
    let steps_of = |side: Side, id: RecordId| {
        let history = record_history::history(id, ledger(world.side(side)), observer.side(side).last_nodes());
        let steps = history.into_iter().flat_map(|history| history.steps);
        steps.map(move |(micros, step)| (micros, format!("In {}: {step}", name(side))))
    };
    let original_id = source_ledger.record_at(topic, partition, original).map(|(id, _)| id);
    // A record that its cluster has lost is not the one at its former offset.
    if source == side && original_id != Some(record.id) {
        return None;
    }
    let mut steps: Vec<_> = original_id.into_iter().flat_map(|id| steps_of(source, id)).collect();
    let mut repeating_groups = Vec::new();
    for (id, entry) in copies.copies_of(original).filter_map(|it| target_ledger.record_at(&copies.topic, partition, it))
    {
        let from = format!("offset {} of {}", format_number(original), text::partition(topic, partition));
        let read = format!("MirrorMaker read it at {from}, and sent a copy to {}.", copies.topic);
        steps.push((entry.sent_at.as_micros(), read));
        steps.extend(steps_of(source.other(), id).skip(1));
        for (at, event) in entry.details.iter().flat_map(|details| &details.events) {
            if let RecordEvent::Handled { group, .. } = event
                && source_ledger.handled(group, topic, partition).is_some_and(|handled| handled.contains(original))
                && !repeating_groups.contains(group)
            {
                repeating_groups.push(group.clone());
                steps.push((at.as_micros(), format!("The group {group} has now handled it in both clusters.")));
            }
        }
    }
    if let Some((_, failover)) =
        world.failover().filter(|(from, it)| *from == source && record.sent_micros <= it.at.as_micros())
    {
        let clients = format!("{} failed, and its clients moved to {}.", name(source), name(source.other()));
        steps.push((failover.at.as_micros(), clients));
    }
    if original >= copies.next_original {
        steps.push((world.now().as_micros(), format!("It has not been copied to {}.", name(source.other()))));
    }
    steps.small_sort_by_key(|(micros, _)| *micros);
    history.steps = steps.into_iter().map(|(micros, step)| (micros, step.into())).collect();
    Some(())
}

/// The topic and the offset in the other cluster, if this record is a copy.
fn original_of<'a>(ledger: &'a Ledger, topic: &str, partition: i32, offset: i64) -> Option<(&'a str, i64)> {
    let mut candidates = ledger.copies().filter(|(_, index, copies)| *index == partition && *copies.topic == *topic);
    candidates.find_map(|(name, _, copies)| Some((&**name, copies.originals_of(offset..offset + 1).next()?.start)))
}
