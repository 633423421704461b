//! Finds out what a command is, and runs the built-in ones.

use bytes::Bytes;
use shore_app::ApplicationSpec;

use super::files::{self, HOME, View};
use super::terminal::Terminal;
use super::{Context, aws, connect, curl, demos, filters, jq, psql, tutorials};
use crate::java::{format_time, join};
use crate::options::Tool;
use crate::process::{Files, Job};
use crate::{find_among, shell_tools};

pub(super) enum Launch {
    /// The command has already ended.
    Text {
        stdout: String,
        stderr: String,
        status: u8,
    },
    Tool(&'static Tool, Vec<String>),
    Kcat(Vec<String>),
    /// A built-in command that keeps running, and the contents of the files that replace its standard input.
    Job(Box<dyn Job>, Option<Bytes>),
    /// A file of the editor or an npm script, and a further line for each argument.
    Program(String),
    Application(ApplicationSpec),
}

/// The commands that `help` and the completion list, besides the tools.
pub(super) const COMMANDS: [(&str, &str); 25] = [
    ("kcat", "Produce, consume and list topics. kcat -h shows its options."),
    ("node", "Run a JavaScript or TypeScript file of the editor."),
    ("python", "Run a Python file of the editor."),
    ("npm", "With run consume or run produce: run that file of the editor."),
    ("curl", "Send a request to the schema registry (port 8081), the REST proxy (8082) or Kafka Connect (8083)."),
    ("psql", "Run SQL in the model of a database."),
    ("aws", "With s3 ls, s3 cp or s3 rm: use the model of an object store."),
    ("cat", "Print files or the input."),
    ("cd", "Change the directory."),
    ("clear", "Clear the terminal."),
    ("date", "Print the time of the cluster."),
    ("echo", "Print the arguments."),
    ("exit", "Close the terminal."),
    ("grep", "Print the lines that match a regular expression."),
    ("head", "Print the first lines."),
    ("help", "List the commands."),
    ("jq", "Format JSON, or select parts of it."),
    ("ls", "List files. The logs are in /tmp/kafka-logs for broker 1, /tmp/kafka-logs-2 for broker 2, and so on."),
    ("mkdir", "Create a directory."),
    ("pwd", "Print the directory."),
    ("rm", "Remove a file."),
    ("seq", "Print numbers."),
    ("sort", "Sort lines."),
    ("tail", "Print the last lines. With -f: also print the lines that a file gets later."),
    ("wc", "With -l: count lines."),
];

const MAX_SEQUENCE: i64 = 100_000;

impl Launch {
    pub fn print(stdout: impl Into<String>) -> Self {
        Self::Text { stdout: stdout.into(), stderr: String::new(), status: 0 }
    }

