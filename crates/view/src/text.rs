//! Formats strings, numbers and times for the page. Records are always shown as plain text: control and bidirectional
//! characters are escaped, and the length is limited.

/// Converts bytes to a string, truncated at `max_len`. Invisible characters and invalid UTF-8 are escaped.
pub fn escape(bytes: &[u8], max_len: usize) -> String {
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        for ch in chunk.valid().chars() {
            if text.len() >= max_len {
                text.push('…');
                return text;
            }
            if is_invisible(ch) {
                text.extend(ch.escape_unicode());
            } else {
                text.push(ch);
            }
        }
        for byte in chunk.invalid() {
            text.push_str(&format!("\\x{byte:02x}"));
        }
    }
    text
}

/// Control characters, bidirectional controls, and zero-width characters.
fn is_invisible(ch: char) -> bool {
    ch.is_control()
        || matches!(ch, '\u{ad}' | '\u{61c}' | '\u{180e}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}'
            | '\u{2060}'..='\u{206f}' | '\u{feff}' | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e007f}')
}

/// Joins the non-empty strings with commas.
pub fn join_non_empty<const N: usize>(parts: [&str; N]) -> String {
    parts.into_iter().filter(|text| !text.is_empty()).collect::<Vec<_>>().join(", ")
}

/// Removes the middle of a long text. Keys often differ only at their ends.
pub fn shorten(text: &str, max_chars: usize) -> String {
    let chars: Vec<char> = text.chars().collect();
    let kept = max_chars.saturating_sub(1) / 2;
    match chars.len() <= max_chars {
        true => text.to_owned(),
        false => chars[..kept].iter().chain(&['…']).chain(&chars[chars.len() - kept..]).collect(),
    }
}

/// `offset 7`, `offsets 7 to 9`.
pub fn offsets(first: i64, last: i64) -> String {
    match first == last {
        true => format!("offset {}", format_number(first)),
        false => format!("offsets {} to {}", format_number(first), format_number(last)),
    }
}

/// `1, 2, 3`.
pub fn list(numbers: &[i32]) -> String {
    numbers.iter().map(i32::to_string).collect::<Vec<_>>().join(", ")
}

/// Adds thousands separators: `1234567` becomes `1,234,567`.
pub fn format_number(number: i64) -> String {
    let digits = number.unsigned_abs().to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3 + 1);
    if number < 0 {
        text.push('\u{2212}');
    }
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// `1 partition`, `3 partitions`.
pub fn count(number: impl TryInto<i64>, noun: &str) -> String {
    let number = number.try_into().unwrap_or(i64::MAX);
    format!("{} {noun}{}", format_number(number), if number == 1 { "" } else { "s" })
}

/// The protocol's name of an API.
pub fn api_name(api_key: i16) -> String {
    shore_wire::api::ApiKey::from_key(api_key).map_or_else(|| format!("API {api_key}"), |key| key.name().to_owned())
}

/// The name of a partition, as in Kafka's logs: `orders-0`.
pub fn partition(topic: &str, index: i32) -> String {
    format!("{topic}-{index}")
}

/// A size with three digits at most: `942 B`, `1.2 kB`, `34 MB`.
pub fn size(bytes: u64) -> String {
    const UNITS: [&str; 5] = ["B", "kB", "MB", "GB", "TB"];
    let mut unit = 0;
    let mut tenths = bytes.saturating_mul(10);
    while tenths >= 10_000 && unit + 1 < UNITS.len() {
        tenths = (tenths + 500) / 1_000;
        unit += 1;
    }
    if unit == 0 || tenths >= 100 {
        format!("{} {}", tenths / 10, UNITS[unit])
    } else {
        format!("{}.{} {}", tenths / 10, tenths % 10, UNITS[unit])
    }
}

/// A short time: `0.4 ms`, `12 ms`, `1.5 s`.
pub fn duration(micros: u64) -> String {
    match micros {
        0..10_000 => format!("{}.{} ms", micros / 1_000, micros % 1_000 / 100),
        10_000..1_000_000 => format!("{} ms", micros / 1_000),
        _ => format!("{}.{} s", micros / 1_000_000, micros % 1_000_000 / 100_000),
    }
}

/// Such as `$1,555` or `$3.11`.
pub fn dollars(amount: f64) -> String {
    if amount < 100.0 { format!("${amount:.2}") } else { format!("${}", format_number(amount.round() as i64)) }
}

