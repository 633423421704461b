//! The numeric patterns of Java's `SimpleDateFormat`, in UTC.

use shore_base::calendar;

use crate::config::Reader;

pub const DAY_MILLIS: i64 = 86_400_000;
/// The letters for the year, month, day, hour, minute, second and millisecond.
const LETTERS: &str = "yMdHmsS";

#[derive(Clone, Default)]
pub struct Pattern {
    pub text: String,
    parts: Vec<Part>,
}

#[derive(Clone, Copy)]
enum Part {
    Literal(char),
    /// An index in [`LETTERS`], and a number of digits.
    Number(usize, usize),
}

impl Pattern {
    pub fn read(config: &mut Reader, key: &str, default: &str) -> Self {
        let text = config.text(key, default);
        let mut parts = Vec::new();
        let mut is_quoted = false;
        for character in text.chars() {
            // Configs often have the week year where they mean the year.
            let field = LETTERS.find(if character == 'Y' { 'y' } else { character });
            match (field, parts.last_mut()) {
                _ if character == '\'' => is_quoted = !is_quoted,
                _ if is_quoted || !character.is_ascii_alphabetic() => parts.push(Part::Literal(character)),
                (Some(field), Some(Part::Number(last, digits @ ..10))) if field == *last => *digits += 1,
                (Some(field), _) => parts.push(Part::Number(field, 1)),
                (None, _) => {
                    config.invalid(key, &format!("Illegal pattern character '{character}'; use those of {LETTERS}"))
                }
            }
        }
        if parts.iter().any(|part| matches!(part, Part::Number(1, 3..))) {
            config.invalid(key, "Names of months are not supported here; use MM");
        }
        Self { text, parts }
    }

    pub fn format(&self, millis: i64) -> String {
        let fields = split(millis);
        let format = |part: &Part| match *part {
            Part::Literal(character) => character.to_string(),
            Part::Number(0, 2) => format!("{:02}", fields[0] % 100),
            Part::Number(field, digits) => format!("{:0digits$}", fields[field]),
        };
        self.parts.iter().map(format).collect()
    }

    pub fn parse(&self, mut text: &str) -> Option<i64> {
        let mut fields = [1970, 1, 1, 0, 0, 0, 0];
        for (index, part) in self.parts.iter().enumerate() {
            match *part {
                Part::Literal(character) => text = text.strip_prefix(character)?,
                Part::Number(field, digits) => {
                    let is_before_number = matches!(self.parts.get(index + 1), Some(Part::Number(..)));
                    let length =
                        if is_before_number { digits } else { text.bytes().take_while(u8::is_ascii_digit).count() };
                    let number;
                    (number, text) = text.split_at_checked(length)?;
                    let century = if (field, length) == (0, 2) { 2000 } else { 0 };
                    fields[field] = century + number.parse::<u32>().ok()?;
                }
            }
        }
        let [year, month, day, hour, minute, second, milli] = fields;
        Some(
            calendar::parse(&format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}"))?
                + i64::from(milli),
        )
    }
}

/// `java.util.Date.toString`.
pub fn to_java_text(millis: i64) -> String {
    const WEEKDAYS: [&str; 7] = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"];
    const MONTHS: [&str; 12] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    let [year, month, day, hour, minute, second, _] = split(millis);
    let weekday = WEEKDAYS[millis.div_euclid(DAY_MILLIS).rem_euclid(7) as usize];
    format!("{weekday} {} {day:02} {hour:02}:{minute:02}:{second:02} UTC {year}", MONTHS[month - 1])
}

fn split(millis: i64) -> [usize; 7] {
    let text = calendar::format(millis, ':', ':');
    let mut numbers = text.split(['-', ':']).filter_map(|number| number.parse().ok());
    std::array::from_fn(|_| numbers.next().expect("a time has seven numbers"))
}
