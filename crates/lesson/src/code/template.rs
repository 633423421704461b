//! The templates of programs. docs/writing/lessons.md describes their directives.

use super::{Library, Values};
use crate::ClientSettings;
use crate::syntax::{LessonError, Line, Section};

const DIRECTIVES: [&str; 6] = ["@if ", "@else", "@end", "@each ", "@mark ", "@include "];

/// The sections of one file, each with its name.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Template {
    sections: Vec<(String, Vec<TemplateLine>)>,
}

#[derive(Debug, Default, PartialEq)]
struct TemplateLine {
    number: usize,
    /// For `@include`, only the indentation.
    text: String,
    /// Those of the line and of the blocks around it, each with the result that it must have.
    conditions: Vec<(String, bool)>,
    each: Vec<String>,
    marks: Vec<String>,
    include: Option<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct ProgramLine {
    pub text: String,
    marks: Vec<String>,
    /// The number of the line in the library's file.
    pub template_line: usize,
}

impl ProgramLine {
    pub fn has_mark(&self, mark: &str) -> bool {
        self.marks.iter().any(|own| own == mark)
    }
}

pub(super) struct Filler<'a> {
    pub template: &'a Template,
    pub values: &'a Values,
    pub library: Library,
    pub spellings: &'a ClientSettings,
}

impl Filler<'_> {
    pub fn fill(&self, section: &str) -> Vec<ProgramLine> {
        let mut program = Vec::new();
        self.add_section(section, "", &mut program);
        program
    }

    fn add_section(&self, section: &str, indentation: &str, program: &mut Vec<ProgramLine>) {
        let is_met = |(condition, expected): &(String, bool)| self.is_met(condition) == *expected;
        for line in self.template.section(section).iter().filter(|line| line.conditions.iter().all(is_met)) {
            let text = if line.text.is_empty() { String::new() } else { format!("{indentation}{}", line.text) };
            if let Some(included) = &line.include {
                self.add_section(included, &format!("{indentation}{}", line.text), program);
            } else if line.each.is_empty() {
                let text = self.replace_names(&text, None);
                program.push(ProgramLine { text, marks: line.marks.clone(), template_line: line.number });
            }
            for config in line.each.iter().filter(|config| self.values.is_true(config)) {
                let text = self.config_line(&text, config);
                program.push(ProgramLine { text, marks: vec![config.clone()], template_line: line.number });
            }
        }
    }

    /// All words must hold. `a|b` holds if one of the two does.
    fn is_met(&self, condition: &str) -> bool {
        let holds = |test: &str| match test.strip_prefix('!') {
            Some(negated) => !self.values.is_true(negated),
            None => self.values.is_true(test),
        };
        condition.split_whitespace().all(|word| word.split('|').any(holds))
    }

    /// The line that sets a config, or a comment if the library lacks it.
    fn config_line(&self, text: &str, config: &str) -> String {
        let Some(spelling) = self.spellings.spelling(config, self.library) else {
            return self.replace_names(text, Some((config, config)));
        };
        if let Some((name, _)) = &spelling.setting {
            return self.replace_names(text, Some((config, name)));
        }
        let indentation = &text[..text.len() - text.trim_start().len()];
        let comment_start = self.library.comment_start();
        format!("{indentation}{comment_start} {} has no {config}: {}.", self.library.name(), spelling.remark)
    }

    /// `config` has Java's name and the library's name. Unknown names stay, so that a test finds them.
    fn replace_names(&self, text: &str, config: Option<(&str, &str)>) -> String {
        let mut filled = String::new();
        let mut rest = text;
        while let Some((before, after)) = rest.split_once("{{") {
            let Some((name, after)) = after.split_once("}}") else { break };
            let value = match (name, config) {
                ("name", Some((_, spelled))) => Some(spelled),
                ("value", Some((java, _))) => self.values.get(java),
                _ => self.values.get(name),
            };
            filled += before;
            match value {
                Some(value) => filled += value,
                None => filled.extend(["{{", name, "}}"]),
            }
            rest = after;
        }
        filled + rest
    }
}

impl Template {
    pub fn read(sections: &[Section]) -> Result<Self, LessonError> {
        let read = |section: &Section| Ok((section.name.to_owned(), read_lines(section)?));
        Ok(Self { sections: sections.iter().map(read).collect::<Result<_, _>>()? })
    }

    pub fn has_section(&self, name: &str) -> bool {
        !self.section(name).is_empty()
    }

    /// Leaves out the line that installs the library.
    pub fn text_lines(&self) -> Vec<usize> {
        let lines = self.sections.iter().filter(|(name, _)| name != "install").flat_map(|(_, lines)| lines);
        lines.filter(|line| line.include.is_none()).map(|line| line.number).collect()
    }

    fn section(&self, name: &str) -> &[TemplateLine] {
        self.sections.iter().find(|(known, _)| known == name).map_or(&[], |(_, lines)| lines)
    }
}

fn read_lines(section: &Section) -> Result<Vec<TemplateLine>, LessonError> {
    let mut lines = Vec::new();
    let mut blocks: Vec<(String, bool)> = Vec::new();
    for line in section.lines.iter().filter(|line| line.is_code && !line.text.starts_with("```")) {
        let unopened = || line.error("there is no open \"@if\"");
        match line.text.trim_start() {
            "@else" => blocks.last_mut().ok_or_else(unopened)?.1 = false,
            "@end" => {
                blocks.pop().ok_or_else(unopened)?;
            }
            text if let Some(condition) = text.strip_prefix("@if ") => blocks.push((condition.to_owned(), true)),
            _ => lines.push(read_line(line, &blocks)?),
        }
    }
    if blocks.is_empty() { Ok(lines) } else { Err(section.error("an \"@if\" in this section has no \"@end\"")) }
}

fn read_line(line: &Line, blocks: &[(String, bool)]) -> Result<TemplateLine, LessonError> {
    let start = DIRECTIVES.iter().filter_map(|directive| line.text.find(directive)).min();
    let (text, directives) = line.text.split_at(start.unwrap_or(line.text.len()));
    let mut read = TemplateLine { number: line.number, conditions: blocks.to_vec(), ..TemplateLine::default() };
    for directive in directives.split('@').skip(1) {
        let (name, value) = directive.trim_end().split_once(' ').unwrap_or((directive, ""));
        let words = || value.split_whitespace().map(str::to_owned).collect();
        match name {
            "if" => read.conditions.push((value.to_owned(), true)),
            "each" => read.each = words(),
            "mark" => read.marks = words(),
            "include" => read.include = Some(value.to_owned()),
            _ => return Err(line.error(format!("\"@{name}\" cannot be here; use @if, @each, @mark or @include"))),
        }
    }
    read.text = if read.include.is_some() { text } else { text.trim_end() }.to_owned();
    Ok(read)
}
