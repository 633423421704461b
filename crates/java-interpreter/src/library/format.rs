//! `String.format` and `Double.toString`.

use std::fmt;

use super::strings::length;
use crate::value::check_size;
use crate::{Exception, Machine, Result, Value};

pub(super) fn format(template: &str, values: &[Value]) -> Result<String> {
    let unsupported =
        || Exception::invalid("this format is not supported; use %s, %d, %f or %n, as in %-8s, %,05d or %.2f");
    let mut values = values.iter();
    let mut result = String::new();
    let mut rest = template;
    while let Some((plain, after)) = rest.split_once('%') {
        result.push_str(plain);
        let end = after.find(|next: char| next.is_ascii_alphabetic() || next == '%').ok_or_else(unsupported)?;
        let specifier = Specifier::parse(&after[..end]).ok_or_else(unsupported)?;
        match &after[end..=end] {
            "%" => result.push('%'),
            "n" => result.push('\n'),
            conversion @ ("s" | "d" | "f") => {
                let missing = || {
                    Exception::new(
                        "java.util.MissingFormatArgumentException",
                        format!("Format specifier '%{conversion}'"),
                    )
                };
                let text = specifier.convert(conversion, values.next().ok_or_else(missing)?)?;
                result.push_str(&specifier.pad(&text));
            }
            _ => return Err(unsupported()),
        }
        check_size(result.len() as u64)?;
        rest = &after[end + 1..];
    }
    Ok(result + rest)
}

struct Specifier<'a> {
    flags: &'a str,
    width: u8,
    precision: Option<u8>,
}

impl<'a> Specifier<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let numbers = text.trim_start_matches(['-', '0', ',']);
        let (width, precision) = match numbers.split_once('.') {
            Some((width, precision)) => (width, Some(precision.parse().ok()?)),
            None => (numbers, None),
        };
        Some(Self { flags: &text[..text.len() - numbers.len()], width: format!("0{width}").parse().ok()?, precision })
    }

    fn convert(&self, conversion: &str, value: &Value) -> Result<String> {
        let mut number = match (conversion, value) {
            ("s", _) | (_, Value::Null(_)) => {
                return Ok(value.to_string().chars().take(self.precision.map_or(usize::MAX, usize::from)).collect());
            }
            ("d", Value::Int(_) | Value::Long(_)) => value.to_string(),
            ("f", Value::Double(number)) if number.is_finite() => {
                round_half_up(*number, self.precision.unwrap_or(6).into())
            }
            ("f", Value::Double(_)) => return Ok(value.to_string()),
            _ => {
                let message = format!("{conversion} != {}", value.class());
                return Err(Exception::new("java.util.IllegalFormatConversionException", message));
            }
        };
        let first_digit = usize::from(number.starts_with('-'));
        let mut group_end = number.find('.').unwrap_or(number.len());
        while self.flags.contains(',') && group_end > first_digit + 3 {
            group_end -= 3;
            number.insert(group_end, ',');
        }
        if self.flags.contains('0') {
            number.insert_str(first_digit, &"0".repeat(usize::from(self.width).saturating_sub(number.len())));
        }
        Ok(number)
    }

    fn pad(&self, text: &str) -> String {
        let padding = " ".repeat(usize::from(self.width).saturating_sub(length(text) as usize));
        if self.flags.contains('-') { format!("{text}{padding}") } else { padding + text }
    }
}

/// Java rounds the shortest decimal form, so 1.005 gives 1.01. Rust rounds the exact value.
fn round_half_up(number: f64, precision: usize) -> String {
    let shortest = number.abs().to_string();
    let (whole, fraction) = shortest.split_once('.').unwrap_or((&shortest, ""));
    let padded = whole.bytes().chain(fraction.bytes()).chain(std::iter::repeat(b'0'));
    let mut digits: Vec<u8> = padded.take(whole.len() + precision + 1).collect();
    if digits.pop() >= Some(b'5') {
        let last_below_nine = digits.iter().rposition(|digit| *digit != b'9');
        digits[last_below_nine.map_or(0, |index| index + 1)..].fill(b'0');
        match last_below_nine {
            Some(index) => digits[index] += 1,
            None => digits.insert(0, b'1'),
        }
    }
    if precision > 0 {
        digits.insert(digits.len() - precision, b'.');
    }
    let sign = if number.is_sign_negative() { "-" } else { "" };
    format!("{sign}{}", String::from_utf8_lossy(&digits))
}

pub(crate) fn write_double(number: f64, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    if number.is_infinite() {
        return f.write_str(if number < 0.0 { "-Infinity" } else { "Infinity" });
    }
    if number.is_nan() || number == 0.0 || (1e-3..1e7).contains(&number.abs()) {
        return write!(f, "{number:?}");
    }
    let shortest = format!("{number:E}");
    if shortest.contains('.') { f.write_str(&shortest) } else { write!(f, "{number:.1E}") }
}

/// Formats a message of SLF4J, in which each `{}` stands for the next value.
pub(super) fn log_line(level: &str, message: &Value, values: &[Value], machine: &mut Machine) -> Result<String> {
    let mut line = format!("{} ", level.to_uppercase());
    let mut values = values.iter();
    for (index, text) in message.to_string().splitn(values.len() + 1, "{}").enumerate() {
        if index > 0 {
            line.extend(values.next().map(Value::to_string));
            machine.charge(line.len() as u64)?;
        }
        line += text;
    }
    Ok(line)
}
