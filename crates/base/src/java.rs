//! Behaviour of Java's `String` and `HashMap` that Kafka's brokers and clients depend on.

/// Java's `String.hashCode`.
pub fn string_hash(text: &str) -> i32 {
    text.encode_utf16().fold(0_i32, |hash, unit| hash.wrapping_mul(31).wrapping_add(i32::from(unit)))
}

/// The bucket of a key with this hash code in a Java `HashMap` with `size` entries. A `HashMap` iterates by bucket, and
/// within a bucket in insertion order.
pub fn hash_map_bucket(hash: i32, size: usize) -> u32 {
    let buckets = (size as u32).saturating_mul(4).div_ceil(3).next_power_of_two().max(16);
    let hash = hash as u32;
    (hash ^ (hash >> 16)) & (buckets - 1)
}

/// Sorts items as a `HashMap` iterates over them, given the hash code of their keys.
pub fn sort_like_hash_map<T>(items: &mut [T], hash: impl Fn(&T) -> i32) {
    let size = items.len();
    items.sort_by_cached_key(|item| hash_map_bucket(hash(item), size));
}

/// The milliseconds of an ISO 8601 duration that is not negative, such as `P1DT2H30M1.5S`.
pub fn parse_duration(text: &str) -> Option<i64> {
    let text = text.to_ascii_uppercase();
    let parts = text.strip_prefix('P').filter(|parts| !parts.is_empty() && !parts.ends_with('T'))?;
    let (mut date, mut time) = parts.split_once('T').unwrap_or((parts, ""));
    let take = |rest: &mut &str, unit: char, unit_millis: i64| {
        let Some((number, after)) = rest.split_once(unit) else { return Some(0) };
        *rest = after;
        let (whole, fraction) = number.split_once('.').filter(|_| unit == 'S').unwrap_or((number, ""));
        let nanos: u32 = format!("{fraction:0<9}").parse().ok().filter(|_| fraction.len() <= 9)?;
        Some(i64::from(whole.parse::<u32>().ok()?) * unit_millis + i64::from(nanos / 1_000_000))
    };
    let mut millis = take(&mut date, 'D', 86_400_000)?;
    for (unit, unit_millis) in [('H', 3_600_000), ('M', 60_000), ('S', 1_000)] {
        millis += take(&mut time, unit, unit_millis)?;
    }
    (date.is_empty() && time.is_empty()).then_some(millis)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn string_hashes_match_java() {
        // Results of `"...".hashCode()` in Java 17.
        let cases = [
            ("", 0),
            ("my-app3", 1_462_340_019),
            ("group_1", 293_428_849),
            ("polygenelubricants", i32::MIN),
            ("größe", 98_762_257),
            ("\u{1f980}", 1_772_802),
        ];
        for (text, hash) in cases {
            assert_eq!(string_hash(text), hash, "{text}");
        }
    }
}
