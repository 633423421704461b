//! Reads the arguments of a call from left to right. Their classes select the overload.

use shore_java_interpreter::{Call, Class, Exception, Native, Result, Value};

use super::options::Options;
use super::{CATALOG, Handle};
use crate::Serde;
use crate::config::check_name;
use crate::topology::Lambda;

pub(super) struct Arguments<'a> {
    class: &'static Class,
    pub method: &'a str,
    rest: &'a [Value],
}

impl<'a> Arguments<'a> {
    /// `None` if the call is not for a class of the DSL.
    pub fn of(call: &Call<'a>) -> Result<Option<Self>> {
        let (name, rest) = match (call.class, call.arguments) {
            (Some(class), all) => (class, all),
            (None, [receiver @ (Value::Native(_) | Value::Singleton(_)), rest @ ..]) => (receiver.class(), rest),
            _ => return Ok(None),
        };
        let Some(class) = CATALOG.classes.iter().find(|class| class.name == name) else { return Ok(None) };
        if call.class.is_none() && !class.method_names().contains(&call.name) {
            let advice = advise(class, call.name);
            return Err(Exception::invalid(format!("a {name} has no method {}; {advice}", call.name)));
        }
        Ok(Some(Self { class, method: call.name, rest }))
    }

    pub fn class(&self) -> &'static str {
        self.class.name
    }

    pub fn rest(&self) -> &'a [Value] {
        self.rest
    }

    /// Takes the next argument if `convert` accepts it.
    pub fn optional<T>(&mut self, convert: impl FnOnce(&'a Value) -> Option<T>) -> Option<T> {
        let converted = convert(self.rest.first()?)?;
        self.rest = &self.rest[1..];
        Some(converted)
    }

    pub fn required<T>(&mut self, convert: impl FnOnce(&'a Value) -> Option<T>) -> Result<T> {
        self.optional(convert).ok_or_else(|| self.mismatch())
    }

    pub fn object<T: Native + Clone>(&mut self, class: &str) -> Option<T> {
        self.optional(|value| value.downcast::<T>().filter(|object| object.class() == class).cloned())
    }

    pub fn handle(&mut self, class: &str) -> Result<Handle> {
        self.object(class).ok_or_else(|| self.mismatch())
    }

    pub fn options(&mut self, class: &str) -> Options {
        self.object(class).unwrap_or_default()
    }

    /// An optional `Named`.
    pub fn named(&mut self) -> Option<String> {
        self.options("Named").name
    }

    /// The name of a topic, a store or a node.
    pub fn name(&mut self) -> Result<String> {
        let name = self.required(|value| value.text().ok())?;
        check_name("the name", name).map(|()| name.to_owned()).map_err(super::invalid_topology)
    }

    pub fn optional_name(&mut self) -> Result<Option<String>> {
        matches!(self.rest, [Value::String(_), ..]).then(|| self.name()).transpose()
    }

    /// Null stands for the default.
    pub fn serde(&mut self) -> Result<Option<Serde>> {
        self.required(|value| if value.is_null() { Some(None) } else { value.downcast().cloned().map(Some) })
    }

    /// A duration. The limit is millions of years, and keeps sums from overflowing.
    pub fn millis(&mut self) -> Result<i64> {
        const LIMIT: i64 = 1 << 58;
        if let [number @ (Value::Int(_) | Value::Long(_)), ..] = self.rest {
            let message = format!("{} needs a Duration, such as Duration.ofMinutes({number})", self.method);
            return Err(Exception::invalid(message));
        }
        self.required(|value| value.millis().ok()).map(|millis| millis.clamp(-LIMIT, LIMIT))
    }

    /// A function with one of these lists of parameters.
    pub fn lambda(&mut self, forms: &[&str]) -> Result<Lambda> {
        let function =
            self.required(|value| if let Value::Function(function) = value { Some(function) } else { None })?;
        if forms.iter().any(|form| function.accepts(form.split_terminator(',').count())) {
            return Ok(function.clone());
        }
        let message = format!("{} needs a function of the form ({}) -> …", self.method, forms[0]);
        Err(Exception::invalid(message).at(function.position()))
    }

    pub fn finish(&self) -> Result<()> {
        if self.rest.is_empty() { Ok(()) } else { Err(self.mismatch()) }
    }

    pub fn mismatch(&self) -> Box<Exception> {
        let problem = match self.rest.first() {
            Some(argument) => format!("cannot take a {} here", argument.class()),
            None => "needs more arguments".to_owned(),
        };
        Exception::invalid(format!(
            "{}.{} {problem}; use {}",
            self.class.name,
            self.method,
            self.class.usage(self.method)
        ))
    }
}

fn advise(class: &Class, method: &str) -> String {
    let is_aggregation = ["count", "reduce", "aggregate", "windowedBy"].contains(&method);
    match class.name {
        "KStream" if is_aggregation => "call groupByKey() or groupBy(…) first".to_owned(),
        "KStream" if method == "branch" => "call split() first".to_owned(),
        "KTable" if is_aggregation => "call groupBy(…) first".to_owned(),
        "KTable" => "call toStream() first".to_owned(),
        _ if class.methods.is_empty() => "it can only be passed as an argument".to_owned(),
        _ => format!("it has {}", class.method_names().join(", ")),
    }
}
