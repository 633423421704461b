//! The history of a record in sentences, from its producer to each consumer.

use shore_ledger::{Ledger, RecordEvent, RecordId};

use super::sent::sent_record;
use super::{Nodes, share_groups};
use crate::message::RecordHistory;
use crate::text::format_number;

/// Describes each step of a record. `None` if the ledger no longer has the record's details.
pub fn history(id: RecordId, ledger: &Ledger, nodes: &Nodes) -> Option<RecordHistory> {
    let entry = ledger.records().get(id)?;
    let record = sent_record(id, entry, ledger, nodes);
    let producer = &record.producer;
    let mut events = vec![(record.sent_micros, format!("{producer} sent the record.").into())];
    let mut attempts = 0;
    for (at, event) in &entry.details.as_ref()?.events {
        // The deliveries of a share group already say who has received the record.
        if matches!(event, RecordEvent::Handled { group, .. } if entry.last_share_step(group).is_some()) {
            continue;
        }
        attempts += usize::from(matches!(event, RecordEvent::Transmitted { .. }));
        events.push((at.as_micros(), sentence(event, producer, attempts > 1).into()));
    }
    Some(RecordHistory { acks: entry.acks.map(|acks| acks.to_string().into()), steps: events, record })
}

fn sentence(event: &RecordEvent, producer: &str, is_retry: bool) -> String {
    match event {
        RecordEvent::Transmitted { broker } if is_retry => {
            format!("{producer} retried, with a request to broker {broker}.")
        }
        RecordEvent::Transmitted { broker } => format!("Its batch left in a request to broker {broker}."),
        RecordEvent::Appended { broker, offset, .. } => {
            format!("Broker {broker} appended it at offset {}.", format_number(*offset))
        }
        RecordEvent::Deduplicated { broker } => {
            format!("Broker {broker} recognized the retry by its sequence number, and did not append it again.")
        }
        RecordEvent::Rejected { broker, error } => format!("Broker {broker} responded with {error}."),
        RecordEvent::Disconnected { broker } => format!("The connection to broker {broker} ended without a response."),
        RecordEvent::Replicated => "The high watermark passed it, so consumers can read it.".to_owned(),
        RecordEvent::Acknowledged => format!("{producer} received the acknowledgement."),
        RecordEvent::Failed { error } => format!("{producer} gave up: {error}."),
        RecordEvent::CutOff => format!("The page was reloaded before {producer} had a result."),
        RecordEvent::BrokerDown { broker } => format!("Broker {broker} went down."),
        RecordEvent::Missing { leader, leader_end, .. } => format!(
            "Broker {leader} is the new leader and does not have it. Its log end offset was {}.",
            format_number(*leader_end)
        ),
        RecordEvent::Restored { leader, .. } => format!("Broker {leader} became the leader, and has the record."),
        RecordEvent::RolledBack { broker } => {
            format!("Broker {broker} could not write it to its disk, and removed it.")
        }
        RecordEvent::Truncated { broker } => format!("Broker {broker} truncated it."),
        RecordEvent::TransactionEnded { is_committed: true } => "Its transaction was committed.".to_owned(),
        RecordEvent::TransactionEnded { is_committed: false } => "Its transaction was aborted.".to_owned(),
        RecordEvent::Compacted => "Compaction removed it.".to_owned(),
        RecordEvent::Deleted => "It was deleted from the log.".to_owned(),
        RecordEvent::Handled { group, consumer, .. } if **group == *shore_sim::NO_GROUP => {
            format!("{consumer} received it.")
        }
        RecordEvent::Handled { group, consumer, is_repeated, .. } => {
            format!("{consumer} of the group {group} received it{}.", if *is_repeated { " again" } else { "" })
        }
        RecordEvent::Shared(step) => share_groups::describe_step(step),
        RecordEvent::Interrupted { consumer } => format!("{consumer} crashed before it had handled the record."),
    }
}
