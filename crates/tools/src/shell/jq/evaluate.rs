//! Runs filters.

use std::cmp::Ordering;

use shore_app::json::Value;
use shore_base::SmallSort;

use super::parse::{ENTRY, Filter, INDEX};

/// The total size of the values that filters may still produce. Each `[., .]` doubles a value.
pub(super) struct Budget(usize);

impl Budget {
    pub fn for_input(bytes: usize) -> Self {
        Self(bytes.min(1 << 20) * 30 + 100_000)
    }

    fn spend(&mut self, size: usize) -> Result<(), String> {
        self.0 = self.0.saturating_sub(size);
        if self.0 == 0 { Err("the filter produces more than this terminal can hold".to_owned()) } else { Ok(()) }
    }
}

pub(super) fn run(filter: &Filter, input: &Value, budget: &mut Budget) -> Result<Vec<Value>, String> {
    let outputs = match filter {
        Filter::Identity => vec![input.clone()],
        Filter::Constant(value) => vec![value.clone()],
        Filter::Each => members(input)?,
        Filter::Try(inner) => run(inner, input, budget).unwrap_or_default(),
        Filter::Collect(inner) => vec![Value::Array(run(inner, input, budget)?)],
        Filter::Binary(left, "|", right) => run_on_each(right, &run(left, input, budget)?, budget)?,
        Filter::Binary(left, ",", right) => [run(left, input, budget)?, run(right, input, budget)?].concat(),
        Filter::Binary(left, "//", right) => {
            let mut present = run(left, input, budget).unwrap_or_default();
            present.retain(is_truthy);
            if present.is_empty() { run(right, input, budget)? } else { present }
        }
        Filter::Binary(left, operator, right) => {
            let mut outputs = Vec::new();
            for left in run(left, input, budget)? {
                if let ("and", false) | ("or", true) = (*operator, is_truthy(&left)) {
                    outputs.push(is_truthy(&left).into());
                    continue;
                }
                for right in run(right, input, budget)? {
                    budget.spend(size(&left))?;
                    outputs.push(combine(&left, operator, &right)?);
                }
            }
            outputs
        }
        Filter::Call("map", inner) => vec![Value::Array(run_on_each(inner, &members(input)?, budget)?)],
        Filter::Call(name, argument) => {
            let mut outputs = Vec::new();
            for argument in run(argument, input, budget)? {
                let separators = if *name == "join" { input.items().len() } else { 0 };
                budget.spend(size(&argument).saturating_mul(separators).max(size(input)))?;
                outputs.extend(call(name, input, &argument)?);
            }
            outputs
        }
    };
    budget.spend(outputs.iter().map(size).sum())?;
    Ok(outputs)
}

fn run_on_each(filter: &Filter, inputs: &[Value], budget: &mut Budget) -> Result<Vec<Value>, String> {
    let mut outputs = Vec::new();
    for input in inputs {
        outputs.extend(run(filter, input, budget)?);
    }
    Ok(outputs)
}

fn combine(left: &Value, operator: &str, right: &Value) -> Result<Value, String> {
    use Value::{Array, Int, Map, Null};
    Ok(match (left, operator, right) {
        (Null, INDEX, _) => Null,
        (Map(_), INDEX, Value::String(key)) => left.get(key).clone(),
        (Array(items), INDEX, &Int(index)) => {
            let index = if index < 0 { index + items.len() as i64 } else { index };
            usize::try_from(index).ok().and_then(|index| items.get(index).cloned()).into()
        }
        (_, INDEX, _) => return Err(format!("Cannot index {} with {}", describe(left), right.to_json())),
        (_, ENTRY, _) => Map(vec![(left.to_text().into(), right.clone())]),
        (Null, "+", other) | (other, "+", Null) => other.clone(),
        (Value::String(left), "+", Value::String(right)) => format!("{left}{right}").into(),
        (Array(left), "+", Array(right)) => left.iter().chain(right).cloned().collect(),
        (Map(entries), "+", Map(added)) => {
            let mut entries = entries.clone();
            for entry in added {
                match entries.iter_mut().find(|(key, _)| *key == entry.0) {
                    Some(existing) => *existing = entry.clone(),
                    None => entries.push(entry.clone()),
                }
            }
            Map(entries)
        }
        (Int(left), "+", Int(right)) if let Some(sum) = left.checked_add(*right) => Int(sum),
        (_, "+", _) => match to_float(left).zip(to_float(right)) {
            Some((left, right)) => (left + right).into(),
            None => return Err(format!("{} and {} cannot be added", describe(left), describe(right))),
        },
        (_, "and" | "or", _) => is_truthy(right).into(),
        _ => Value::Boolean(match compare(left, right) {
            Ordering::Less => ["<", "<=", "!="].contains(&operator),
            Ordering::Equal => ["==", "<=", ">="].contains(&operator),
            Ordering::Greater => [">", ">=", "!="].contains(&operator),
        }),
    })
}