    /// A remark that is no part of the command's output.
    pub fn note(line: &str, status: u8) -> Self {
        Self::Text { stdout: String::new(), stderr: format!("{line}\n"), status }
    }
}

/// Resolves a command, and runs it if it is a built-in that ends at once. Also returns the command's name.
pub(super) fn launch(terminal: &mut Terminal, words: &[String], context: &mut Context) -> (String, Launch) {
    let words = tutorials::unwrap_command(words);
    let Some((path, arguments)) = words.split_first() else { return (String::new(), Launch::print("")) };
    let name = path.rsplit('/').next().unwrap_or_default();
    let name = name.strip_suffix(".sh").or(name.strip_suffix(".bat")).unwrap_or(name);
    let (name, arguments) = tutorials::resolve_class(name, arguments);
    if let Some(tool) = find_among(shell_tools(), name).filter(|_| name.starts_with("kafka-")) {
        return (tool.name.to_owned(), Launch::Tool(tool, arguments.to_vec()));
    }
    if is_kcat(name) {
        return (name.to_owned(), Launch::Kcat(arguments.to_vec()));
    }
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let launch = run_builtin(terminal, name, &arguments, context)
        .unwrap_or_else(|reason| Launch::note(&format!("{name}: {reason}"), 1));
    let shown_name = match &launch {
        Launch::Program(lines) => lines.lines().next().unwrap_or_default(),
        _ => name,
    };
    (shown_name.to_owned(), launch)
}

/// kcat was called kafkacat until 2021.
pub(super) fn is_kcat(name: &str) -> bool {
    ["kcat", "kafkacat"].contains(&name)
}

fn run_builtin(
    terminal: &mut Terminal,
    name: &str,
    arguments: &[&str],
    context: &mut Context,
) -> Result<Launch, String> {
    let paths = arguments.iter().filter(|argument| !argument.starts_with('-'));
    Ok(Launch::print(match (name, arguments) {
        ("cat" | "more" | "less" | "grep" | "head" | "tail" | "sort" | "wc" | "sleep", _) => {
            return filters::launch(name, arguments, &terminal.files(context));
        }
        ("kafka-run-class", [class, rest @ ..]) if class.starts_with(demos::PACKAGE) => {
            return demos::launch(class, rest, &terminal.files(context));
        }
        ("curl", _) => return curl::launch(arguments, &terminal.files(context)),
        ("jq", _) => return jq::launch(arguments, &terminal.files(context)),
        ("psql", _) => return psql::launch(arguments, &terminal.files(context)),
        _ if connect::COMMANDS.contains(&name) => return connect::launch(name, arguments, &terminal.files(context)),
        ("aws", _) => aws::run(arguments, &mut context.external.stores.objects)?,
        ("echo", _) => echo(arguments),
        ("seq", _) => seq(arguments)?,
        ("help", _) => help(),
        ("true", _) => String::new(),
        ("pwd", _) => format!("{}\n", terminal.directory),
        ("date", []) => format!("{} UTC\n", format_time(context.host.environment.wall.as_millis(), '.')),
        ("date", ["+%s"]) => format!("{}\n", context.host.environment.wall.as_millis() / 1_000),
        ("date", _) => return Err("the only format is +%s".to_owned()),
        ("clear", _) => {
            terminal.screen.clear();
            String::new()
        }
        ("exit", _) => {
            terminal.is_closed = true;
            String::new()
        }
        ("cd", _) => {
            let files = terminal.files(context);
            let path = arguments.first().unwrap_or(&HOME);
            files.list(path).ok_or_else(|| format!("{path}: {}", files.explain_missing(path)))?;
            terminal.directory = files.absolute(path);
            String::new()
        }
        ("ls", _) => ls(&terminal.files(context), arguments)?,
        ("mkdir" | "touch" | "rm", _) => {
            for path in paths {
                let absolute = terminal.files(context).absolute(path);
                let result = match name {
                    "mkdir" => files::write(&mut context.external.files, &format!("{absolute}/"), &[], true),
                    "touch" => files::write(&mut context.external.files, &absolute, &[], true),
                    _ => files::remove(&mut context.external.files, &absolute),
                };
                result.map_err(|reason| format!("{path}: {reason}"))?;
            }
            String::new()
        }
        _ => {
            return Ok(
                tutorials::reply(name, arguments, &mut terminal.random(context)).unwrap_or_else(|| not_found(name))
            );
        }
    }))
}

fn not_found(name: &str) -> Launch {
    let names = shell_tools().map(|tool| format!("kafka-{}", tool.name));
    let nearest = names
        .min_by_key(|known| strsim::levenshtein(known, name))
        .filter(|known| strsim::levenshtein(known, name) <= 2);
    let advice = nearest.map_or("Type help for a list.".to_owned(), |known| format!("Did you mean {known}?"));
    Launch::note(&format!("{name}: command not found. {advice}"), 127)
}

fn ls(files: &View, arguments: &[&str]) -> Result<String, String> {
    let (options, mut paths): (Vec<&str>, Vec<&str>) = arguments.iter().partition(|argument| argument.starts_with('-'));
    let has = |letter| options.iter().any(|option| !option.starts_with("--") && option.contains(letter));
    paths.extend(paths.is_empty().then_some("."));
    let line = |name: &str, path: &str| match has('l') {
        true => format!("{:>10}  {name}\n", files.find(path).map_or(0, |bytes| bytes.len())),
        false => format!("{name}\n"),
    };
    let mut listing = String::new();
    let mut directories = Vec::new();
    for path in &paths {
        match files.list(path) {
            Some(names) if !has('d') => directories.push((path, names)),
            Some(_) => listing += &line(path, path),
            None => {
                listing += &files.read(path).map(|_| line(path, path)).map_err(|reason| format!("{path}: {reason}"))?
            }
        }
    }
    for (path, names) in directories {
        if paths.len() > 1 {
            listing += &format!("{}{path}:\n", if listing.is_empty() { "" } else { "\n" });
        }
        listing.extend(names.iter().map(|name| line(name, &format!("{path}/{name}"))));
    }
    Ok(listing)
}

fn echo(arguments: &[&str]) -> String {
    let (options, words) =
        arguments.split_at(arguments.iter().take_while(|word| ["-n", "-e", "-ne", "-en"].contains(word)).count());
    let has = |letter| options.iter().any(|option| option.contains(letter));
    let text = words.join(" ") + if has('n') { "" } else { "\n" };
    if has('e') { text.replace("\\n", "\n").replace("\\t", "\t") } else { text }
}

fn seq(arguments: &[&str]) -> Result<String, String> {
    let (format, numbers) = match arguments {
        ["-f", format, numbers @ ..] => (*format, numbers),
        _ => ("%g", arguments),
    };
    let numbers = numbers
        .iter()
        .map(|text| text.parse::<i32>().map(i64::from).map_err(|_| format!("{text} is not a whole number below 2^31")));
    let (first, step, last) = match numbers.collect::<Result<Vec<_>, _>>()?[..] {
        [last] => (1, 1, last),
        [first, last] => (first, 1, last),
        [first, step, last] if step != 0 => (first, step, last),
        _ => return Err("usage: seq [-f FORMAT] [FIRST [STEP]] LAST".to_owned()),
    };
    let count = (last - first + step) / step;
    if count > MAX_SEQUENCE || count.saturating_mul(format.len() as i64) > 8 << 20 {
        return Err(format!(
            "this terminal prints at most {MAX_SEQUENCE} numbers; kafka-producer-perf-test sends more records"
        ));
    }
    Ok((0..count)
        .map(|index| format.replace("%.0f", "%g").replace("%g", &(first + index * step).to_string()) + "\n")
        .collect())
}

fn help() -> String {
    let tools = join(shell_tools().map(|tool| format!("  kafka-{:27}{}", tool.name, tool.about)), "\n");
    let run_class = format!("  kafka-{:27}Run WordCountDemo of the Kafka Streams quickstart.", "run-class");
    let workers =
        connect::COMMANDS.map(|name| format!("  {name:33}Start a worker, with config/{name}.properties.")).join("\n");
    let commands = join(COMMANDS.iter().map(|(name, about)| format!("  {name:7}{about}")), "\n");
    format!(
        "Kafka's tools, each with --help. Broker 1 is at localhost:9092, broker 2 at 9093, and so on.\n\
         {tools}\n\nKafka Streams:\n{run_class}\n\nKafka Connect:\n{workers}\n\nOther commands:\n{commands}\n\n\
         The shell knows quotes, variables, $(...), $((...)), *, for loops, | < > >> << && and ;\n\
         Tab completes, Ctrl+C stops a command, and Ctrl+D ends its input.\n"
    )
}
