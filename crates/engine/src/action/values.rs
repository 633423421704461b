//! The types of values in the text form of actions.

use std::collections::BTreeMap;

use core::time::Duration;
use shore_app::Rate;
use shore_base::NodeId;
use shore_client::{Acknowledgement, Acks, Assignor, GroupProtocol, Isolation, OffsetReset};
use shore_wire::api::ApiKey;
use shore_wire::compress::Codec;
use shore_wire::security::acl::{Operation, ResourceType};
use shore_wire::security::sasl::Mechanism;
use shore_wire::security::{Password, SecurityProtocol};

use super::link::LinkEnd;
use super::syntax::{FieldInfo, Fields, Line, ParseActionError};

shore_base::message_error! {
    /// Why a text is not a value of the expected type.
    pub struct ValueError;
}

/// A value with a text form.
pub trait Value: Sized {
    /// See [`FieldInfo::kind`].
    const KIND: &'static str = "text";

    fn parse(text: &str) -> Result<Self, ValueError>;
    fn text(&self) -> String;
}

/// The type of a field.
pub trait Field: Sized {
    /// Returns `None` if the line does not have the field.
    fn read(fields: &mut Fields, name: &'static str) -> Result<Option<Self>, ParseActionError>;
    fn write(&self, name: &str, line: &mut Line);
}

impl<T: Value> Field for T {
    fn read(fields: &mut Fields, name: &'static str) -> Result<Option<Self>, ParseActionError> {
        fields.take(FieldInfo::new(name, T::KIND), T::parse)
    }

    fn write(&self, name: &str, line: &mut Line) {
        line.push(name, &[self.text()]);
    }
}

/// `None` is written as no field at all.
impl<T: Value> Field for Option<T> {
    fn read(fields: &mut Fields, name: &'static str) -> Result<Option<Self>, ParseActionError> {
        Ok(fields.get(name)?.map(Some))
    }

    fn write(&self, name: &str, line: &mut Line) {
        if let Some(value) = self {
            value.write(name, line);
        }
    }
}

/// A comma-separated list. An empty list is written as no field at all.
impl<T: Value> Field for Vec<T> {
    fn read(fields: &mut Fields, name: &'static str) -> Result<Option<Self>, ParseActionError> {
        let parse = |value: &str| match value {
            "" => Err("an item between commas is empty".into()),
            value => T::parse(value),
        };
        fields.take(FieldInfo { is_list: true, ..FieldInfo::new(name, T::KIND) }, |text| {
            text.split(',').map(parse).collect()
        })
    }

    fn write(&self, name: &str, line: &mut Line) {
        if !self.is_empty() {
            line.push(name, &self.iter().map(T::text).collect::<Vec<_>>());
        }
    }
}

/// A field for each entry: `config.retention.ms=1000` for the key `retention.ms` in the field `config`.
impl Field for BTreeMap<String, String> {
    fn read(fields: &mut Fields, name: &'static str) -> Result<Option<Self>, ParseActionError> {
        Ok(Some(fields.take_entries(name)))
    }

    fn write(&self, name: &str, line: &mut Line) {
        for (key, value) in self {
            line.push(&format!("{name}.{key}"), core::slice::from_ref(value));
        }
    }
}

impl Value for String {
    fn parse(text: &str) -> Result<Self, ValueError> {
        Ok(text.to_owned())
    }

    fn text(&self) -> String {
        self.clone()
    }
}

macro_rules! numbers {
    ($($type:ty),*) => {
        $(impl Value for $type {
            const KIND: &'static str = "number";

            fn parse(text: &str) -> Result<Self, ValueError> {
                text.parse().map_err(|_| {
                    format!("\"{text}\" is not a whole number from {} to {}", Self::MIN, Self::MAX).into()
                })
            }

            fn text(&self) -> String {
                self.to_string()
            }
        })*
    };
}
numbers!(i16, i32, i64, u16, u32, u64);

impl Value for NodeId {
    const KIND: &'static str = "number";

    fn parse(text: &str) -> Result<Self, ValueError> {
        Value::parse(text).map(Self)
    }

    fn text(&self) -> String {
        self.0.to_string()
    }
}

/// The prefix for a client name that would otherwise parse as a node id.
const CLIENT: &str = "client:";

impl Value for LinkEnd {
    const KIND: &'static str = "node or client";

    fn parse(text: &str) -> Result<Self, ValueError> {
        Ok(match (text.strip_prefix(CLIENT), text.parse()) {
            (Some(name), _) => Self::Client(name.to_owned()),
            (None, Ok(node)) => Self::Node(NodeId(node)),
            (None, Err(_)) => Self::Client(text.to_owned()),
        })
    }

    fn text(&self) -> String {
        match self {
            Self::Node(node) => node.0.to_string(),
            Self::Client(name) if name.starts_with(CLIENT) || name.parse::<i32>().is_ok() => format!("{CLIENT}{name}"),
            Self::Client(name) => name.clone(),
        }
    }
}

/// The maximum duration, about 30,000 years. The limit keeps sums of durations from overflowing.
const MAX_MICROS: u64 = 1_000_000_000_000_000_000;

impl Value for Duration {
    const KIND: &'static str = "duration";

