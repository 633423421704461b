//! SQL values and their types.
use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use shore_base::{SmallSort, WallTime, calendar};

const DAY_MICROS: i64 = 86_400_000_000;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Datum {
    Boolean(bool),
    Integer(i64),
    Numeric(Decimal),
    Float(f64),
    Text(Arc<str>),
    /// Microseconds since 1970 in UTC, and whether it is a date or a timestamp with or without a time zone.
    Time(i64, Type),
    Null,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Type {
    Boolean,
    SmallInt,
    Integer,
    BigInt,
    Real,
    Double,
    /// The precision and the scale, if they are fixed.
    Numeric(Option<(u32, u32)>),
    Text,
    Varchar(u32),
    Uuid,
    Json,
    Jsonb,
    Date,
    Timestamp,
    TimestampTz,
}

/// `unscaled` divided by 10 to the power of `scale`.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Decimal {
    pub unscaled: i128,
    pub scale: u32,
}

impl Datum {
    pub fn at(time: WallTime) -> Self {
        Self::Time(time.as_millis() * 1_000, Type::TimestampTz)
    }

    pub fn is_null(&self) -> bool {
        matches!(self, Self::Null)
    }

    pub fn kind(&self) -> Type {
        match self {
            Self::Boolean(_) => Type::Boolean,
            Self::Integer(number) if i32::try_from(*number).is_ok() => Type::Integer,
            Self::Integer(_) => Type::BigInt,
            Self::Numeric(_) => Type::Numeric(None),
            Self::Float(_) => Type::Double,
            Self::Text(_) | Self::Null => Type::Text,
            Self::Time(_, kind) => *kind,
        }
    }

    pub(super) fn size(&self) -> usize {
        if let Self::Text(text) = self { text.len() } else { 8 }
    }

    pub fn to_float(&self) -> Option<f64> {
        match self {
            Self::Integer(number) => Some(*number as f64),
            Self::Numeric(number) => number.to_string().parse().ok(),
            Self::Float(number) => Some(*number),
            _ => None,
        }
    }

    pub(super) fn to_decimal(&self) -> Option<Decimal> {
        match self {
            Self::Integer(number) => Some(Decimal { unscaled: i128::from(*number), scale: 0 }),
            Self::Numeric(number) => Some(*number),
            Self::Float(number) => Decimal::parse(&number.to_string()),
            _ => None,
        }
    }

    /// Values of the same family can be compared. Null sorts last.
    pub(super) fn family(&self) -> u8 {
        match self {
            Self::Boolean(_) => 0,
            Self::Integer(_) | Self::Numeric(_) | Self::Float(_) => 1,
            Self::Text(_) => 2,
            Self::Time(..) => 3,
            Self::Null => 4,
        }
    }
}

