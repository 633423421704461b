//! `Integer`, `Long`, `Double` and `Math`.

use crate::operators::{Operator, promote};
use crate::{Exception, Result, Scalar, Type, Value};

/// Calls a static member of the box of `scalar`.
pub(super) fn call_static(scalar: Scalar, name: &str, arguments: &[Value]) -> Result<Option<Value>> {
    let widen = |value: &Value| Type::Primitive(scalar).assign(value.clone());
    Ok(Some(match (name, arguments) {
        ("MIN_VALUE", []) if scalar == Scalar::Double => Value::Double(f64::from_bits(1)),
        // The conversion saturates.
        ("MIN_VALUE", []) => scalar.convert(&Value::Double(f64::MIN))?,
        ("MAX_VALUE", []) => scalar.convert(&Value::Double(f64::MAX))?,
        ("valueOf", [number]) if number.scalar().is_some_and(Scalar::is_numeric) => widen(number)?,
        ("valueOf" | "parseInt" | "parseLong" | "parseDouble", [text]) => parse(scalar, text)?,
        ("toString", [number]) => widen(number)?.to_string().into(),
        ("sum", [a, b]) => Operator::Add.apply(&widen(a)?, &widen(b)?)?,
        ("min" | "max", [a, b]) => return call_math(name, &[widen(a)?, widen(b)?]),
        _ => return Ok(None),
    }))
}

pub(super) fn call_math(name: &str, arguments: &[Value]) -> Result<Option<Value>> {
    Ok(Some(match (name, arguments) {
        ("abs", [Value::Double(number)]) => Value::Double(number.abs()),
        ("abs", [number]) => promote(number, number).convert(&Value::Long(number.long()?.wrapping_abs()))?,
        ("min" | "max", [a, b]) if a.double()?.is_nan() || b.double()?.is_nan() => Value::Double(f64::NAN),
        ("min" | "max", [a, b]) => {
            let scalar = promote(a, b);
            let is_less = super::compare(&scalar.convert(a)?, &scalar.convert(b)?)? < 0;
            scalar.convert(if is_less == (name == "min") { a } else { b })?
        }
        ("floorMod", [a, b]) => {
            let remainder = Operator::Remainder.apply(a, b)?.long()?;
            let divisor = b.long()?;
            let has_other_sign = remainder != 0 && (remainder < 0) != (divisor < 0);
            promote(b, b).convert(&Value::Long(if has_other_sign { remainder + divisor } else { remainder }))?
        }
        ("round", [Value::Double(number)]) => {
            let rounded = if number - number.floor() >= 0.5 { number.ceil() } else { number.floor() };
            Value::Long(rounded as i64)
        }
        // For an integer, Java chooses the overload that takes a float.
        ("round", [number]) => Value::Int(number.long()? as f32 as i32),
        ("floor", [number]) => Value::Double(number.double()?.floor()),
        ("ceil", [number]) => Value::Double(number.double()?.ceil()),
        ("sqrt", [number]) => Value::Double(number.double()?.sqrt()),
        _ => return Ok(None),
    }))
}

fn parse(scalar: Scalar, text: &Value) -> Result<Value> {
    let parsed = match scalar {
        Scalar::Double => parse_double(text.text()?).map(Value::Double),
        _ if text.is_null() => None,
        Scalar::Int => text.text()?.parse().ok().map(Value::Int),
        _ => text.text()?.parse().ok().map(Value::Long),
    };
    parsed.ok_or_else(|| Exception::new("java.lang.NumberFormatException", format!("For input string: \"{text}\"")))
}

fn parse_double(text: &str) -> Option<f64> {
    let text = text.trim_matches(|character| character <= ' ');
    let unsigned = text.trim_start_matches(['+', '-']);
    let is_other_word = unsigned.starts_with(char::is_alphabetic) && !["NaN", "Infinity"].contains(&unsigned);
    text.strip_suffix(['d', 'D', 'f', 'F']).unwrap_or(text).parse().ok().filter(|_| !is_other_word)
}
