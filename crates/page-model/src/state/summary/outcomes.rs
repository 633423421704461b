//! The labels and colours for the outcomes of records.

use shore_experiment::project::RunOutcome;
use shore_ledger::{Counts, Outcome};

use shore_view::message::{OutcomeFilter, SentRecord};
use shore_view::text;

/// The label and the tone of a record's outcome. A repeated delivery replaces a harmless outcome.
pub fn describe_record(record: &SentRecord) -> (String, Tone) {
    match describe_outcome(record.outcome) {
        (_, Tone::Normal | Tone::Safe) if !record.repeated_by.is_empty() => {
            (format!("Handled twice by {}", record.repeated_by.join(", ")), Tone::Warning)
        }
        (_, Tone::Normal | Tone::Safe) if let Some((group, count)) = &record.redelivered => {
            (format!("Delivered {count} times in {group}"), Tone::Warning)
        }
        (text, tone) if let Some(reason) = &record.retry_reason => (format!("{text}, after {reason}"), tone),
        (text, tone) => (text.to_owned(), tone),
    }
}

/// The label of an outcome, and how much attention it needs.
pub const fn describe_outcome(outcome: Outcome) -> (&'static str, Tone) {
    match outcome {
        Outcome::Sending => ("Sending", Tone::Normal),
        Outcome::Acknowledged => ("Acknowledged", Tone::Normal),
        Outcome::Stored => ("Stored", Tone::Normal),
        Outcome::Retried => ("Retried, stored once", Tone::Safe),
        Outcome::Duplicated => ("Duplicated", Tone::Warning),
        Outcome::AcknowledgedThenLost => ("Acknowledged, then lost", Tone::Bad),
        Outcome::SentThenLost => ("Sent, then lost", Tone::Bad),
        Outcome::NeverStored => ("Sent, never stored", Tone::Bad),
        Outcome::Failed => ("Failed", Tone::Warning),
        Outcome::FailedButStored => ("Failed, but stored", Tone::Warning),
        Outcome::CutOff => ("Cut off by a reload", Tone::Normal),
        Outcome::Aborted => ("Aborted", Tone::Normal),
        Outcome::Compacted => ("Compacted", Tone::Normal),
        Outcome::Deleted => ("Deleted", Tone::Normal),
    }
}

/// The exceptions among a producer's records, each with the filter that lists them.
pub fn exceptions(counts: &Counts) -> Vec<(String, Tone, OutcomeFilter)> {
    let is_safe = counts.lost() == 0 && counts.duplicated == 0 && counts.failed == 0;
    let (retried, retried_tone) = if is_safe { ("retried, 0 lost", Tone::Safe) } else { ("retried", Tone::Normal) };
    let all = [
        (counts.acknowledged_then_lost, "acknowledged, then lost", Tone::Bad, OutcomeFilter::Lost),
        (counts.sent_then_lost, "sent, then lost", Tone::Bad, OutcomeFilter::Lost),
        (counts.never_stored, "sent, never stored", Tone::Bad, OutcomeFilter::Lost),
        (counts.duplicated, "duplicated", Tone::Warning, OutcomeFilter::Duplicated),
        (counts.failed, "failed", Tone::Warning, OutcomeFilter::Failed),
        (counts.retried, retried, retried_tone, OutcomeFilter::Retried),
    ];
    let present = all.into_iter().filter(|(count, ..)| *count > 0);
    present
        .map(|(count, label, tone, filter)| (format!("{} {label}", text::format_number(count)), tone, filter))
        .collect()
}

/// What went wrong in a run, for its row in the list of runs.
pub fn describe_run(outcome: &RunOutcome) -> Vec<(String, Tone)> {
    /// A healthy cluster acknowledges each record much sooner.
    const NOTABLE_PAUSE_MICROS: u64 = 500_000;
    let counts = [
        (outcome.acknowledged_then_lost, "acknowledged, then lost", Tone::Bad),
        (outcome.sent_then_lost, "sent, then lost", Tone::Bad),
        (outcome.failed, "failed", Tone::Warning),
        (outcome.handled_twice, "handled twice", Tone::Warning),
    ];
    let mut parts = Vec::new();
    if outcome.acknowledged_then_lost + outcome.sent_then_lost == 0 {
        parts.push(("Nothing lost".to_owned(), Tone::Normal));
    }
    for (count, label, tone) in counts.into_iter().filter(|(count, ..)| *count > 0) {
        parts.push((format!("{} {label}", text::format_number(count as i64)), tone));
    }
    if outcome.write_pause_micros >= NOTABLE_PAUSE_MICROS {
        parts.push((format!("{} without writes", text::duration(outcome.write_pause_micros)), Tone::Warning));
    }
    parts
}

/// How much attention something needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    /// Nothing unusual has happened.
    Normal,
    /// Something went wrong, but did no harm.
    Safe,
    /// The application has to deal with it, as with a duplicate or a failed send.
    Warning,
    /// Records are lost.
    Bad,
}

impl Tone {
    /// The name that CSS classes use.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Normal => "tone-normal",
            Self::Safe => "tone-safe",
            Self::Warning => "tone-warning",
            Self::Bad => "tone-bad",
        }
    }
}
