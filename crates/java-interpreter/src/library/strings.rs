//! `String`. Indexes count UTF-16 units, as in Java.

use super::Pattern;
use super::format::format;
use crate::value::check_size;
use crate::{Exception, Machine, Result, Value};

pub(super) fn call_static(name: &str, arguments: &[Value]) -> Result<Option<Value>> {
    let text = match (name, arguments) {
        ("new", [Value::Bytes(bytes)] | [Value::Bytes(bytes), Value::Singleton(_)]) => {
            String::from_utf8_lossy(bytes).into_owned()
        }
        ("new", [text] | [text, Value::Singleton(_)]) => text.text()?.to_owned(),
        ("valueOf", [value]) => value.to_string(),
        ("format", [Value::Singleton("Locale"), template, values @ ..] | [template, values @ ..]) => {
            format(template.text()?, values)?
        }
        ("join", [delimiter, Value::Collection(parts)]) => join(delimiter.text()?, &parts.items)?,
        ("join", [delimiter, parts @ ..]) => join(delimiter.text()?, parts)?,
        _ => return Ok(None),
    };
    Ok(Some(text.into()))
}

pub(super) fn call_method(machine: &mut Machine, text: &str, name: &str, arguments: &[Value]) -> Result<Option<Value>> {
    let index_value = |offset: Option<usize>| Value::Int(offset.map_or(-1, |offset| length(&text[..offset])));
    Ok(Some(match (name, arguments) {
        ("length", []) => Value::Int(length(text)),
        ("isEmpty", []) => Value::Boolean(text.is_empty()),
        ("isBlank", []) => Value::Boolean(text.chars().all(is_whitespace)),
        ("charAt", [index]) => {
            let unit = usize::try_from(index.int()?).ok().and_then(|index| text.encode_utf16().nth(index));
            Value::Char(unit.ok_or_else(|| out_of_bounds(format!("index {index}, length {}", length(text))))?)
        }
        ("substring", [begin]) => substring(text, begin.int()?, length(text))?,
        ("substring", [begin, end]) => substring(text, begin.int()?, end.int()?)?,
        ("indexOf", [part]) => index_value(text.find(&text_or_char(part)?)),
        ("lastIndexOf", [part]) => index_value(text.rfind(&text_or_char(part)?)),
        ("contains", [part]) => Value::Boolean(text.contains(part.text()?)),
        ("startsWith", [prefix]) => Value::Boolean(text.starts_with(prefix.text()?)),
        ("endsWith", [suffix]) => Value::Boolean(text.ends_with(suffix.text()?)),
        ("equalsIgnoreCase", [other]) => {
            Value::Boolean(!other.is_null() && text.to_lowercase() == other.text()?.to_lowercase())
        }
        ("toLowerCase", [] | [Value::Singleton("Locale")]) => text.to_lowercase().into(),
        ("toUpperCase", [] | [Value::Singleton("Locale")]) => text.to_uppercase().into(),
        ("trim", []) => text.trim_matches(|character| character <= ' ').into(),
        ("strip", []) => text.trim_matches(is_whitespace).into(),
        ("concat", [other]) => [text, other.text()?].concat().into(),
        ("repeat", [count]) => {
            let negative = |_| Exception::illegal_argument(format!("count is negative: {count}"));
            let count = u32::try_from(count.int()?).map_err(negative)?;
            check_size(text.len() as u64 * u64::from(count))?;
            text.repeat(count as usize).into()
        }
        ("replace", [old, new]) => {
            let old = text_or_char(old)?;
            let new = text_or_char(new)?;
            check_size(text.matches(&old).count() as u64 * new.len() as u64)?;
            text.replace(&old, &new).into()
        }
        ("replaceAll", [regex, replacement]) => {
            Pattern::of(machine, regex)?.replace_all(machine, text, replacement.text()?)?
        }
        ("matches", [regex]) => Value::Boolean(Pattern::of(machine, regex)?.matches(machine, text)?),
        ("split", [regex, limit @ ..]) => Pattern::of(machine, regex)?.split(machine, text, limit.first())?,
        ("formatted", values) => format(text, values)?.into(),
        ("getBytes", [] | [Value::Singleton("StandardCharsets")]) => Value::Bytes(text.as_bytes().into()),
        _ => return Ok(None),
    }))
}

pub(super) fn compare(left: &str, right: &str) -> i32 {
    let difference = left.encode_utf16().zip(right.encode_utf16()).find(|(a, b)| a != b);
    difference.map_or_else(|| length(left) - length(right), |(a, b)| i32::from(a) - i32::from(b))
}

pub(super) fn length(text: &str) -> i32 {
    text.encode_utf16().count() as i32
}

fn substring(text: &str, begin: i32, end: i32) -> Result<Value> {
    let length = length(text);
    if begin < 0 || begin > end || end > length {
        return Err(out_of_bounds(format!("begin {begin}, end {end}, length {length}")));
    }
    let range = begin as usize..end as usize;
    if text.is_ascii() {
        return Ok(text[range].into());
    }
    Ok(Value::from_utf16(&text.encode_utf16().collect::<Vec<_>>()[range]))
}

fn join(delimiter: &str, parts: &[Value]) -> Result<String> {
    check_size(delimiter.len() as u64 * parts.len() as u64)?;
    let parts = parts.iter().map(|part| if part.is_null() { Ok("null") } else { part.text() });
    Ok(parts.collect::<Result<Vec<_>>>()?.join(delimiter))
}

fn text_or_char(value: &Value) -> Result<String> {
    match value {
        Value::Char(_) => Ok(value.to_string()),
        _ => value.text().map(str::to_owned),
    }
}

/// Java's `Character.isWhitespace`.
fn is_whitespace(character: char) -> bool {
    match character {
        '\u{85}' | '\u{a0}' | '\u{2007}' | '\u{202f}' => false,
        '\u{1c}'..='\u{1f}' => true,
        _ => character.is_whitespace(),
    }
}

fn out_of_bounds(message: String) -> Box<Exception> {
    Exception::new("java.lang.StringIndexOutOfBoundsException", message)
}