fn call(name: &str, input: &Value, argument: &Value) -> Result<Option<Value>, String> {
    let count = |count: usize| Value::Int(count as i64);
    Ok(Some(match (name, input, argument) {
        ("select", ..) => return Ok(is_truthy(argument).then(|| input.clone())),
        ("not", ..) => (!is_truthy(input)).into(),
        ("tostring", ..) => input.to_text().into(),
        ("tojson", ..) => input.to_json().into(),
        ("fromjson", Value::String(text), _) => Value::parse(text.as_bytes()).map_err(|error| error.to_string())?,
        ("length", Value::String(text), _) => count(text.chars().count()),
        ("length", Value::Null | Value::Array(_) | Value::Map(_), _) => {
            count(input.items().len() + input.entries().len())
        }
        ("keys", Value::Array(items), _) => (0..items.len()).map(count).collect(),
        ("keys", Value::Map(entries), _) => sorted(entries.iter().map(|(key, _)| Value::from(&**key)).collect()),
        ("sort", Value::Array(items), _) => sorted(items.clone()),
        ("to_entries", Value::Map(_), _) => Value::Array(to_entries(input)),
        ("contains", Value::String(text), Value::String(part)) => text.contains(&**part).into(),
        ("join", Value::Array(items), Value::String(separator)) => {
            let texts: Vec<String> =
                items.iter().map(|item| item.non_null().map_or(String::new(), Value::to_text)).collect();
            texts.join(separator).into()
        }
        _ => return Err(format!("{name} does not accept {} here", describe(input))),
    }))
}

fn members(value: &Value) -> Result<Vec<Value>, String> {
    match value {
        Value::Array(items) => Ok(items.clone()),
        Value::Map(entries) => Ok(entries.iter().map(|(_, value)| value.clone()).collect()),
        _ => Err(format!("Cannot iterate over {}", describe(value))),
    }
}

fn to_entries(object: &Value) -> Vec<Value> {
    let entry =
        |key: &str, value: &Value| Value::Map(vec![("key".into(), key.into()), ("value".into(), value.clone())]);
    object.entries().iter().map(|(key, value)| entry(key, value)).collect()
}

fn sorted(mut values: Vec<Value>) -> Value {
    values.small_sort_by(compare);
    Value::Array(values)
}

fn compare(left: &Value, right: &Value) -> Ordering {
    let rank = |value: &Value| match value {
        Value::Null => 0,
        Value::Boolean(false) => 1,
        Value::Boolean(true) => 2,
        Value::Int(_) | Value::Float(_) => 3,
        Value::String(_) | Value::Bytes(_) => 4,
        Value::Array(_) => 5,
        Value::Map(_) => 6,
    };
    let pairs = |object: &Value| {
        sorted(object.entries().iter().map(|(key, value)| Value::from_iter([(&**key).into(), value.clone()])).collect())
    };
    match (left, right) {
        (Value::String(left), Value::String(right)) => left.cmp(right),
        (Value::Array(left), Value::Array(right)) => {
            let difference =
                left.iter().zip(right).map(|(left, right)| compare(left, right)).find(|order| order.is_ne());
            difference.unwrap_or(left.len().cmp(&right.len()))
        }
        (Value::Map(_), Value::Map(_)) => compare(&pairs(left), &pairs(right)),
        _ if let Some((left, right)) = to_float(left).zip(to_float(right)) => left.total_cmp(&right),
        _ => rank(left).cmp(&rank(right)),
    }
}

fn is_truthy(value: &Value) -> bool {
    !matches!(value, Value::Null | Value::Boolean(false))
}

fn to_float(value: &Value) -> Option<f64> {
    if let Value::Float(number) = value { Some(*number) } else { value.as_int().map(|number| number as f64) }
}

fn describe(value: &Value) -> String {
    match value {
        Value::Array(_) => "array".to_owned(),
        Value::Map(_) => "object".to_owned(),
        _ => format!("{:.30}", value.to_json()),
    }
}

/// Roughly the length of the value's JSON.
fn size(value: &Value) -> usize {
    let items: usize = value.items().iter().map(size).sum();
    let entries: usize = value.entries().iter().map(|(key, value)| key.len() + size(value)).sum();
    4 + items + entries + value.as_str().map_or(0, str::len)
}