impl Type {
    pub fn name(self) -> &'static str {
        match self {
            Self::Boolean => "boolean",
            Self::SmallInt => "smallint",
            Self::Integer => "integer",
            Self::BigInt => "bigint",
            Self::Real => "real",
            Self::Double => "double precision",
            Self::Numeric(_) => "numeric",
            Self::Text => "text",
            Self::Varchar(_) => "character varying",
            Self::Uuid => "uuid",
            Self::Json => "json",
            Self::Jsonb => "jsonb",
            Self::Date => "date",
            Self::Timestamp => "timestamp without time zone",
            Self::TimestampTz => "timestamp with time zone",
        }
    }

    pub fn is_integer(self) -> bool {
        matches!(self, Self::SmallInt | Self::Integer | Self::BigInt)
    }

    /// Converts a value to this type. Returns `None` if no value of its type can be converted.
    pub(super) fn convert(self, value: &Datum) -> Result<Option<Datum>, String> {
        let value = match value {
            Datum::Text(text) => self.parse(text)?,
            other => other.clone(),
        };
        let is_number = value.to_float().is_some();
        Ok(Some(match (self, value) {
            (_, value @ Datum::Null)
            | (Self::Boolean, value @ Datum::Boolean(_))
            | (Self::Uuid | Self::Json | Self::Jsonb, value @ Datum::Text(_)) => value,
            (Self::Varchar(length), value) if value.to_string().chars().count() > length as usize => {
                return Err(format!("value too long for type {self}"));
            }
            (Self::Text | Self::Varchar(_), value @ Datum::Text(_)) => value,
            (Self::Text | Self::Varchar(_), value) => Datum::Text(value.to_string().into()),
            (Self::Date, Datum::Time(micros, _)) => {
                Datum::Time(micros.saturating_sub(micros.rem_euclid(DAY_MICROS)), self)
            }
            (Self::Timestamp | Self::TimestampTz, Datum::Time(micros, _)) => Datum::Time(micros, self),
            (Self::Real | Self::Double, value) => return Ok(value.to_float().map(Datum::Float)),
            (Self::Numeric(limits), value) if is_number => Datum::Numeric(to_numeric(&value, limits)?),
            (_, value) if is_number && self.is_integer() => {
                Datum::Integer(self.to_integer(&value).ok_or_else(|| format!("{self} out of range"))?)
            }
            _ => return Ok(None),
        }))
    }

    fn to_integer(self, value: &Datum) -> Option<i64> {
        let rounded = value.to_decimal()?.rescale(0)?.unscaled;
        match self {
            Self::SmallInt => i16::try_from(rounded).ok().map(i64::from),
            Self::Integer => i32::try_from(rounded).ok().map(i64::from),
            _ => i64::try_from(rounded).ok(),
        }
    }

    pub(super) fn parse(self, text: &Arc<str>) -> Result<Datum, String> {
        let trimmed = text.trim();
        let json = || serde_json::from_str::<serde_json::Value>(text).ok();
        let parsed = match self {
            Self::Text | Self::Varchar(_) => Some(Datum::Text(text.clone())),
            Self::Boolean => match &*trimmed.to_lowercase() {
                "t" | "true" | "yes" | "on" | "1" => Some(Datum::Boolean(true)),
                "f" | "false" | "no" | "off" | "0" => Some(Datum::Boolean(false)),
                _ => None,
            },
            Self::SmallInt | Self::Integer | Self::BigInt => trimmed.parse().ok().map(Datum::Integer),
            Self::Real | Self::Double => trimmed.parse().ok().map(Datum::Float),
            Self::Numeric(_) => Decimal::parse(trimmed).map(Datum::Numeric),
            Self::Uuid => {
                let pattern = text.replace(|next: char| next.is_ascii_hexdigit(), "0");
                (pattern == "00000000-0000-0000-0000-000000000000").then(|| Datum::Text(text.to_lowercase().into()))
            }
            Self::Json => json().map(|_| Datum::Text(text.clone())),
            Self::Jsonb => json().map(|json| Datum::Text(format_jsonb(&json).into())),
            Self::Date | Self::Timestamp | Self::TimestampTz => {
                parse_time(trimmed).map(|micros| Datum::Time(micros, self))
            }
        };
        let name = self.name().trim_end_matches(" without time zone");
        parsed.ok_or_else(|| format!("invalid input syntax for type {name}: \"{text}\""))
    }
}

fn to_numeric(value: &Datum, limits: Option<(u32, u32)>) -> Result<Decimal, String> {
    let number = value.to_decimal().ok_or("numeric field overflow")?;
    let Some((precision, scale)) = limits else { return Ok(number) };
    let rounded = number.rescale(scale).filter(|number| number.unscaled.unsigned_abs() < 10u128.pow(precision));
    rounded.ok_or_else(|| {
        let field = format!("A field with precision {precision}, scale {scale}");
        let limit = format!("an absolute value less than 10^{}", precision - scale);
        format!("numeric field overflow\nDETAIL:  {field} must round to {limit}.")
    })
}

fn parse_time(text: &str) -> Option<i64> {
    let missing = "0000-00-00T00:00:00".get(text.len().max(10)..).unwrap_or_default();
    let millis = calendar::parse(&(text.replacen(' ', "T", 1) + missing))?;
    let fraction = text.split_once('.').map_or("", |(_, fraction)| fraction);
    let below_millis: String = fraction.chars().take_while(char::is_ascii_digit).skip(3).take(3).collect();
    Some(millis * 1_000 + format!("{below_millis:0<3}").parse::<i64>().ok()?)
}

