//! Kafka's DSL, as classes for the interpreter. A call such as `filter` adds nodes to the [`Builder`].
//!
//! Generated names contain a counter, and become the names of topics. So each method takes its numbers in Kafka's
//! order, including those that Kafka takes and never uses.

mod aggregations;
mod arguments;
mod builder;
mod catalog;
mod joins;
mod options;
mod streams;
mod tables;

use shore_java_interpreter::{Call, Exception, Host, Interpreter, Machine, Native, Program, Result, Value};

use self::arguments::Arguments;
use self::builder::Builder;
pub use self::catalog::CATALOG;
use crate::classes::{KEY_VALUE, WINDOW};
use crate::topology::{NodeId, Windows};
use crate::{Config, Serde, Serdes, Topology};

const BUILDER: Value = Value::Singleton("StreamsBuilder");

/// The usual names of a program's logger. Every source has these variables.
pub(crate) const LOGGERS: [&str; 4] = ["LOG", "LOGGER", "log", "logger"];

/// Runs the statements that build a topology.
pub fn compile(source: &str, config: &Config) -> Result<Topology> {
    let program = parse(source)?;
    let mut predefined = vec![BUILDER];
    predefined.extend(LOGGERS.map(|_| Value::Singleton("Logger")));
    let mut builder = Builder::new(config);
    let mut machine = Machine::default();
    let variables = Interpreter { machine: &mut machine, host: &mut builder }.run(&program, &predefined)?;
    let builders = variables.iter().zip(&program.variables).filter(|(value, _)| value.class() == BUILDER.class());
    let builder_variable = builders.rev().find_map(|(_, name)| name.clone()).unwrap_or_else(|| "builder".to_owned());
    Ok(Topology { printed: machine.printed, builder_variable, ..builder.finish()? })
}

pub(crate) fn parse(source: &str) -> Result<Program> {
    shore_java_interpreter::parse(source, &CATALOG, &[&["builder"][..], &LOGGERS].concat())
}

/// The serdes that the source has stated. The others are the defaults of the config.
type StatedSerdes = Serdes<Option<Serde>>;

/// A `KStream`, a `KTable` or one of their relatives.
#[derive(Clone)]
struct Handle {
    class: &'static str,
    node: NodeId,
    serdes: StatedSerdes,
    /// The key may have changed since the last topic.
    needs_repartition: bool,
    /// The name in `Grouped`.
    grouping_name: Option<String>,
    windows: Option<Windows>,
}

impl Handle {
    fn new(class: &'static str, node: NodeId, serdes: StatedSerdes) -> Self {
        Self { class, node, serdes, needs_repartition: false, grouping_name: None, windows: None }
    }
}

impl Native for Handle {
    fn class(&self) -> &'static str {
        self.class
    }
}

impl StatedSerdes {
    fn or(&self, fallback: &Self) -> Self {
        Self {
            key: self.key.clone().or_else(|| fallback.key.clone()),
            value: self.value.clone().or_else(|| fallback.value.clone()),
        }
    }

    fn key_only(&self) -> Self {
        Self { key: self.key.clone(), value: None }
    }

    fn value_only(&self) -> Self {
        Self { key: None, value: self.value.clone() }
    }
}

impl Host for Builder<'_> {
    fn call(&mut self, machine: &mut Machine, call: &Call<'_>) -> Result<Option<Value>> {
        if let Some(result) = call_data_method(call)? {
            return Ok(Some(result));
        }
        let Some(mut arguments) = Arguments::of(call)? else { return Ok(None) };
        self.begin_call(call);
        let receiver = call.arguments.first().filter(|_| call.class.is_none());
        let result = match (arguments.class(), receiver.and_then(Value::downcast::<Handle>)) {
            ("StreamsBuilder", _) => self.call_builder(&mut arguments)?,
            ("Topology", _) => {
                machine.charge(5_000_000)?;
                self.describe().into()
            }
            ("KStream", Some(stream)) => self.call_stream(stream, &mut arguments)?,
            ("BranchedKStream", Some(split)) => self.branch(machine, split, &mut arguments)?,
            ("KTable", Some(table)) => Value::native(self.call_table(table, &mut arguments)?),
            (_, Some(grouped)) => Value::native(self.call_grouped(grouped, &mut arguments)?),
            (_, None) => options::call(receiver, &mut arguments)?,
        };
        arguments.finish().map(|()| Some(result))
    }
}

/// The host of the lambdas that process records.
pub(crate) struct RecordHost;

impl Host for RecordHost {
    fn call(&mut self, _: &mut Machine, call: &Call<'_>) -> Result<Option<Value>> {
        let result = call_data_method(call)?;
        if result.is_none() && Arguments::of(call)?.is_some() {
            let message =
                format!("{} builds the topology, which is too late here; call it outside of the lambda", call.name);
            return Err(Exception::invalid(message));
        }
        Ok(result)
    }
}

fn call_data_method(call: &Call<'_>) -> Result<Option<Value>> {
    Ok(Some(match (call.class, call.name, call.arguments) {
        (Some("KeyValue"), _, [_, _]) => Value::record(&KEY_VALUE, call.arguments.to_vec())?,
        (None, "startTime", [window]) => Value::Instant(window.components_of(&WINDOW)?[0].long()?),
        (None, "endTime", [window]) => Value::Instant(window.components_of(&WINDOW)?[1].long()?),
        _ => return Ok(None),
    }))
}

fn invalid_topology(problem: impl std::fmt::Display) -> Box<Exception> {
    Exception::new("org.apache.kafka.streams.errors.TopologyException", format!("Invalid topology: {problem}"))
}
