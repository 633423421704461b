//! Describes what has gone wrong with a record, for the report of a run.

use shore_base::Instant;
use shore_ledger::{Outcome, RecordEntry, RecordEvent, Stream};
use shore_sim::SendFailure;

/// A record that was duplicated, lost or given up on.
pub struct Incident {
    /// When the record was duplicated, lost or given up on. For `Outcome::NeverStored`, when it was sent.
    pub at: Instant,
    /// A line of the report.
    pub text: String,
    /// Whether the program got an error for the record.
    pub is_failed_send: bool,
}

impl Incident {
    pub(crate) fn of(stream: &Stream, entry: &RecordEntry) -> Option<Self> {
        let producer = &stream.producer;
        let partition = format!("{}-{}", stream.topic, entry.partition?);
        let outcome = entry.outcome();
        if outcome == Outcome::NeverStored {
            let text = format!("a record of {producer} with acks=0 never reached {partition}");
            return Some(Self { at: entry.sent_at, text, is_failed_send: false });
        }
        // The last event that explains the outcome is the incident.
        entry.details.as_ref()?.events.iter().rev().find_map(|(at, event)| {
            let is_failed_send = matches!(event, RecordEvent::Failed { error } if **error != SendFailure::Abandoned);
            let text = match (outcome, event) {
                (Outcome::Duplicated, RecordEvent::Appended { .. }) => {
                    let (first, _) = entry.appends().next()?;
                    let (again, _) = entry.appends().next_back()?;
                    format!("the retry of {producer} wrote offset {first} of {partition} again, at offset {again}")
                }
                (
                    Outcome::AcknowledgedThenLost | Outcome::SentThenLost,
                    RecordEvent::Missing { leader, offset, .. },
                ) => {
                    let cause = format!("its new leader, broker {leader}, had not replicated it");
                    format!("offset {offset} of {partition} was lost, because {cause}")
                }
                (Outcome::Failed | Outcome::FailedButStored, RecordEvent::Failed { error }) => {
                    let stored = if outcome == Outcome::FailedButStored { ", which a broker has stored" } else { "" };
                    if is_failed_send {
                        format!("{producer} gave up on a record for {partition}{stored}: {error}")
                    } else {
                        format!("{producer} was closed while it sent a record to {partition}{stored}")
                    }
                }
                _ => return None,
            };
            Some(Self { at: *at, text, is_failed_send })
        })
    }
}