/// PostgreSQL puts shorter keys first.
fn format_jsonb(json: &serde_json::Value) -> String {
    match json {
        serde_json::Value::Array(items) => {
            format!("[{}]", items.iter().map(format_jsonb).collect::<Vec<_>>().join(", "))
        }
        serde_json::Value::Object(fields) => {
            let mut names: Vec<&String> = fields.keys().collect();
            names.small_sort_by_key(|name| name.len());
            let field = |name: &String| format!("{}: {}", serde_json::json!(name), format_jsonb(&fields[name]));
            format!("{{{}}}", names.into_iter().map(field).collect::<Vec<_>>().join(", "))
        }
        scalar => scalar.to_string(),
    }
}

impl Decimal {
    pub const MAX_DIGITS: u32 = 38;

    pub fn parse(text: &str) -> Option<Self> {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
        let scale = fraction.len() as u32;
        if scale > Self::MAX_DIGITS || fraction.starts_with(['+', '-']) {
            return None;
        }
        Some(Self { unscaled: [whole, fraction].concat().parse().ok()?, scale })
    }

    /// Rounds half away from zero. Returns `None` if the result has too many digits.
    pub fn rescale(self, scale: u32) -> Option<Self> {
        let factor = 10i128.checked_pow(scale.abs_diff(self.scale))?;
        let unscaled = if scale >= self.scale {
            self.unscaled.checked_mul(factor)?
        } else {
            self.unscaled.checked_add(factor / 2 * self.unscaled.signum())? / factor
        };
        Some(Self { unscaled, scale })
    }

    /// The whole part and the fraction, in a form that does not depend on the scale.
    fn sort_key(self) -> (i128, i128) {
        let one = 10i128.pow(self.scale);
        (self.unscaled / one, self.unscaled % one * 10i128.pow(Self::MAX_DIGITS - self.scale))
    }
}

impl Ord for Datum {
    fn cmp(&self, other: &Self) -> Ordering {
        match (self, other) {
            _ if self.family() != other.family() => self.family().cmp(&other.family()),
            (Self::Boolean(left), Self::Boolean(right)) => left.cmp(right),
            (Self::Text(left), Self::Text(right)) => left.cmp(right),
            (Self::Integer(left), Self::Integer(right)) | (Self::Time(left, _), Self::Time(right, _)) => {
                left.cmp(right)
            }
            (Self::Float(_), _) | (_, Self::Float(_)) => {
                self.to_float().unwrap_or_default().total_cmp(&other.to_float().unwrap_or_default())
            }
            _ => self.to_decimal().map(Decimal::sort_key).cmp(&other.to_decimal().map(Decimal::sort_key)),
        }
    }
}

impl PartialOrd for Datum {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Datum {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Datum {}

impl fmt::Display for Datum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("null"),
            Self::Boolean(is_true) => f.write_str(if *is_true { "t" } else { "f" }),
            Self::Integer(number) => number.fmt(f),
            Self::Numeric(number) => number.fmt(f),
            Self::Float(number) => number.fmt(f),
            Self::Text(text) => f.write_str(text),
            Self::Time(micros, kind) => {
                let millis = calendar::format(micros.div_euclid(1_000), ' ', '.');
                let text = format!("{millis}{:03}", micros.rem_euclid(1_000));
                let text = text.trim_end_matches('0').trim_end_matches('.');
                match kind {
                    Type::Date => f.write_str(text.trim_end_matches(" 00:00:00")),
                    Type::TimestampTz => write!(f, "{text}+00"),
                    _ => f.write_str(text),
                }
            }
        }
    }
}

impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())?;
        match self {
            Self::Varchar(length) => write!(f, "({length})"),
            Self::Numeric(Some((precision, scale))) => write!(f, "({precision},{scale})"),
            _ => Ok(()),
        }
    }
}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scale = self.scale as usize;
        let digits = format!("{:01$}", self.unscaled.unsigned_abs(), scale + 1);
        let (whole, fraction) = digits.split_at(digits.len() - scale);
        let sign = if self.unscaled < 0 { "-" } else { "" };
        let point = if scale > 0 { "." } else { "" };
        write!(f, "{sign}{whole}{point}{fraction}")
    }
}
