//! The supported part of Java's standard library. A function returns `None` for a method that it does not have.

mod collections;
mod format;
mod numbers;
mod pattern;
mod strings;
mod time;

use shore_base::java::string_hash;

pub(crate) use self::collections::array_item;
pub(crate) use self::format::write_double;
pub(crate) use self::pattern::Pattern;
pub(crate) use self::time::{write_duration, write_instant};
use crate::{Call, Catalog, Class, Exception, Interpreter, Result, Scalar, Value};

pub const STANDARD: Catalog = Catalog {
    classes: &[
        Class::new("Object", "", "equals(other); hashCode(); toString()"),
        Class::new("Objects", "equals(a, b); isNull(value); nonNull(value); requireNonNullElse(value, fallback)", ""),
        Class::new(
            "String",
            "new(bytes, charset?); valueOf(value); format(format, values...); join(delimiter, parts...)",
            "length(); isEmpty(); isBlank(); charAt(index); substring(begin, end?); indexOf(part); lastIndexOf(part); \
             contains(part); startsWith(prefix); endsWith(suffix); equalsIgnoreCase(other); compareTo(other); \
             toLowerCase(locale?); toUpperCase(locale?); trim(); strip(); concat(other); repeat(count); \
             replace(old, new); replaceAll(regex, replacement); matches(regex); split(regex, limit?); \
             formatted(values...); getBytes(charset?)",
        ),
        Class::new("Pattern", "compile(regex)", "split(text, limit?)"),
        Class::new("Locale", "ROOT; ENGLISH; US; getDefault()", ""),
        Class::new("StandardCharsets", "UTF_8", ""),
        Class::new("Number", "", "intValue(); longValue(); doubleValue(); compareTo(other)"),
        Class::new(
            "Integer",
            "MIN_VALUE; MAX_VALUE; parseInt(text); valueOf(value); toString(value); sum(a, b); min(a, b); max(a, b)",
            "",
        ),
        Class::new(
            "Long",
            "MIN_VALUE; MAX_VALUE; parseLong(text); valueOf(value); toString(value); sum(a, b); min(a, b); max(a, b)",
            "",
        ),
        Class::new(
            "Double",
            "MIN_VALUE; MAX_VALUE; parseDouble(text); valueOf(value); toString(value); sum(a, b); min(a, b); max(a, b)",
            "",
        ),
        Class::new("Boolean", "parseBoolean(text)", ""),
        Class::new("Math", "abs(a); min(a, b); max(a, b); floorMod(a, b); round(a); floor(a); ceil(a); sqrt(a)", ""),
        Class::new(
            "List",
            "of(items...)",
            "size(); isEmpty(); get(index); contains(item); indexOf(item); subList(from, to); stream(); add(item); \
             addAll(items)",
        ),
        Class::new("ArrayList", "new(items?)", ""),
        Class::new("LinkedList", "new(items?)", ""),
        Class::new("Set", "of(items...)", "size(); isEmpty(); contains(item)"),
        Class::new("Map", "of(keysAndValues...)", "get(key); getOrDefault(key, fallback); containsKey(key)"),
        Class::new("String[]", "", "length"),
        Class::new("Arrays", "asList(items...); stream(array)", ""),
        Class::new("Collections", "emptyList(); singletonList(item)", ""),
        Class::new(
            "Stream",
            "",
            "map(mapper); filter(predicate); distinct(); sorted(); limit(count); anyMatch(predicate); \
             reduce(identity, reducer); count(); toList(); collect(collector)",
        ),
        Class::new("Collectors", "toList()", ""),
        Class::new(
            "Duration",
            "ZERO; ofMillis(n); ofSeconds(n); ofMinutes(n); ofHours(n); ofDays(n)",
            "toMillis(); toSeconds()",
        ),
        Class::new("Instant", "parse(text); ofEpochMilli(n); ofEpochSecond(n)", "toEpochMilli(); getEpochSecond()"),
        Class::new("Function", "", "apply(values...); test(values...); accept(values...)"),
        Class::new("System", "out; err", ""),
        Class::new("PrintStream", "", "println(value?); printf(format, values...)"),
        Class::new(
            "Logger",
            "",
            "trace(message, values...); debug(message, values...); info(message, values...); \
             warn(message, values...); error(message, values...)",
        ),
    ],
    types: "Void Iterable Collection BiFunction BinaryOperator UnaryOperator BiPredicate Consumer BiConsumer",
    alternatives: &[
        ("for while do forEach break continue", "there are no loops, so use list.stream().map(…).toList()"),
        ("switch case", "use if and else, or condition ? a : b"),
        ("try catch finally", "check the value first, as in text.matches(\"\\\\d+\")"),
        (
            "class interface package public private protected static void @",
            "write only the statements of a method body, and use records for data",
        ),
        ("enum", "use strings"),
        ("this super", "use a lambda or a local variable"),
        ("instanceof", "give the record a component that says what it is"),
        ("const let val", "declare a variable with var"),
        ("float Float floatValue BigDecimal", "use double or long"),
        ("byte short Byte Short BigInteger", "use int or long"),
        ("<< ~ Math.pow", "use multiplication and subtraction"),
        ("= += -= *= /= %= ++ --", "only a local variable can be assigned, in a statement of its own: x += 1;"),
        ("...", "replace this placeholder with real code"),
        ("HashMap TreeMap put", "use Map.of(key, value) for constants, and a record for data"),
        ("HashSet TreeSet", "use Set.of(…) for constants, and a list with contains and add for data"),
        ("remove set clear sort", "make a new list with subList, or with stream(), filter and sorted"),
        ("mapToInt mapToLong mapToDouble sum", "use map(…).reduce(0L, Long::sum)"),
        ("Collectors.joining StringBuilder", "use + or String.join(delimiter, list)"),
        ("Optional", "compare with null"),
        ("matcher", "use text.matches(regex) or text.replaceAll(regex, replacement)"),
        (
            "Pattern.UNICODE_CHARACTER_CLASS Pattern.CASE_INSENSITIVE",
            "remove this argument; (?i) in the pattern ignores case",
        ),
        ("TimeUnit ChronoUnit", "use Duration.ofSeconds(n)"),
        ("LoggerFactory LogManager", "remove this line, because LOG, LOGGER, log and logger exist already"),
        (
            "Random UUID Math.random Instant.now System.currentTimeMillis System.nanoTime Thread",
            "a replay must give the same result, so derive the value from the input",
        ),
    ],
};

