//! Short forms of the JSON that connectors write.

use crate::data::{Data, Value};

/// Returns the values of a row, without its schema and its field names. A change event gets its operation in front.
pub fn summarize(json: &[u8]) -> Option<String> {
    let json = Value::parse(json).ok()?;
    let payload = if json.entries().iter().any(|(name, _)| &**name == "schema") { json.get("payload") } else { &json };
    let row = payload.get("after").non_null().or(payload.get("before").non_null());
    Some(match payload.get("op").as_str().zip(row) {
        Some((operation, row)) => format!("{operation}: {}", list_values(row)),
        None => list_values(payload),
    })
}

fn list_values(row: &Value) -> String {
    let Value::Map(fields) = row else { return Data::schemaless(row.clone()).to_text() };
    let texts = fields.iter().filter_map(|(_, value)| value.non_null()).map(list_values);
    texts.filter(|text| !text.is_empty()).collect::<Vec<_>>().join(" ")
}
