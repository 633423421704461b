//! Feedback for a typing error, such as `Tea` for `tea`. Without it, a task would stay open with no explanation.

use shore_sim::{Action, AdminAction, ClientSpec};

use crate::goal::Goal;

/// Shorter words are too similar to each other.
const MIN_WORD_LENGTH: usize = 3;

/// Compares what the learner has typed with the names, keys and values in the goals.
pub(crate) fn find_near_miss(action: &Action, goals: &[Goal]) -> Option<String> {
    let mut expected: Vec<&str> = goals.iter().flat_map(Goal::words).collect();
    expected.retain(|word| word.len() >= MIN_WORD_LENGTH);
    typed_texts(action).into_iter().filter(|typed| !expected.contains(typed)).find_map(|typed| {
        let normalized = typed.trim().to_lowercase();
        let is_near = |word: &&&str| strsim::osa_distance(&normalized, &word.to_lowercase()) <= 1;
        let word = expected.iter().find(is_near)?;
        Some(format!("You typed `{typed:?}`, but the task needs `{word:?}`. The task checks every letter and space."))
    })
}

fn typed_texts(action: &Action) -> Vec<&str> {
    match action {
        Action::Send(record) => record.key.iter().chain(&record.value).map(String::as_str).collect(),
        Action::Admin(AdminAction::CreateTopic { name, .. }) => vec![name],
        Action::Add(ClientSpec::Consumer(spec)) => vec![&spec.group],
        Action::Add(ClientSpec::Processor(spec)) => vec![&spec.group],
        _ => Vec::new(),
    }
}