    fn parse(text: &str) -> Result<Self, ValueError> {
        let digits = text.trim_end_matches(|ch: char| ch.is_ascii_alphabetic());
        let unit_micros = match &text[digits.len()..] {
            "s" => Some(1_000_000),
            "ms" => Some(1_000),
            "us" => Some(1),
            _ => None,
        };
        let micros = digits.parse::<u64>().ok().zip(unit_micros).and_then(|(count, unit)| count.checked_mul(unit));
        micros.filter(|micros| *micros <= MAX_MICROS).map(Self::from_micros).ok_or_else(|| {
            format!("\"{text}\" is not a duration: write a whole number and s, ms or us, as in 250ms").into()
        })
    }

    /// Uses the largest unit that loses no precision.
    fn text(&self) -> String {
        let micros = self.as_micros();
        match micros {
            _ if micros.is_multiple_of(1_000_000) => format!("{}s", micros / 1_000_000),
            _ if micros.is_multiple_of(1_000) => format!("{}ms", micros / 1_000),
            _ => format!("{micros}us"),
        }
    }
}

/// A percentage from 0 to 100.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Percent(pub u32);

impl Value for Percent {
    const KIND: &'static str = "percent";

    fn parse(text: &str) -> Result<Self, ValueError> {
        match text.strip_suffix('%').map(str::parse) {
            Some(Ok(percent)) if percent <= 100 => Ok(Self(percent)),
            _ => Err(format!("\"{text}\" is not a percentage such as 20%").into()),
        }
    }

    fn text(&self) -> String {
        format!("{}%", self.0)
    }
}

/// Implements [`Value`] for types with a fixed set of named values.
#[macro_export]
macro_rules! names {
    ($($type:ty: $all:expr, $name:expr;)*) => {
        $(impl $crate::action::values::Value for $type {
            fn parse(text: &str) -> Result<Self, $crate::action::values::ValueError> {
                let found = $all.into_iter().find(|value| value.text() == text);
                let list_names = || $all.map(|value| value.text()).join(", ");
                found.ok_or_else(|| format!("\"{text}\" is not one of {}", list_names()).into())
            }

            fn text(&self) -> String {
                let name: fn(&Self) -> _ = $name;
                name(self).to_string()
            }
        })*
    };
}
names! {
    Acks: [Acks::All, Acks::Leader, Acks::None], Self::clone;
    Assignor: Assignor::ALL, |assignor| assignor.name();
    Codec: [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd], |codec| codec.name();
    GroupProtocol: [GroupProtocol::Classic, GroupProtocol::Consumer, GroupProtocol::Share], Self::clone;
    Acknowledgement: Acknowledgement::ALL, |acknowledgement| format!("{acknowledgement:?}").to_lowercase();
    Isolation: [Isolation::ReadUncommitted, Isolation::ReadCommitted], Self::clone;
    OffsetReset: [OffsetReset::Earliest, OffsetReset::Latest, OffsetReset::None], Self::clone;
}

/// Implements [`Value`] for types that have Kafka's names. Parsing ignores case, and accepts `-` for `_`.
macro_rules! kafka_names {
    ($($type:ty),*) => {
        $(impl Value for $type {
            fn parse(text: &str) -> Result<Self, ValueError> {
                let normalize = |name: &str| name.to_ascii_uppercase().replace('-', "_");
                let found = Self::ALL.iter().copied().find(|value| normalize(value.name()) == normalize(text));
                let list_names = || Self::ALL.iter().map(|value| value.name()).collect::<Vec<_>>().join(", ");
                found.ok_or_else(|| format!("\"{text}\" is not one of {}", list_names()).into())
            }

            fn text(&self) -> String {
                self.name().to_owned()
            }
        })*
    };
}
kafka_names!(Mechanism, Operation, ResourceType, SecurityProtocol);

impl Value for Password {
    fn parse(text: &str) -> Result<Self, ValueError> {
        Ok(Self::new(text))
    }

    fn text(&self) -> String {
        self.expose().to_owned()
    }
}

impl Value for bool {
    const KIND: &'static str = "boolean";

    fn parse(text: &str) -> Result<Self, ValueError> {
        text.parse().map_err(|_| format!("\"{text}\" is not one of true, false").into())
    }

    fn text(&self) -> String {
        self.to_string()
    }
}

impl Value for ApiKey {
    const KIND: &'static str = "api";

    fn parse(text: &str) -> Result<Self, ValueError> {
        let found = Self::ALL.iter().find(|api| api.name() == text).copied();
        found.ok_or_else(|| format!("\"{text}\" is not an API such as Fetch").into())
    }

    fn text(&self) -> String {
        self.name().to_owned()
    }
}

impl Value for Rate {
    const KIND: &'static str = "number";

    fn parse(text: &str) -> Result<Self, ValueError> {
        let (whole, decimals) = text.split_once('.').unwrap_or((text, ""));
        let thousandths = format!("{decimals:0<3}");
        let has_valid_decimals = thousandths.len() == 3 && thousandths.bytes().all(|byte| byte.is_ascii_digit());
        match (whole.parse::<u64>(), thousandths.parse::<u64>()) {
            (Ok(whole), Ok(thousandths)) if has_valid_decimals && whole <= Self::MAX_PER_SECOND => {
                Ok(Self::per_1000_seconds(whole * 1_000 + thousandths))
            }
            _ => Err(format!(
                "\"{text}\" is not records per second: a number up to {} with at most three decimals",
                Self::MAX_PER_SECOND
            )
            .into()),
        }
    }

    fn text(&self) -> String {
        let whole = self.in_1000_seconds() / 1_000;
        let thousandths = self.in_1000_seconds() % 1_000;
        let text = format!("{whole}.{thousandths:03}");
        text.trim_end_matches('0').trim_end_matches('.').to_owned()
    }
}
