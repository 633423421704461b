//! Times and sizes as people write them, such as `1h` and `64 MiB`.

/// The unit in which a field or a config has its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    Millis,
    Seconds,
    Minutes,
    Hours,
    Bytes,
    Kilobytes,
}

/// In microseconds.
const TIMES: &[(&str, u64)] = &[
    ("us", 1),
    ("ms", 1_000),
    ("s", 1_000_000),
    ("m", 60_000_000),
    ("min", 60_000_000),
    ("h", 3_600_000_000),
    ("d", 86_400_000_000),
];

/// In bytes.
const SIZES: &[(&str, u64)] = &[
    ("B", 1),
    ("kB", 1_000),
    ("MB", 1_000_000),
    ("GB", 1_000_000_000),
    ("TB", 1_000_000_000_000),
    ("KiB", 1 << 10),
    ("MiB", 1 << 20),
    ("GiB", 1 << 30),
    ("TiB", 1 << 40),
];

impl Unit {
    pub const ALL: [Self; 6] = [Self::Millis, Self::Seconds, Self::Minutes, Self::Hours, Self::Bytes, Self::Kilobytes];

    /// The unit of a config of a broker, a topic, a group or an application. Kafka's names end with their units.
    pub fn of_config(name: &str) -> Option<Self> {
        match name.rsplit('.').next()? {
            "ms" => Some(Self::Millis),
            "seconds" => Some(Self::Seconds),
            "minutes" => Some(Self::Minutes),
            "hours" => Some(Self::Hours),
            "bytes" => Some(Self::Bytes),
            _ => None,
        }
    }

    pub fn symbol(self) -> &'static str {
        match self {
            Self::Millis => "ms",
            Self::Seconds => "s",
            Self::Minutes => "min",
            Self::Hours => "h",
            Self::Bytes => "B",
            Self::Kilobytes => "kB",
        }
    }

    /// Whether a word is the symbol of a time or of a size.
    pub fn is_symbol(word: &str) -> bool {
        factor(TIMES, word).or(factor(SIZES, word)).is_some()
    }

    /// Returns the number in this unit, rounded to three decimals. A number without a symbol has this unit already.
    pub fn convert(self, text: &str) -> Result<String, UnitError> {
        let text = text.trim();
        // Kafka uses -1 for "no limit".
        if text.parse::<i64>().is_ok() {
            return Ok(text.to_owned());
        }
        let (symbols, example) = match self {
            Self::Bytes | Self::Kilobytes => (SIZES, "a size such as 500 kB or 64 MiB"),
            _ => (TIMES, "a time such as 250ms, 30s or 1h"),
        };
        let number = text.trim_end_matches(|ch: char| ch.is_ascii_alphabetic());
        let symbol = Some(&text[number.len()..]).filter(|symbol| !symbol.is_empty()).unwrap_or(self.symbol());
        let in_thousandths = || {
            let own = u128::from(factor(symbols, self.symbol())?);
            let amount = u128::from(parse_thousandths(number.trim_end())?) * u128::from(factor(symbols, symbol)?);
            u64::try_from((amount + own / 2) / own).ok()
        };
        let thousandths = in_thousandths().ok_or_else(|| format!("\"{text}\" is not {example}"))?;
        let decimal = format!("{}.{:03}", thousandths / 1_000, thousandths % 1_000);
        Ok(decimal.trim_end_matches('0').trim_end_matches('.').to_owned())
    }
}

shore_base::message_error! {
    /// Why a text is not a time or a size.
    pub struct UnitError;
}

/// The value of a config as Kafka expects it. Only times and sizes change.
pub fn config_value(name: &str, text: &str) -> Result<String, UnitError> {
    Unit::of_config(name).map_or_else(|| Ok(text.trim().to_owned()), |unit| unit.convert(text))
}

fn factor(symbols: &[(&str, u64)], symbol: &str) -> Option<u64> {
    symbols.iter().find(|(known, _)| known.eq_ignore_ascii_case(symbol)).map(|(_, factor)| *factor)
}

/// Reads a number with up to three decimals. Floats would make a run depend on their rounding.
pub(super) fn parse_thousandths(text: &str) -> Option<u64> {
    let (whole, decimals) = text.split_once('.').unwrap_or((text, ""));
    let has_digits = !whole.is_empty() || !decimals.is_empty();
    format!("{whole}{decimals:0<3}").parse().ok().filter(|_| has_digits && decimals.len() <= 3)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_and_sizes_get_the_unit_of_their_config() {
        let cases = [
            ("retention.ms", "1h", Some("3600000")),
            ("retention.ms", " 1.5 d ", Some("129600000")),
            ("retention.ms", "-1", Some("-1")),
            ("retention.ms", "0s", Some("0")),
            ("retention.ms", "250us", Some("0.25")),
            ("offsets.retention.minutes", "2h", Some("120")),
            ("segment.bytes", "64 MiB", Some("67108864")),
            ("segment.bytes", "1kb", Some("1000")),
            ("cleanup.policy", " compact", Some("compact")),
            ("retention.ms", "64 MiB", None),
            ("retention.ms", "h", None),
            ("retention.ms", "", None),
            ("segment.bytes", "99999999999999 GiB", None),
        ];
        for (name, text, expected) in cases {
            assert_eq!(config_value(name, text).ok().as_deref(), expected, "{name}={text}");
        }
    }
}