/// Virtual time since the cluster began: `00:12.345`, with hours once there are any.
pub fn clock(micros: u64) -> String {
    let millis = micros / 1_000 % 1_000;
    let seconds = micros / 1_000_000 % 60;
    let minutes = micros / 60_000_000;
    match minutes / 60 {
        0 => format!("{minutes:02}:{seconds:02}.{millis:03}"),
        hours => format!("{hours}:{:02}:{seconds:02}.{millis:03}", minutes % 60),
    }
}

/// The time since midnight, with milliseconds: `14:32:10.912`.
pub fn clock_of_day(micros: u64) -> String {
    const HOUR: u64 = 3_600_000_000;
    format!("{:02}:{}", micros / HOUR % 24, clock(micros % HOUR))
}

/// Like [`clock`], in tenths of a second: `00:12.3`.
pub fn clock_in_tenths(micros: u64) -> String {
    let mut time = clock(micros);
    time.truncate(time.len() - 2);
    time
}

/// Like [`clock`], in whole seconds: `00:12`.
pub fn clock_in_seconds(micros: u64) -> String {
    let mut time = clock(micros);
    time.truncate(time.len() - 4);
    time
}

/// A UTC time, without the seconds if they are 0: `09:30`, `09:30:05`.
pub fn time_of_day(millis: i64) -> String {
    let second = millis.rem_euclid(86_400_000) / 1_000;
    let minutes = format!("{:02}:{:02}", second / 3_600, second / 60 % 60);
    if millis % 60_000 == 0 { minutes } else { format!("{minutes}:{:02}", second % 60) }
}

/// A length of time in the largest unit that keeps it exact: `90 s`, `5 min`.
pub fn time_span(millis: i64) -> String {
    let units = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "min"), (1_000, "s")];
    let (size, unit) = units.into_iter().find(|(size, _)| millis >= *size && millis % size == 0).unwrap_or((1, "ms"));
    format!("{} {unit}", format_number(millis / size))
}

/// Formats a rate that is given in thousandths of a record per second.
pub fn rate(milli: u32) -> String {
    if milli.is_multiple_of(1_000) {
        format_number(i64::from(milli / 1_000))
    } else {
        format!("{}.{}", milli / 1_000, milli % 1_000 / 100)
    }
}

/// A measured rate. Only one below 10 has a decimal place.
pub fn records_per_second(records: f64) -> String {
    match records {
        0.05..9.95 => format!("{} records/s", rate((records * 10.0).round() as u32 * 100)),
        _ => format!("{} records/s", format_number(records.round() as i64)),
    }
}

/// A UTC date and time with milliseconds, from milliseconds since 1970.
pub fn timestamp(millis: i64) -> String {
    format!("{} UTC", shore_base::calendar::format(millis, ' ', '.'))
}

/// A multiple of real time, with two digits below 1: `0.08`, `2.5` or `120`.
pub fn speed(factor: f64) -> String {
    match factor {
        ..1.0 => format!("{factor:.2}"),
        ..10.0 => format!("{factor:.1}"),
        _ => format!("{factor:.0}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invisible_characters_are_escaped() {
        assert_eq!(escape("Zürich 東京".as_bytes(), 99), "Zürich 東京");
        assert_eq!(escape("a\u{202e}b\nc\0".as_bytes(), 99), "a\\u{202e}b\\u{a}c\\u{0}");
        assert_eq!(escape(&[b'a', 0xff, b'b'], 99), "a\\xffb");
        assert_eq!(escape(b"<script>", 99), "<script>", "markup is text like any other");
        assert_eq!(escape(b"abcdef", 3), "abc…");
    }

    #[test]
    fn numbers_are_formatted_with_separators_and_units() {
        assert_eq!(
            [format_number(0), format_number(999), format_number(-1_234_567)],
            ["0", "999", "\u{2212}1,234,567"]
        );
        assert_eq!([count(1, "record"), count(2_000_usize, "record")], ["1 record", "2,000 records"]);
        assert_eq!([size(0), size(999), size(1_240), size(34_000_000)], ["0 B", "999 B", "1.2 kB", "34 MB"]);
        assert_eq!([duration(420), duration(12_300), duration(1_560_000)], ["0.4 ms", "12 ms", "1.5 s"]);
        assert_eq!([clock(12_345_678), clock(3_600_000_000)], ["00:12.345", "1:00:00.000"]);
        assert_eq!([rate(2_000), rate(500)], ["2", "0.5"]);
    }

    #[test]
    fn dates_are_gregorian() {
        assert_eq!(timestamp(0), "1970-01-01 00:00:00.000 UTC");
        assert_eq!(timestamp(1_709_210_096_007), "2024-02-29 12:34:56.007 UTC");
        assert_eq!(timestamp(-1), "1969-12-31 23:59:59.999 UTC");
    }
}
