//! Reads configs. A [`Reader`] remembers each key that it was asked for, with its first error, and continues with a
//! default. So one pass finds all errors, lists the definitions, and tells which configs have no effect.

use std::ops::RangeInclusive;

use regex_lite::{Regex, RegexBuilder};
use shore_base::{Collect, Duration};

pub use shore_app::json::{Config, ConfigError};

pub(crate) const MAX_INT: i64 = i32::MAX as i64;
const MAX_LIST_ITEMS: usize = 200;

pub(crate) struct Reader<'a> {
    config: &'a Config,
    prefix: String,
    pub definitions: Vec<Definition>,
}

pub(crate) struct Definition {
    pub name: String,
    pub kind: &'static str,
    pub is_required: bool,
    pub default: Option<String>,
    pub error: Option<String>,
}

impl<'a> Reader<'a> {
    pub fn new(config: &'a Config) -> Self {
        Self { config, prefix: String::new(), definitions: Vec::new() }
    }

    /// Reads the keys that start with `prefix` and a dot.
    pub fn within<T>(&mut self, prefix: &str, read: impl FnOnce(&mut Self) -> T) -> T {
        let outer_length = self.prefix.len();
        self.prefix += &format!("{prefix}.");
        let result = read(self);
        self.prefix.truncate(outer_length);
        result
    }

    pub fn errors(&self) -> Vec<&str> {
        self.definitions.iter().filter_map(|definition| definition.error.as_deref()).collect()
    }

    /// Names the given keys that nothing has read.
    pub fn describe_unused(&self) -> Option<String> {
        let is_unused = |key: &&str| self.definitions.iter().all(|definition| definition.name != *key);
        let unused: Vec<&str> = self.config.keys().map(String::as_str).filter(is_unused).collect();
        describe_unused(&unused)
    }

    /// Accepts keys whose values do not matter to a model, such as addresses and passwords.
    pub fn accept(&mut self, keys: &[&str]) {
        for key in keys {
            self.optional(key);
        }
    }

    /// Rejects keys that would change the data in the real plugin.
    pub fn reject(&mut self, keys: &[&str], advice: &str) {
        for key in keys {
            if self.get(key).is_some() {
                self.invalid(key, &format!("This config is not supported here; {advice}"));
            }
        }
    }

    /// Fails unless the key is set. Read its value with another method.
    pub fn require(&mut self, key: &str) -> &mut Self {
        let name = self.full_name(key);
        self.define(key).is_required = true;
        if !self.config.contains_key(&name) {
            self.fail(key, format!("Missing required configuration \"{name}\" which has no default value."));
        } else if self.get(key).is_none() {
            self.invalid(key, "String may not be empty");
        }
        self
    }

    /// An empty value counts as none.
    pub fn optional(&mut self, key: &str) -> Option<String> {
        self.define(key);
        self.get(key).map(str::to_owned)
    }

    pub fn required(&mut self, key: &str) -> String {
        self.require(key).optional(key).unwrap_or_default()
    }

    pub fn text(&mut self, key: &str, default: &str) -> String {
        self.read(key, "STRING", default)
    }

    pub fn list(&mut self, key: &str) -> Vec<String> {
        let text = self.read(key, "LIST", "");
        let items: Vec<String> =
            text.split(',').map(str::trim).filter(|item| !item.is_empty()).map(str::to_owned).collect();
        if items.len() > MAX_LIST_ITEMS {
            self.invalid(key, &format!("A list can have at most {MAX_LIST_ITEMS} items here"));
            return Vec::new();
        }
        items
    }

    pub fn required_list(&mut self, key: &str) -> Vec<String> {
        self.require(key).list(key)
    }

    pub fn flag(&mut self, key: &str, default: bool) -> bool {
        self.read(key, "BOOLEAN", &default.to_string()).to_lowercase().parse().unwrap_or_else(|_| {
            self.invalid(key, "Expected value to be either true or false");
            default
        })
    }

    pub fn number(&mut self, key: &str, default: i64, range: RangeInclusive<i64>) -> i64 {
        let reason = match self.read(key, "INT", &default.to_string()).parse() {
            Ok(number) if range.contains(&number) => return number,
            Ok(number) if number < *range.start() => format!("Value must be at least {}", range.start()),
            Ok(_) => format!("Value must be no more than {}", range.end()),
            Err(_) => "Not a number of type INT".to_owned(),
        };
        self.invalid(key, &reason);
        default
    }

