//! The history of a record in sentences, from its producer to each consumer.

use shore_sim::ledger::{Ledger, RecordId, Step};

use super::Nodes;
use super::sent::sent_record;
use crate::message::RecordHistory;
use crate::text::format_number;

/// `None` if the ledger no longer has the record's details.
pub fn history(id: RecordId, ledger: &Ledger, nodes: &Nodes) -> Option<RecordHistory> {
    let entry = ledger.records().get(id)?;
    let record = sent_record(id, entry, ledger, nodes);
    let producer = &record.producer;
    let mut steps = vec![(record.sent_micros, format!("{producer} sent the record.").into())];
    let mut attempts = 0;
    for (at, step) in &entry.details.as_ref()?.steps {
        attempts += usize::from(matches!(step, Step::Transmitted { .. }));
        steps.push((at.as_micros(), sentence(step, producer, attempts > 1).into()));
    }
    Some(RecordHistory { acks: entry.acks.map(|acks| acks.to_string().into()), steps, record })
}

fn sentence(step: &Step, producer: &str, is_retry: bool) -> String {
    match step {
        Step::Transmitted { broker } if is_retry => format!("{producer} retried, with a request to broker {broker}."),
        Step::Transmitted { broker } => format!("Its batch left in a request to broker {broker}."),
        Step::Appended { broker, offset, .. } => {
            format!("Broker {broker} appended it at offset {}.", format_number(*offset))
        }
        Step::Deduplicated { broker } => {
            format!("Broker {broker} recognized the retry by its sequence number, and did not append it again.")
        }
        Step::Rejected { broker, error } => format!("Broker {broker} responded with {error}."),
        Step::Disconnected { broker } => format!("The connection to broker {broker} ended without a response."),
        Step::Replicated => "The high watermark passed it, so consumers can read it.".to_owned(),
        Step::Acknowledged => format!("{producer} received the acknowledgement."),
        Step::Failed { error } => format!("{producer} gave up: {error}."),
        Step::BrokerDown { broker } => format!("Broker {broker} went down."),
        Step::Missing { leader, leader_end, .. } => format!(
            "Broker {leader} is the new leader and does not have it. Its log end offset was {}.",
            format_number(*leader_end)
        ),
        Step::Restored { leader, .. } => format!("Broker {leader} became the leader, and has the record."),
        Step::RolledBack { broker } => format!("Broker {broker} could not write it to its disk, and removed it."),
        Step::Truncated { broker } => format!("Broker {broker} truncated it."),
        Step::TransactionEnded { is_committed: true } => "Its transaction was committed.".to_owned(),
        Step::TransactionEnded { is_committed: false } => "Its transaction was aborted.".to_owned(),
        Step::Compacted => "Compaction removed it.".to_owned(),
        Step::Deleted => "It was deleted from the log.".to_owned(),
        Step::Handled { group, consumer, is_repeated } => {
            format!("{consumer} of the group {group} received it{}.", if *is_repeated { " again" } else { "" })
        }
        Step::Interrupted { consumer } => format!("{consumer} crashed before it had handled the record."),
    }
}
