//! The declaration of a tool, and the parser of its command line.

use core::str::FromStr;
use std::collections::BTreeMap;

use bytes::Bytes;
use shore_wire::security::Secret;

use crate::KAFKA_VERSION;
use crate::failure::{ErrorStyle, Failure, Stop};
use crate::process::{FileError, Files, Io, Started};
use crate::script::ToolScript;

/// One of Kafka's command-line tools.
pub struct Tool {
    /// Without `kafka-` and `.sh`.
    pub name: &'static str,
    /// A short description, for help texts.
    pub about: &'static str,
    /// The help text, which also defines the syntax. A line has an option or a subcommand, its value, two spaces, and a
    /// description. `[VALUE]` is optional, `VALUE...` takes several words, and the tool gets the contents of a `FILE`.
    pub(crate) options: &'static str,
    /// Further lines, for a tool that extends another.
    pub(crate) more_options: &'static str,
    /// Options of Kafka's tool that this one lacks.
    pub(crate) unsupported: &'static [&'static str],
    /// Old names of options with their new names, and the warning about them.
    pub(crate) renamed: (&'static [(&'static str, &'static str)], &'static str),
    /// The files that the tool needs although no `FILE` option names them.
    pub(crate) implied_files: fn(&Args) -> Vec<String>,
    /// Whether the script asks for confirmation, for which it reads the standard input.
    pub(crate) asks: fn(&Args) -> bool,
    pub(crate) errors: ErrorStyle,
    pub(crate) run: Run,
}

#[derive(Clone, Copy)]
pub(crate) enum Run {
    Script(ToolScript),
    Job(fn(&Args, &mut Io) -> Started),
}

/// A line of [`Tool::options`].
#[derive(Clone, Copy)]
pub(crate) struct OptionSpec {
    /// The name as it is typed: with dashes for an option, without them for a subcommand.
    pub name: &'static str,
    pub value: &'static str,
    pub about: &'static str,
}

/// A parsed command line. Methods take the names of options without their dashes.
#[derive(Clone)]
pub(crate) struct Args {
    pub tool: &'static Tool,
    pub words: Vec<String>,
    /// The options and subcommands in their order, each with its value.
    pub given: Vec<(&'static str, Option<String>)>,
    files: BTreeMap<String, Result<Bytes, FileError>>,
    /// Seeds the random choices of a script, which must be the same in each of its executions.
    pub seed: u64,
    /// The source of salts, together with the seed.
    pub secret: Secret,
}

const CLUSTER_OPTIONS: &str = "
--bootstrap-server HOST:PORT  Required: one or more brokers of the cluster, separated by commas.
--command-config FILE  Read client configs from this properties file.";

const GENERAL_OPTIONS: &str = "
--help  Print this help.
--version  Print the version of Kafka that this tool follows.";

/// Options that old tutorials use, and what has replaced them.
const REMOVED_OPTIONS: [(&str, &str); 4] = [
    ("zookeeper", "Kafka 4 has no ZooKeeper, and the tools talk to a broker. Use --bootstrap-server localhost:9092."),
    ("broker-list", "This option is now called --bootstrap-server."),
    ("whitelist", "This option is now called --include."),
    ("new-consumer", "There is only one consumer now. Leave this option out."),
];

impl Tool {
    /// The defaults for the fields that most tools leave empty.
    pub(crate) const DEFAULT: Self = Self {
        name: "",
        about: "",
        options: "",
        more_options: "",
        unsupported: &[],
        renamed: (&[], ""),
        implied_files: |_| Vec::new(),
        asks: |_| false,
        errors: ErrorStyle::Trace,
        run: Run::Script(|_, _| Ok(())),
    };

    pub(crate) fn specs(&self) -> impl Iterator<Item = OptionSpec> + use<> {
        let cluster = if self.name == "dump-log" { "" } else { CLUSTER_OPTIONS };
        [self.more_options, self.options, cluster, GENERAL_OPTIONS]
            .into_iter()
            .flat_map(str::lines)
            .filter_map(OptionSpec::parse)
    }

    pub(crate) fn option_table(&self) -> String {
        let syntax = |spec: &OptionSpec| format!("{} {}", spec.name, spec.value);
        let width = self.specs().map(|spec| syntax(&spec).len()).max().unwrap_or(0);
        let rows = self.specs().map(|spec| format!("{:width$}  {}\n", syntax(&spec), spec.about));
        format!("{:width$}  Description\n{:width$}  -----------\n{}", "Option", "------", rows.collect::<String>())
    }

