//! Gregorian dates in UTC.

const DAY_MILLIS: i64 = 86_400_000;

/// Prints Unix milliseconds as `2026-01-31 23:59:59.123`, with these separators before the time and the milliseconds.
pub fn format(millis: i64, before_time: char, before_millis: char) -> String {
    let (year, month, day) = civil_from_days(millis.div_euclid(DAY_MILLIS));
    let rest = millis.rem_euclid(DAY_MILLIS);
    let time = format!("{:02}:{:02}:{:02}", rest / 3_600_000, rest / 60_000 % 60, rest / 1_000 % 60);
    format!("{year:04}-{month:02}-{day:02}{before_time}{time}{before_millis}{:03}", rest % 1_000)
}

/// Parses `2026-01-31T23:59:59.123` to Unix milliseconds. The fraction and a zone such as `Z` or `+01:00` are optional.
pub fn parse(text: &str) -> Option<i64> {
    let (start, rest) = text.split_at_checked(19)?;
    if start.replace(|next: char| next.is_ascii_digit(), "0") != "0000-00-00T00:00:00" {
        return None;
    }
    let fields: Vec<i64> = start.split(['-', 'T', ':']).filter_map(number).collect();
    let [year, month, day, hours @ ..24, minutes @ ..60, seconds @ ..60] = fields[..] else { return None };
    let days = Some(days_from_civil(year, month, day)).filter(|days| civil_from_days(*days) == (year, month, day))?;
    let (fraction, zone) = rest.split_at(rest.find(['Z', '+', '-']).unwrap_or(rest.len()));
    let digits =
        if fraction.is_empty() { "" } else { fraction.strip_prefix('.').filter(|digits| digits.len() <= 9)? };
    let millis = number(&format!("{digits:0<9}"))? / 1_000_000;
    Some(days * DAY_MILLIS + (hours * 60 + minutes - zone_minutes(zone)?) * 60_000 + seconds * 1_000 + millis)
}

fn zone_minutes(zone: &str) -> Option<i64> {
    let Some(offset) = zone.strip_prefix(['+', '-']) else { return ["", "Z"].contains(&zone).then_some(0) };
    let digits = Some(offset.replacen(':', "", 1)).filter(|digits| [2, 4].contains(&digits.len()))?;
    let offset = number(&format!("{digits:0<4}"))?;
    let minutes = offset / 100 * 60 + offset % 100;
    Some(if zone.starts_with('-') { -minutes } else { minutes })
}

fn number(digits: &str) -> Option<i64> {
    digits.parse().ok().filter(|_| !digits.starts_with(['+', '-']))
}

fn days_from_civil(year: i64, month: i64, day: i64) -> i64 {
    // A year that begins in March has its leap day at the end.
    let (year, month) = if month <= 2 { (year - 1, month + 9) } else { (year, month - 3) };
    year * 365 + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 + day - 719_469
}

/// Converts days since 1970-01-01 to a Gregorian date. Counts in 400-year eras, with years that start in March.
fn civil_from_days(days: i64) -> (i64, i64, i64) {
    let shifted = days + 719_468;
    let era = shifted.div_euclid(146_097);
    let day_of_era = shifted.rem_euclid(146_097);
    let year_of_era = (day_of_era - day_of_era / 1_460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let month_from_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * month_from_march + 2) / 5 + 1;
    let month = if month_from_march < 10 { month_from_march + 3 } else { month_from_march - 9 };
    (year_of_era + era * 400 + i64::from(month <= 2), month, day)
}
