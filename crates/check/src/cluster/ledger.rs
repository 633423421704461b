//! Compares the world's ledger with the checker's counts and with the logs, at the end of a run.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use shore_ledger::WithLedger;
use shore_ledger::{Ledger, Outcome, Preview, RecordId};
use shore_sim::World;
use shore_wire::compress::MAX_DECOMPRESSED;

use super::is_application_client;
use crate::counts::Counts;

/// Returns the first difference.
pub(super) fn compare(world: &World, topics: &[&str], checker: &Counts) -> Result<(), String> {
    let ledger = world.ledger().expect("cluster runs keep a ledger");
    let mut copies = BTreeMap::new();
    for topic in topics {
        for partition in 0..world.leaders(topic).len() as i32 {
            // A leader can have a flipped bit that no read has met yet.
            if !count_copies(world, ledger, topic, partition, &mut copies)? && checker.flipped_bits > 0 {
                return Ok(());
            }
        }
    }
    // The checker does not count the records of Kafka Streams and of the registry.
    let all = ledger.records().counts(|stream| !is_application_client(&stream.producer));
    let in_topics = ledger.records().counts(|stream| topics.contains(&&*stream.topic));
    let is_duplicated = |copies: &&u32| **copies > 1;
    let figures = [
        ("sent", all.sent, checker.produced as i64),
        ("delivered", all.sent - all.pending - all.failed, checker.acknowledged as i64),
        ("stored", in_topics.in_log, copies.len() as i64),
    ];
    if let Some((name, ledger, found)) = figures.into_iter().find(|(_, ledger, found)| ledger != found) {
        return Err(format!("the ledger has {ledger} {name} records instead of {found}"));
    }
    // The ledger also counts duplicates that were deleted since.
    let duplicated = copies.values().filter(is_duplicated).count() as i64;
    if in_topics.duplicated < duplicated || (in_topics.removed == 0 && in_topics.duplicated > duplicated) {
        let entries = copies.iter().filter_map(|(&id, count)| Some((ledger.records().get(id)?, count)));
        let mut wrong =
            entries.filter(|(entry, count)| (entry.outcome() == Outcome::Duplicated) != is_duplicated(count));
        let events = wrong.find_map(|(entry, _)| Some(&entry.details.as_ref()?.events));
        return Err(format!("the ledger has {} duplicates instead of {duplicated}: {events:?}", in_topics.duplicated));
    }
    match copies.keys().find(|&&id| ledger.records().get(id).is_some_and(|entry| entry.outcome().is_lost())) {
        Some(id) => Err(format!("the ledger calls {id:?} lost, but a log has it")),
        None => Ok(()),
    }
}

/// Checks that the ledger knows each record of a leader's log, and counts how often the log has it. Returns whether
/// the whole log was readable.
fn count_copies(
    world: &World,
    ledger: &Ledger,
    topic: &str,
    partition: i32,
    copies: &mut BTreeMap<RecordId, u32>,
) -> Result<bool, String> {
    let known = ledger.partition(topic, partition);
    let Some((leader, log)) = known.and_then(|known| known.leader_log(world, partition)) else { return Ok(true) };
    // A new leader can have records that its predecessor had deleted. The ledger may have forgotten these records.
    let deleted_to = known.map_or(0, |known| known.deleted_to).max(log.start_offset());
    let mut result = Ok(());
    let is_readable = world.read_batches(leader, log, log.start_offset()..log.end_offset(), |batch| {
        let records = batch.records(MAX_DECOMPRESSED).ok().filter(|_| !batch.is_control());
        for record in records.iter().flat_map(|records| records.iter().flatten()) {
            let content = (record.key.map(Preview::new), record.value.map(Preview::new));
            match ledger.record_at(topic, partition, record.offset) {
                None if record.offset < deleted_to => {}
                Some((id, entry)) if entry.details.as_ref().is_none_or(|known| known.content == Some(content)) => {
                    *copies.entry(id).or_default() += 1;
                }
                found => {
                    let problem = if found.is_some() { "has other content for" } else { "lacks" };
                    result = Err(format!(
                        "the ledger {problem} the record at offset {} of {topic}-{partition}",
                        record.offset
                    ));
                    return ControlFlow::Break(());
                }
            }
        }
        ControlFlow::Continue(())
    });
    result.map(|()| is_readable)
}