    /// The period of a timer. It is at least 10 ms, because shorter ones would stall a simulated clock.
    pub fn interval(&mut self, key: &str, default_millis: i64) -> Duration {
        Duration::from_millis(self.number(key, default_millis, 0..=MAX_INT).max(10) as u64)
    }

    /// The first choice is the default.
    pub fn choice(&mut self, key: &str, choices: &[&'static str]) -> &'static str {
        let value = self.text(key, choices[0]);
        choices.iter().find(|choice| choice.eq_ignore_ascii_case(&value)).unwrap_or_else(|| {
            self.invalid(key, &format!("String must be one of: {}", choices.join(", ")));
            &choices[0]
        })
    }

    /// Returns the index of a class, which may be named without its package.
    pub fn class(&mut self, key: &str, classes: &[impl AsRef<str>]) -> Option<usize> {
        self.define(key).kind = "CLASS";
        let name = self.get(key)?;
        let classes: Vec<&str> = classes.iter().map(AsRef::as_ref).collect();
        let index = classes.iter().position(|class| [class, simple_name(class)].contains(&name));
        if index.is_none() {
            let similar: Vec<&str> =
                classes.iter().copied().filter(|class| class.contains(simple_name(name))).collect();
            let known = if similar.is_empty() { classes } else { similar };
            self.invalid(key, &format!("Class {name} could not be found. Use one of: {}", known.join(", ")));
        }
        index
    }

    /// A regular expression that must match a whole text.
    pub fn regex(&mut self, key: &str) -> Option<Regex> {
        let pattern = self.optional(key)?;
        self.compile(key, &pattern)
    }

    /// A list of regular expressions that ignore case, as one.
    pub fn regex_list(&mut self, key: &str) -> Option<Regex> {
        let patterns = Some(self.list(key)).filter(|patterns| !patterns.is_empty())?;
        self.compile(key, &format!("(?i){}", patterns.join("|")))
    }

    pub fn compile(&mut self, key: &str, pattern: &str) -> Option<Regex> {
        let regex = RegexBuilder::new(&format!("^(?:{pattern})$")).size_limit(1 << 18).build();
        regex.map_err(|error| self.invalid(key, &format!("Invalid regex: {error}"))).ok()
    }

    /// All configs whose keys start with the current prefix, without it.
    pub fn all(&mut self) -> Config {
        let keys: Vec<&str> = self.config.keys().filter_map(|key| key.strip_prefix(&self.prefix)).collect();
        keys.into_iter().filter_map(|key| Some((key.to_owned(), self.optional(key)?))).collect_map()
    }

    pub fn invalid(&mut self, key: &str, reason: &str) {
        let name = self.full_name(key);
        let value = self.config.get(&name).map_or("null", String::as_str);
        self.fail(key, format!("Invalid value {value} for configuration {name}: {reason}"));
    }

    pub fn fail(&mut self, key: &str, message: impl Into<String>) {
        self.define(key).error.get_or_insert(message.into());
    }

    fn read(&mut self, key: &str, kind: &'static str, default: &str) -> String {
        let definition = self.define(key);
        definition.kind = kind;
        definition.default = (!definition.is_required).then(|| default.to_owned());
        self.config.get(&self.full_name(key)).map_or(default, |value| value.trim()).to_owned()
    }

    fn get(&self, key: &str) -> Option<&'a str> {
        Some(self.config.get(&self.full_name(key))?.trim()).filter(|value| !value.is_empty())
    }

    fn define(&mut self, key: &str) -> &mut Definition {
        let name = self.full_name(key);
        let index = self.definitions.iter().position(|known| known.name == name).unwrap_or_else(|| {
            self.definitions.push(Definition { name, kind: "STRING", is_required: false, default: None, error: None });
            self.definitions.len() - 1
        });
        &mut self.definitions[index]
    }

    fn full_name(&self, key: &str) -> String {
        format!("{}{key}", self.prefix)
    }
}

pub(crate) fn describe_unused(keys: &[&str]) -> Option<String> {
    (!keys.is_empty()).then(|| format!("These configs have no effect here: {}", keys.join(", ")))
}

/// A name without its package.
pub(crate) fn simple_name(class: &str) -> &str {
    class.rsplit('.').next().unwrap_or(class)
}
