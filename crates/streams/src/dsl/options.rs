//! The objects that configure an operator: serdes, windows, and classes such as `Consumed` and `Materialized`.

use std::collections::BTreeMap;
use std::rc::Rc;

use shore_base::Collect;
use shore_java_interpreter::{CollectionKind, Exception, Native, Result, Type, Value};

use super::{Arguments, StatedSerdes};
use crate::Serde;
use crate::topology::{BufferLimit, JoinWindows, Lambda, Windows};

/// Any of the classes with `with` methods. The catalog says which class has which.
#[derive(Clone, Default)]
pub(super) struct Options {
    class: &'static str,
    pub name: Option<String>,
    pub store_name: Option<String>,
    pub serdes: StatedSerdes,
    pub other_value_serde: Option<Serde>,
    /// The timestamp extractor, or the code for a branch.
    pub function: Option<Lambda>,
    /// The result of `function` is not used.
    pub is_consumer: bool,
    pub partitions: Option<i32>,
    pub retention: Option<i64>,

    pub disables_logging: bool,
    pub changelog_configs: Rc<BTreeMap<String, String>>,
    pub label: Option<Rc<str>>,
    pub time_limit: Option<i64>,
    pub buffer_limit: BufferLimit,
}

/// `receiver` is `None` for a static method.
pub(super) fn call(receiver: Option<&Value>, arguments: &mut Arguments<'_>) -> Result<Value> {
    Ok(match arguments.class() {
        "Serdes" | "JsonSerde" | "WindowedSerdes" => Value::native(serde(arguments)?),
        "TimeWindows" | "SessionWindows" => Value::native(windows(receiver.and_then(Value::downcast), arguments)?),
        "JoinWindows" => Value::native(join_windows(receiver.and_then(Value::downcast), arguments)?),
        class => {
            let mut options: Options = receiver.and_then(Value::downcast).cloned().unwrap_or_default();
            options.set(arguments)?;
            Value::native(Options { class, ..options })
        }
    })
}

impl Options {
    pub fn of(serdes: StatedSerdes) -> Self {
        Self { serdes, ..Self::default() }
    }

    fn set(&mut self, arguments: &mut Arguments<'_>) -> Result<()> {
        const EXTRACTOR: &[&str] = &["record, partitionTime"];
        match (arguments.class(), arguments.method) {
            ("Materialized" | "StreamJoined", "as") | (_, "withStoreName") => self.store_name = Some(arguments.name()?),
            (_, "as" | "withName") => self.name = Some(arguments.name()?),
            ("Consumed", "with") if arguments.rest().len() == 1 => self.function = Some(arguments.lambda(EXTRACTOR)?),
            ("Joined" | "StreamJoined", "with") => {
                self.serdes = StatedSerdes { key: arguments.serde()?, value: arguments.serde()? };
                self.other_value_serde = arguments.serde()?;
                self.name = arguments.optional_name()?;
            }
            (_, "with") => {
                self.name = arguments.optional_name()?;
                self.serdes = StatedSerdes { key: arguments.serde()?, value: arguments.serde()? };
            }
            (_, "keySerde" | "withKeySerde") => self.serdes.key = arguments.serde()?,
            (_, "valueSerde" | "withValueSerde") => self.serdes.value = arguments.serde()?,
            (_, "withOtherValueSerde") => self.other_value_serde = arguments.serde()?,
            (_, "withTimestampExtractor") => self.function = Some(arguments.lambda(EXTRACTOR)?),
            (_, "numberOfPartitions" | "withNumberOfPartitions") => {
                let count = arguments.required(|value| value.int().ok())?;
                require((1..=1_000).contains(&count), "The number of partitions must be from 1 to 1000.")?;
                self.partitions = Some(count);
            }
            (_, "withRetention") => self.retention = Some(arguments.millis()?),
            // As in Kafka, no store has a cache while its size is 0.
            (_, "withCachingEnabled" | "withCachingDisabled") => {}
            (_, "withLoggingDisabled") => self.disables_logging = true,
            (_, "withLoggingEnabled") => {
                self.disables_logging = false;
                self.changelog_configs = Rc::new(arguments.required(topic_configs)?);
            }
            (_, method @ ("withFunction" | "withConsumer")) => {
                self.function = Some(arguments.lambda(&["stream"])?);
                self.is_consumer = method == "withConsumer";
                self.name = arguments.optional_name()?;
            }
            (_, "withLabel") => self.label = Some(arguments.required(|value| value.text().ok())?.into()),
            (_, method @ ("untilWindowCloses" | "untilTimeLimit")) => {
                let time_limit = (method == "untilTimeLimit").then(|| arguments.millis()).transpose()?;
                *self = Self { time_limit, ..arguments.object("BufferConfig").ok_or_else(|| arguments.mismatch())? };
                let is_strict_enough = time_limit.is_some() || !self.buffer_limit.emits_early;
                require(is_strict_enough, "A final result cannot be emitted early. Add shutDownWhenFull().")?;
            }
            (_, method @ ("maxRecords" | "withMaxRecords")) => {
                self.buffer_limit.max_records = Some(arguments.required(|value| value.long().ok())?);
                self.buffer_limit.emits_early |= method == "maxRecords";
            }
            (_, "emitEarlyWhenFull") => self.buffer_limit.emits_early = true,
            (_, "shutDownWhenFull") => self.buffer_limit.emits_early = false,
            (_, "unbounded" | "toSysOut") => {}
            _ => return Err(arguments.mismatch()),
        }
        Ok(())
    }
}