    /// How to replace an option that the tool does not have.
    pub(crate) fn hint_for(&self, unknown: &str) -> Option<String> {
        if let Some((_, hint)) = REMOVED_OPTIONS.iter().find(|(name, _)| *name == unknown) {
            return Some((*hint).to_owned());
        }
        let similarity = |spec: &OptionSpec| strsim::jaro_winkler(spec.name.trim_start_matches('-'), unknown);
        let nearest = self.specs().max_by(|one, other| similarity(one).total_cmp(&similarity(other)))?;
        (similarity(&nearest) > 0.85).then(|| format!("Did you mean {}?", nearest.name))
    }
}

impl OptionSpec {
    pub fn parse(line: &'static str) -> Option<Self> {
        let (syntax, about) = line.split_once("  ")?;
        let (name, value) = syntax.split_once(' ').unwrap_or((syntax, ""));
        Some(Self { name, value, about })
    }
}

impl Args {
    pub fn parse(tool: &'static Tool, words: &[String], files: &dyn Files, io: &mut Io) -> Result<Self, Stop> {
        let mut args = Self {
            tool,
            words: words.to_vec(),
            given: Vec::new(),
            files: BTreeMap::new(),
            seed: io.environment.client.seed,
            secret: io.environment.client.secret,
        };
        let mut rest = words.iter().peekable();
        let mut stray = None;
        let mut old_names = Vec::new();
        while let Some(word) = rest.next() {
            let Some(option) = word.strip_prefix("--").or_else(|| word.strip_prefix('-')) else {
                match tool.specs().find(|spec| spec.name == word) {
                    Some(subcommand) => args.given.push((subcommand.name, None)),
                    None => stray = stray.or(Some(word)),
                }
                continue;
            };
            let (name, inline) = option.split_once('=').map_or((option, None), |(name, value)| (name, Some(value)));
            let renamed = tool.renamed.0.iter().find(|(old, _)| *old == name);
            old_names.extend(renamed);
            let spec = find_option(tool, renamed.map_or(name, |(_, new)| new))?;
            let is_value = |word: &&String| !word.starts_with("--");
            let mut values: Vec<String> = match inline {
                Some(_) if spec.value.is_empty() => {
                    return Err(Stop::Usage(format!("Option {name} takes no argument")));
                }
                Some(value) => vec![value.to_owned()],
                None if spec.value.is_empty() => Vec::new(),
                None if spec.value.starts_with('[') => rest.next_if(is_value).cloned().into_iter().collect(),
                None => vec![
                    rest.next().cloned().ok_or_else(|| Stop::Usage(format!("Option {name} requires an argument")))?,
                ],
            };
            values.extend(core::iter::from_fn(|| {
                rest.next_if(|word| spec.value.ends_with("...") && is_value(word)).cloned()
            }));
            let paths = values.iter().filter(|_| spec.value.starts_with("FILE")).flat_map(|value| value.split(','));
            args.files.extend(paths.map(|path| (path.to_owned(), files.read(path))));
            let name = &spec.name[2..];
            args.given.extend(values.is_empty().then_some((name, None)));
            args.given.extend(values.into_iter().map(|value| (name, Some(value))));
        }
        if args.has("help") || words.is_empty() {
            io.write(format!("{}\n\n{}", tool.about, tool.option_table()));
            return Err(Stop::Exit(words.is_empty().into()));
        }
        if args.has("version") {
            io.print(KAFKA_VERSION);
            return Err(Stop::Exit(0));
        }
        if let Some(word) = stray {
            return Err(args.reject_stray_word(word));
        }
        for (old, new) in tool.renamed.0.iter().filter(|pair| old_names.contains(pair)) {
            io.print_error(&tool.renamed.1.replace("OLD", old).replace("NEW", new));
        }
        for path in (tool.implied_files)(&args) {
            args.files.insert(path.clone(), files.read(&path));
        }
        Ok(args)
    }

    /// The error for a word that is no option, value or subcommand. Kafka's tools ignore such a word, but it is nearly
    /// always a mistake, often a typographic dash copied from a blog.
    fn reject_stray_word(&self, word: &str) -> Stop {
        if word.starts_with(['–', '—']) {
            return Failure::terse(format!(
                "{word} begins with a typographic dash. Options begin with two hyphens: --"
            ))
            .into();
        }
        let swallowed =
            self.given.iter().find(|(_, value)| value.as_deref().is_some_and(|value| value.starts_with("--")));
        Stop::Usage(match swallowed {
            Some((name, _)) => format!("Option {name} requires an argument"),
            None => format!("{word} is neither an option nor the value of one"),
        })
    }

