//! The built-in commands that keep running: those that read lines, and `sleep`.

use std::collections::VecDeque;

use bytes::Bytes;
use regex_lite::{Regex, RegexBuilder};
use shore_app::external::External;
use shore_base::{Duration, Instant, SmallSort};

use super::commands::Launch;
use super::files::View;
use crate::process::{Files, Io, Job};

#[derive(Clone)]
enum Filter {
    Cat,
    Grep {
        pattern: Regex,
        is_inverted: bool,
        only_counts: bool,
        count: u64,
    },
    Head {
        remaining: usize,
    },
    /// `tail` and `sort`, which print at the end.
    Collect {
        lines: VecDeque<Bytes>,
        max: usize,
        sorts: bool,
    },
    Count(u64),
}

#[derive(Clone)]
struct Sleep {
    duration: Duration,
    until: Option<Instant>,
}

/// `tail -f`
#[derive(Clone)]
struct Follow {
    /// An absolute path.
    path: String,
    /// The bytes before this position have been printed or skipped.
    position: usize,
    next_check: Option<Instant>,
}

const MAX_COLLECTED_LINES: usize = 200_000;
const FOLLOW_INTERVAL: Duration = Duration::from_millis(500);

pub(super) fn launch(name: &str, arguments: &[&str], files: &View) -> Result<Launch, String> {
    let (options, mut operands): (Vec<&str>, Vec<&str>) =
        arguments.iter().partition(|word| word.starts_with('-') && word.len() > 1);
    let flags: String = options.iter().map(|option| &option[1..]).collect();
    let allowed = match name {
        "grep" => "ivcEF",
        "head" => "n0123456789",
        "tail" => "fFn0123456789",
        "wc" => "l",
        _ => "",
    };
    if let Some(flag) = flags.chars().find(|flag| !allowed.contains(*flag)) {
        return Err(format!("the option -{flag} is not supported here"));
    }
    let mut take_operand =
        |what: &str| if operands.is_empty() { Err(format!("{what} is missing")) } else { Ok(operands.remove(0)) };
    let filter = match name {
        "sleep" => {
            let seconds = take_operand("the number of seconds")?
                .trim_end_matches('s')
                .parse()
                .ok()
                .filter(|seconds| (0.0..1e6).contains(seconds));
            let duration = Duration::from_secs_f64(seconds.ok_or("the argument must be a number of seconds")?);
            return Ok(Launch::Job(Box::new(Sleep { duration, until: None }), None));
        }
        "grep" => {
            let pattern = take_operand("the pattern")?;
            let pattern = match (flags.contains('F'), flags.contains('E')) {
                (true, _) => regex_lite::escape(pattern),
                (_, true) => pattern.to_owned(),
                _ => from_basic_regex(pattern),
            };
            let pattern = RegexBuilder::new(&pattern)
                .case_insensitive(flags.contains('i'))
                .build()
                .map_err(|error| error.to_string())?;
            Filter::Grep { pattern, is_inverted: flags.contains('v'), only_counts: flags.contains('c'), count: 0 }
        }
        "head" | "tail" => {
            let count_flags = flags.replace(['f', 'F'], "");
            let count = match count_flags.as_str() {
                "" => "10",
                "n" => take_operand("the number of lines")?,
                flags => flags.trim_start_matches('n'),
            };
            let number = count.parse().ok().filter(|_| !count.starts_with('+'));
            let count = number.ok_or_else(|| format!("{count} is not a number of lines"))?;
            if flags.contains(['f', 'F']) {
                return follow(&operands, count, files);
            }
            if name == "head" {
                Filter::Head { remaining: count }
            } else {
                Filter::Collect { lines: VecDeque::new(), max: count, sorts: false }
            }
        }
        "sort" => Filter::Collect { lines: VecDeque::new(), max: usize::MAX, sorts: true },
        "wc" if flags.is_empty() => return Err("only wc -l is supported here".to_owned()),
        "wc" => Filter::Count(0),
        _ => Filter::Cat,
    };
    let contents = operands.iter().take(16).map(|path| files.read(path).map_err(|reason| format!("{path}: {reason}")));
    let contents = contents.collect::<Result<Vec<_>, _>>()?;
    if contents.len() < operands.len() {
        return Err("too many files".to_owned());
    }
    Ok(Launch::Job(Box::new(filter), (!contents.is_empty()).then(|| contents.concat().into())))
}

