//! `Duration` and `Instant`, with a precision of one millisecond.

use std::fmt;

use shore_base::calendar;

use crate::{Exception, Result, Value};

pub(super) fn call_static(name: &str, arguments: &[Value]) -> Result<Option<Value>> {
    let millis = |count: &Value, unit: i64| {
        count.long()?.checked_mul(unit).ok_or_else(|| Exception::new("java.lang.ArithmeticException", "long overflow"))
    };
    Ok(Some(match (name, arguments) {
        ("ZERO", []) => Value::Duration(0),
        ("ofMillis", [count]) => Value::Duration(count.long()?),
        ("ofSeconds", [count]) => Value::Duration(millis(count, 1_000)?),
        ("ofMinutes", [count]) => Value::Duration(millis(count, 60_000)?),
        ("ofHours", [count]) => Value::Duration(millis(count, 3_600_000)?),
        ("ofDays", [count]) => Value::Duration(millis(count, 86_400_000)?),
        ("ofEpochMilli", [count]) => Value::Instant(count.long()?),
        ("ofEpochSecond", [count]) => Value::Instant(millis(count, 1_000)?),
        ("parse", [text]) => Value::Instant(parse_instant(text.text()?)?),
        _ => return Ok(None),
    }))
}

fn parse_instant(text: &str) -> Result<i64> {
    let has_zone = text.split_once('T').is_some_and(|(_, time)| time.contains(['Z', '+', '-']));
    calendar::parse(text).filter(|_| has_zone).ok_or_else(|| {
        let message = format!("Text '{text}' could not be parsed; an instant looks like 2026-01-31T23:59:59Z");
        Exception::new("java.time.format.DateTimeParseException", message)
    })
}

pub(crate) fn write_instant(millis: i64, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    write!(f, "{}Z", calendar::format(millis, 'T', '.').trim_end_matches(".000"))
}

pub(crate) fn write_duration(millis: i64, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    f.write_str("PT")?;
    for (count, unit) in [(millis / 3_600_000, 'H'), (millis / 60_000 % 60, 'M')] {
        if count != 0 {
            write!(f, "{count}{unit}")?;
        }
    }
    let rest = millis % 60_000;
    if rest != 0 || millis == 0 { write!(f, "{}S", rest as f64 / 1e3) } else { Ok(()) }
}