pub(crate) fn call(interpreter: &mut Interpreter<'_>, call: &Call<'_>) -> Result<Option<Value>> {
    let Call { name, arguments, .. } = *call;
    match call.class {
        None => call_method(interpreter, &arguments[0], name, &arguments[1..]),
        Some("String") => strings::call_static(name, arguments),
        Some("Math") => numbers::call_math(name, arguments),
        Some("Integer") => numbers::call_static(Scalar::Int, name, arguments),
        Some("Long") => numbers::call_static(Scalar::Long, name, arguments),
        Some("Double") => numbers::call_static(Scalar::Double, name, arguments),
        Some("Duration" | "Instant") => time::call_static(name, arguments),
        Some(class) => Ok(Some(match (class, name, arguments) {
            ("Objects", "equals", [a, b]) => Value::Boolean(a == b),
            ("Objects", "isNull", [value]) => Value::Boolean(value.is_null()),
            ("Objects", "nonNull", [value]) => Value::Boolean(!value.is_null()),
            ("Objects", "requireNonNullElse", _) => {
                let present = arguments.iter().find(|value| !value.is_null());
                present.cloned().ok_or_else(|| Exception::null_pointer("defaultObj"))?
            }
            ("Boolean", _, [text]) => Value::Boolean(!text.is_null() && text.text()?.eq_ignore_ascii_case("true")),
            ("Pattern", _, [source]) => Value::Pattern(Pattern::of(interpreter.machine, source)?),
            ("Locale" | "StandardCharsets" | "Collectors", ..) => Value::Singleton(class),
            ("System", ..) => Value::Singleton("PrintStream"),
            _ => return collections::call_static(class, name, arguments),
        })),
    }
}