fn follow(paths: &[&str], lines: usize, files: &View) -> Result<Launch, String> {
    let [name] = paths else { return Err("-f needs exactly one file".to_owned()) };
    let content = files.read(name).map_err(|reason| format!("{name}: {reason}"))?;
    let path = files.absolute(name);
    if !files.files.by_path.contains_key(&path) {
        return Err("-f follows only the files of commands and connectors; read a log with kafka-dump-log".to_owned());
    }
    let skipped = content.split_inclusive(|byte| *byte == b'\n').rev().skip(lines);
    Ok(Launch::Job(Box::new(Follow { path, position: skipped.map(<[u8]>::len).sum(), next_check: None }), None))
}

/// In a basic regular expression, some characters are operators only after a backslash.
fn from_basic_regex(pattern: &str) -> String {
    let mut extended = String::new();
    let mut is_escaped = false;
    for character in pattern.chars() {
        match (is_escaped, "(){}|+?".contains(character)) {
            (true, true) => drop(extended.pop()),
            (false, true) => extended.push('\\'),
            _ => {}
        }
        extended.push(character);
        is_escaped = character == '\\' && !is_escaped;
    }
    extended
}

impl Job for Filter {
    fn run(&mut self, io: &mut Io) -> Option<u8> {
        let mut out = Vec::new();
        let mut print = |line: &[u8]| out.extend(line.iter().chain(b"\n"));
        let is_full = |filter: &Self| match filter {
            Self::Head { remaining } => *remaining == 0,
            Self::Collect { lines, .. } => lines.len() > MAX_COLLECTED_LINES,
            _ => false,
        };
        while !is_full(self)
            && let Some(line) = io.read_line()
        {
            match self {
                Self::Cat => print(&line),
                Self::Grep { pattern, is_inverted, only_counts, count } => {
                    let is_match = pattern.is_match(&String::from_utf8_lossy(&line)) != *is_inverted;
                    *count += u64::from(is_match);
                    if is_match && !*only_counts {
                        print(&line);
                    }
                }
                Self::Head { remaining } => {
                    *remaining -= 1;
                    print(&line);
                }
                Self::Collect { lines, max, .. } => {
                    lines.push_back(line);
                    lines.drain(..lines.len().saturating_sub(*max));
                }
                Self::Count(count) => *count += 1,
            }
        }
        let is_done = is_full(self) || io.is_at_end_of_input();
        match self {
            _ if !is_done => {}
            Self::Collect { lines, .. } if lines.len() > MAX_COLLECTED_LINES => {
                io.print_error(&format!("This terminal holds at most {MAX_COLLECTED_LINES} lines."));
                return Some(1);
            }
            Self::Collect { lines, sorts, .. } => {
                if *sorts {
                    lines.make_contiguous().small_sort();
                }
                for line in lines.iter() {
                    print(line);
                }
            }
            Self::Count(count) | Self::Grep { only_counts: true, count, .. } => print(count.to_string().as_bytes()),
            _ => {}
        }
        io.write(out);
        is_done.then_some(matches!(self, Self::Grep { count: 0, .. }).into())
    }

    fn reads_input(&self) -> bool {
        true
    }
}

impl Job for Follow {
    fn use_external(&mut self, io: &mut Io, external: &mut External) {
        if self.next_check.is_some_and(|due| io.now < due) {
            return;
        }
        self.next_check = Some(io.now + FOLLOW_INTERVAL);
        let content = external.files.by_path.get(&self.path).cloned().unwrap_or_default();
        if content.len() < self.position {
            io.print_error(&format!("tail: {}: file truncated", self.path));
            self.position = 0;
        }
        io.write(content.slice(self.position..));
        self.position = content.len();
    }

    fn run(&mut self, _io: &mut Io) -> Option<u8> {
        None
    }

    fn next_wake(&self) -> Option<Instant> {
        self.next_check
    }
}

impl Job for Sleep {
    fn run(&mut self, io: &mut Io) -> Option<u8> {
        (*self.until.get_or_insert(io.now + self.duration) <= io.now).then_some(0)
    }

    fn next_wake(&self) -> Option<Instant> {
        self.until
    }
}