    pub fn has(&self, name: &str) -> bool {
        self.given.iter().any(|(given, _)| *given == name)
    }

    pub fn values(&self, name: &str) -> impl Iterator<Item = &str> {
        self.given.iter().filter(move |(given, _)| *given == name).filter_map(|(_, value)| value.as_deref())
    }

    /// The value of a single-valued option. Fails if its first two occurrences have different values.
    pub fn value(&self, name: &str) -> Result<Option<&str>, Stop> {
        let mut values = self.values(name);
        match (values.next(), values.next()) {
            (Some(first), Some(second)) if first != second => {
                Err(Stop::Usage(format!("Found multiple arguments for option {name}, but you asked for only one")))
            }
            (first, _) => Ok(first),
        }
    }

    pub fn required(&self, name: &str) -> Result<&str, Stop> {
        self.value(name)?.ok_or_else(|| missing(name))
    }

    pub fn number<T: FromStr>(&self, name: &str) -> Result<Option<T>, Stop> {
        self.value(name)?.map(|text| parse_number(name, text)).transpose()
    }

    pub fn required_number<T: FromStr>(&self, name: &str) -> Result<T, Stop> {
        self.number(name)?.ok_or_else(|| missing(name))
    }

    /// The comma-separated numbers of an option.
    pub fn numbers(&self, name: &str) -> Result<Vec<i32>, Stop> {
        let items = self.value(name)?.unwrap_or_default().split(',').filter(|item| !item.is_empty());
        items.map(|item| parse_number(name, item.trim())).collect()
    }

    pub fn file(&self, path: &str) -> Result<Bytes, Failure> {
        self.files[path].clone().map_err(|reason| {
            Failure::new("java.nio.file.NoSuchFileException", path).with_hint(format!("{path}: {reason}"))
        })
    }

    /// The contents of the file that an option names.
    pub fn text_file(&self, name: &str) -> Result<Option<String>, Stop> {
        let Some(path) = self.value(name)? else { return Ok(None) };
        let parts = path.split(',').map(|path| self.file(path)).collect::<Result<Vec<_>, _>>()?;
        Ok(Some(String::from_utf8_lossy(&parts.concat()).into_owned()))
    }

    pub fn required_text_file(&self, name: &str) -> Result<String, Stop> {
        self.text_file(name)?.ok_or_else(|| missing(name))
    }

    /// The only one of these options or subcommands that is given.
    pub fn one_of(&self, names: &[&'static str], error: &str) -> Result<&'static str, Stop> {
        let mut given = names.iter().filter(|name| self.has(name));
        match (given.next(), given.next()) {
            (Some(only), None) => Ok(only),
            _ => Err(Stop::Usage(error.to_owned())),
        }
    }

    pub fn subcommand(&self) -> Result<&'static str, Stop> {
        let names: Vec<_> = self.tool.specs().map(|spec| spec.name).filter(|name| !name.starts_with('-')).collect();
        self.one_of(&names, &format!("Command must include exactly one of: {}", names.join(", ")))
    }

    /// Fails if one of `options` is given together with one of `others`.
    pub fn forbid(&self, options: &[&str], others: &[&str]) -> Result<(), Stop> {
        for option in options.iter().filter(|option| self.has(option)) {
            if let Some(other) = others.iter().find(|other| *other != option && self.has(other)) {
                return Err(Stop::Usage(format!("Option \"[{option}]\" can't be used with option \"[{other}]\"")));
            }
        }
        Ok(())
    }
}

fn find_option(tool: &Tool, name: &str) -> Result<OptionSpec, Stop> {
    let name = if name == "h" { "help" } else { name };
    if tool.unsupported.contains(&name) {
        let message =
            format!("--{name} is not supported by kafka-shore's kafka-{}; --help lists its options", tool.name);
        return Err(Failure::terse(message).into());
    }
    let found = tool.specs().find(|spec| spec.name.strip_prefix("--") == Some(name));
    found.ok_or_else(|| Stop::UnknownOption(name.to_owned()))
}

fn missing(name: &str) -> Stop {
    Stop::Usage(format!("Missing required argument \"[{name}]\""))
}

pub(crate) fn parse_number<T: FromStr>(option: &str, text: &str) -> Result<T, Stop> {
    let message = || format!("Cannot parse argument '{text}' of option {option}");
    text.parse().map_err(|_| Failure::new("joptsimple.OptionArgumentConversionException", message()).into())
}
