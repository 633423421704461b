//! The sections `## Topology NAME`, whose Java code the actions of a file use as `source=$NAME`.

use shore_base::Collect;
use shore_sim::{Action, ClientSpec, ScriptLine};

use crate::LessonError;
use crate::syntax::{Section, sections, split_code};

/// Returns the file with the code in its actions, and without these sections. All lines keep their numbers.
pub(crate) fn expand(file: &str) -> Result<String, LessonError> {
    let mut lines: Vec<String> = file.lines().map(str::to_owned).collect();
    let mut sources: Vec<(&str, String)> = Vec::new();
    for section in sections(file) {
        if let Some(name) = section.name.strip_prefix("Topology ") {
            sources.push((name, read(&section, &sources)?));
            lines[section.line - 1..section.line + section.lines.len()].fill(String::new());
        }
    }
    for (number, line) in (1..).zip(&mut lines) {
        let Some((before, rest)) = line.split_once(" source=$") else { continue };
        let (name, after) = rest.split_once(' ').unwrap_or((rest, ""));
        let source = find(name, &sources).map_err(|message| LessonError { line: number, column: 1, message })?;
        let quoted = source.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n");
        *line = format!("{before} source=\"{quoted}\" {after}");
    }
    Ok(lines.join("\n"))
}

/// The files with which the editor begins: one for each application of a start script.
pub(crate) fn files(start: &[ScriptLine]) -> Vec<(String, String)> {
    let files = start.iter().filter_map(|line| match &line.addressed.action {
        Action::Add(ClientSpec::Streams(spec)) => {
            Some((format!("{}.java", spec.application_id), spec.source.to_string()))
        }
        _ => None,
    });
    files.collect_map().into_iter().collect()
}

/// A section has code, or changes one part of an earlier section.
fn read(section: &Section, earlier: &[(&str, String)]) -> Result<String, LessonError> {
    let (directives, text) = section.split(&["like", "replace", "with"])?;
    match &directives[..] {
        [] => Ok(split_code(&text).1),
        [like, old, new] if [like.name, old.name, new.name] == ["like", "replace", "with"] => {
            let base = find(like.value, earlier).map_err(|message| like.error(message))?;
            if !base.contains(old.value) {
                return Err(old.error(format!("the topology {} does not contain this text", like.value)));
            }
            Ok(base.replacen(old.value, new.value, 1))
        }
        _ => Err(section.error("a topology has a code block, or the lines \"like:\", \"replace:\" and \"with:\"")),
    }
}

fn find<'a>(name: &str, sources: &'a [(&str, String)]) -> Result<&'a str, String> {
    let found = sources.iter().find(|(known, _)| *known == name);
    found.map(|(_, source)| source.as_str()).ok_or_else(|| format!("there is no section \"## Topology {name}\""))
}
