//! Tab completion of commands, options, topics, groups and paths.

use serde::{Deserialize, Serialize};
use shore_base::SmallSort;

use super::commands::{COMMANDS, is_kcat};
use super::files::View;
use super::tutorials::unwrap_command;
use crate::admin::configs::ENTITY_TYPES;
use crate::options::OptionSpec;
use crate::streaming::kcat;
use crate::{find_among, shell_tools};

/// The ways to complete the last word of a command line.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Completion {
    /// The line without the word that a candidate replaces.
    pub before: String,
    pub candidates: Vec<Candidate>,
}

/// A word that completes a command line, with a short description.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Candidate {
    pub word: String,
    pub about: String,
}

/// The names in the cluster.
#[derive(Default)]
pub struct Names {
    pub topics: Vec<String>,
    pub groups: Vec<String>,
}

const MAX_CANDIDATES: usize = 100;

pub(super) fn complete(line: &str, names: &Names, files: &View) -> Completion {
    let (before, word) = line.split_at(
        line.trim_end_matches(|character: char| !character.is_whitespace() && !"|;&<>".contains(character)).len(),
    );
    let command = before.rsplit(['|', ';', '&']).next().unwrap_or_default();
    let earlier: Vec<String> = command.split_whitespace().filter(|word| *word != "\\").map(str::to_owned).collect();
    let earlier = unwrap_command(&earlier);
    let (directory, _) = word.split_at(word.rfind('/').map_or(0, |at| at + 1));
    let plain = |words: &mut dyn Iterator<Item = String>| words.map(|word| (word, "")).collect::<Vec<_>>();
    let paths = || plain(&mut files.list(directory).into_iter().flatten().map(|name| format!("{directory}{name}")));
    let name = earlier.first().and_then(|path| path.rsplit('/').next()).unwrap_or_default();
    let specs: Option<Vec<OptionSpec>> = match find_among(shell_tools(), name) {
        Some(tool) => Some(tool.specs().collect()),
        None => is_kcat(name).then(|| kcat::option_specs().collect()),
    };
    let last_option = specs.iter().flatten().find(|spec| Some(spec.name) == earlier.last().map(String::as_str));
    let all = match (&specs, last_option.map_or("", |spec| spec.value)) {
        _ if earlier.is_empty() && directory.is_empty() => {
            let tools = shell_tools().map(|tool| (format!("kafka-{}.sh", tool.name), tool.about));
            let workers =
                super::connect::COMMANDS.map(|name| (format!("{name}.sh"), "Start a worker of Kafka Connect."));
            tools.chain(workers).chain(COMMANDS.map(|(name, about)| (name.to_owned(), about))).collect()
        }
        (_, "TOPIC" | "TOPICS") => plain(&mut names.topics.iter().cloned()),
        (_, "GROUP") => plain(&mut names.groups.iter().cloned()),
        (_, "NAME") => plain(&mut names.topics.iter().chain(&names.groups).cloned()),
        (_, "ENTITY_TYPE") => plain(&mut ENTITY_TYPES.iter().map(|kind| kind.plural.to_owned())),
        (_, "HOST:PORT") => vec![("localhost:9092".to_owned(), "")],
        (None, _) | (_, "FILE" | "FILES") => paths(),
        _ if before.trim_end().ends_with(['<', '>']) => paths(),
        (Some(specs), value) if value.is_empty() || value.starts_with('[') => {
            specs.iter().map(|spec| (spec.name.to_owned(), spec.about)).collect()
        }
        _ => Vec::new(),
    };
    let matching = all.into_iter().filter(|(candidate, _)| candidate.starts_with(word));
    let mut candidates: Vec<_> = matching.map(|(word, about)| Candidate { word, about: about.to_owned() }).collect();
    candidates.small_sort_by(|one, other| one.word.cmp(&other.word));
    candidates.truncate(MAX_CANDIDATES);
    Completion { before: before.to_owned(), candidates }
}