fn call_method(
    interpreter: &mut Interpreter<'_>,
    receiver: &Value,
    name: &str,
    arguments: &[Value],
) -> Result<Option<Value>> {
    let machine = &mut *interpreter.machine;
    Ok(Some(match (receiver, name, arguments) {
        (_, "equals", [other]) => Value::Boolean(receiver == other),
        (_, "toString", []) => receiver.to_string().into(),
        (_, "hashCode", []) => Value::Int(hash_code(receiver)?),
        (_, "compareTo", [other]) => Value::Int(compare(receiver, other)?),
        (Value::String(text), ..) => return strings::call_method(machine, text, name, arguments),
        (Value::Collection(collection), ..) => {
            return collections::call_method(interpreter, collection, name, arguments);
        }
        (_, "intValue", []) => Scalar::Int.convert(receiver)?,
        (_, "longValue", []) => Scalar::Long.convert(receiver)?,
        (_, "doubleValue", []) => Scalar::Double.convert(receiver)?,
        (Value::Bytes(bytes), "length", []) => Value::Int(bytes.len() as i32),
        // The parser has taken this literal for a regular expression.
        (Value::Pattern(pattern), "split", [Value::Pattern(text), limit @ ..]) => {
            pattern.split(machine, &text.source, limit.first())?
        }
        (Value::Pattern(pattern), "split", [text, limit @ ..]) => {
            pattern.split(machine, text.text()?, limit.first())?
        }
        (Value::Duration(millis), "toMillis", []) | (Value::Instant(millis), "toEpochMilli", []) => {
            Value::Long(*millis)
        }
        (Value::Duration(millis), "toSeconds", []) | (Value::Instant(millis), "getEpochSecond", []) => {
            Value::Long(millis.div_euclid(1_000))
        }

        (Value::Singleton("PrintStream"), "println" | "printf", _)
        | (Value::Singleton("Logger"), "trace" | "debug" | "info" | "warn" | "error", _) => {
            let line = match arguments {
                [message, values @ ..] if !name.starts_with("print") => {
                    format::log_line(name, message, values, machine)?
                }
                [template, values @ ..] if name == "printf" => format::format(template.text()?, values)?,
                _ => arguments.first().map(Value::to_string).unwrap_or_default(),
            };
            machine.charge(line.len() as u64)?;
            machine.printed.push(line.trim_end_matches('\n').to_owned());
            Value::NULL
        }
        _ => return Ok(None),
    }))
}

/// The type of the result of a method that returns a `long` or a `double`. `class` is empty for an instance method.
pub(crate) fn result_scalar(class: &str, name: &str) -> Option<Scalar> {
    match (class, name) {
        (_, "toString") => Some(Scalar::String),
        ("Long", _) | ("Math", "round") => Some(Scalar::Long),
        ("Double" | "Math", _) | ("", "doubleValue") => Some(Scalar::Double),
        ("", "longValue" | "count" | "toMillis" | "toSeconds" | "toEpochMilli" | "getEpochSecond") => {
            Some(Scalar::Long)
        }
        _ => None,
    }
}

fn hash_code(value: &Value) -> Result<i32> {
    match value {
        Value::String(text) => Ok(string_hash(text)),
        Value::Char(_) | Value::Int(_) => value.int(),
        Value::Long(number) => Ok((number ^ (number >> 32)) as i32),
        _ => Err(Exception::invalid("hashCode is supported only for strings and integers; call toString() first")),
    }
}

/// Java's `compareTo`.
fn compare(left: &Value, right: &Value) -> Result<i32> {
    let without_signed_nan = |number: f64| if number.is_nan() { f64::NAN.abs() } else { number };
    Ok(match (left, right) {
        (Value::String(a), Value::String(b)) => strings::compare(a, b),
        (Value::Char(_), Value::Char(_)) => left.int()? - right.int()?,
        (Value::Int(a), Value::Int(b)) => a.cmp(b) as i32,
        (Value::Long(a), Value::Long(b)) => a.cmp(b) as i32,
        (Value::Double(a), Value::Double(b)) => without_signed_nan(*a).total_cmp(&without_signed_nan(*b)) as i32,
        _ if left.is_null() || left.class() == right.class() => return Err(left.mismatch("java.lang.Comparable")),
        _ => return Err(right.mismatch(left.class())),
    })
}