fn topic_configs(map: &Value) -> Option<BTreeMap<String, String>> {
    let Value::Collection(entries) = map else { return None };
    let is_small_map = entries.kind == CollectionKind::Map && map.weight() < 10_000;
    is_small_map
        .then(|| entries.items.chunks(2).map(|entry| (entry[0].to_string(), entry[1].to_string())).collect_map())
}

fn serde(arguments: &mut Arguments<'_>) -> Result<Serde> {
    if let Some(simple) = Serde::named(arguments.method) {
        return Ok(simple);
    }
    let class = arguments.required(|value| if let Value::Class(class) = value { Some(&**class) } else { None })?;
    let key = class.scalar().and_then(|scalar| Serde::named(scalar.class().strip_prefix("java.lang.")?)).map(Rc::new);
    match (arguments.method, class, key) {
        ("of", Type::Record(record), _) => Serde::json(record),
        ("of", ..) => Err(Exception::invalid("JsonSerde stores records; for a string or a number, use Serdes")),
        ("ListSerde", Type::List(_), _) => match arguments.serde()? {
            Some(Serde::List(_)) | None => Err(Exception::invalid("this kind of item is not supported; use a record")),
            Some(item) => Ok(Serde::List(Rc::new(item))),
        },
        ("ListSerde", ..) => Err(Exception::invalid("the first argument must be ArrayList.class")),
        ("timeWindowedSerdeFrom", _, Some(key)) => {
            Ok(Serde::TimeWindowed { key, size: arguments.required(|value| value.long().ok())? })
        }
        (_, _, Some(key)) => Ok(Serde::SessionWindowed(key)),
        _ => Err(Exception::illegal_argument("Unknown class for built-in serializer. Use String, Long or Integer.")),
    }
}

fn windows(receiver: Option<&Windows>, arguments: &mut Arguments<'_>) -> Result<Windows> {
    let length = arguments.millis()?;
    if let Some(&Windows::Time { size, grace, .. }) = receiver {
        let rule = "Window advancement interval should be more than zero and at most the window duration.";
        return require((1..=size).contains(&length), rule).map(|()| Windows::Time { size, advance: length, grace });
    }
    let grace = grace(arguments)?;
    if arguments.class() == "SessionWindows" {
        return require(length >= 0, "Gap time cannot be negative.").map(|()| Windows::Session { gap: length, grace });
    }
    require(length > 0, "Window size (sizeMs) must be larger than zero.")?;
    Ok(Windows::Time { size: length, advance: length, grace })
}

fn join_windows(receiver: Option<&JoinWindows>, arguments: &mut Arguments<'_>) -> Result<JoinWindows> {
    let difference = arguments.millis()?;
    let windows = match receiver {
        Some(windows) if arguments.method == "before" => JoinWindows { before: difference, ..*windows },
        Some(windows) => JoinWindows { after: difference, ..*windows },
        None => JoinWindows { before: difference, after: difference, grace: grace(arguments)? },
    };
    require(windows.before + windows.after >= 0, "Window interval (ie, beforeMs+afterMs) must not be negative.")?;
    Ok(windows)
}

fn grace(arguments: &mut Arguments<'_>) -> Result<i64> {
    let grace = if arguments.method.ends_with("AndGrace") { arguments.millis()? } else { 0 };
    require(grace >= 0, "Grace period must not be negative.").map(|()| grace)
}

pub(super) fn require(condition: bool, rule: &str) -> Result<()> {
    if condition { Ok(()) } else { Err(Exception::illegal_argument(rule)) }
}

impl Native for Options {
    fn class(&self) -> &'static str {
        self.class
    }

    /// Some of Kafka's `with` methods change their receiver, but ours never do.
    fn must_be_used(&self) -> bool {
        true
    }

    fn function(&self) -> Option<&shore_java_interpreter::Function> {
        self.function.as_deref()
    }
}

impl Native for Windows {
    fn class(&self) -> &'static str {
        if matches!(self, Self::Time { .. }) { "TimeWindows" } else { "SessionWindows" }
    }
}

impl Native for JoinWindows {
    fn class(&self) -> &'static str {
        "JoinWindows"
    }
}
