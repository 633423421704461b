//! Finds related topics and clients by their names. Kafka does not record these relations, so this relies on the
//! conventions of Spring, Kafka Streams and Kafka Connect.

/// What a topic is for, if it belongs to another topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorTopic {
    Retry,
    DeadLetter,
}

const SEPARATORS: [char; 3] = ['-', '.', '_'];

/// For a name such as `orders-retry-1000` or `orders.DLT`, returns its kind and the name of the original topic.
pub fn split_error_topic(name: &str) -> Option<(ErrorTopic, &str)> {
    const DEAD_LETTER_SUFFIXES: [&str; 6] = ["dlt", "dlq", "dead", "deadletter", "dead-letter", "dead-letters"];
    if let Some(original) = DEAD_LETTER_SUFFIXES.into_iter().find_map(|suffix| strip_word(name, suffix)) {
        return Some((ErrorTopic::DeadLetter, original));
    }
    // The last word can be an index or a delay, such as `2` or `5m`.
    let numbered = name.rsplit_once(SEPARATORS).filter(|(_, word)| word.starts_with(|it: char| it.is_ascii_digit()));
    let original = strip_word(numbered.map_or(name, |(rest, _)| rest), "retry")?;
    Some((ErrorTopic::Retry, original))
}

/// Removes a last word and the separator before it, ignoring case.
fn strip_word<'a>(name: &'a str, word: &str) -> Option<&'a str> {
    let (rest, end) = name.split_at_checked(name.len().checked_sub(word.len())?)?;
    rest.strip_suffix(SEPARATORS).filter(|rest| !rest.is_empty() && end.eq_ignore_ascii_case(word))
}

/// Whether the name has the ending of a topic that Kafka Streams creates for itself.
pub fn is_streams_topic(name: &str) -> bool {
    let endings = ["-changelog", "-repartition", "-subscription-registration-topic", "-subscription-response-topic"];
    endings.iter().any(|ending| name.ends_with(ending))
}

/// Whether a framework decides the keys, the partitions and the consumers of a topic.
pub fn is_framework_topic(name: &str) -> bool {
    is_streams_topic(name) || split_error_topic(name).is_some()
}

/// The id of the Kafka Streams application that owns an internal topic. Its group has the same id.
pub fn application_of<'a>(topic: &str, groups: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let is_prefix = |id: &&str| topic.strip_prefix(*id).is_some_and(|rest| rest.starts_with('-'));
    groups.filter(is_prefix).max_by_key(|id| id.len()).filter(|_| is_streams_topic(topic))
}

/// The name of the Kafka Streams instance that has created a client with this id.
pub fn streams_instance(client_id: &str) -> Option<&str> {
    let parts = ["-StreamThread-", "-StateUpdater-", "-GlobalStreamThread", "-global-consumer"];
    parts.iter().find_map(|part| Some(client_id.split_once(part)?.0))
}

/// The Java client and Spring number the producers of a pool, as in `shop-producer-3`. Returns what they share.
pub fn pool_prefix(client_id: &str) -> Option<&str> {
    let prefix = client_id.trim_end_matches(|character: char| character.is_ascii_digit());
    (prefix.len() < client_id.len() && prefix.ends_with('-')).then_some(prefix)
}

/// Shortens a UUID within a name to its first digits, which are enough to tell a few instances apart.
pub fn without_uuid(name: &str) -> String {
    const LENGTH: usize = 36;
    const KEPT_DIGITS: usize = 4;
    let is_uuid = |bytes: &[u8]| {
        let fits = |(index, byte): (usize, &u8)| match index {
            8 | 13 | 18 | 23 => *byte == b'-',
            _ => byte.is_ascii_hexdigit(),
        };
        bytes.iter().enumerate().all(fits)
    };
    match name.as_bytes().windows(LENGTH).position(is_uuid) {
        Some(start) => [&name[..start + KEPT_DIGITS], &name[start + LENGTH..]].concat(),
        None => name.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::ErrorTopic::{DeadLetter, Retry};
    use super::*;

    #[test]
    fn retry_and_dead_letter_topics_name_their_original() {
        for (name, expected) in [
            ("shop.orders-retry", Some((Retry, "shop.orders"))),
            ("shop.orders-retry-1000", Some((Retry, "shop.orders"))),
            ("orders.retry.5m", Some((Retry, "orders"))),
            ("orders-dlt", Some((DeadLetter, "orders"))),
            ("orders.DLT", Some((DeadLetter, "orders"))),
            ("orders-dead-letter", Some((DeadLetter, "orders"))),
            ("orders-2", None),
            ("undead", None),
            ("-dlt", None),
            ("größe", None),
        ] {
            assert_eq!(split_error_topic(name), expected, "{name}");
        }
    }

    #[test]
    fn an_internal_topic_belongs_to_the_longest_application_id() {
        let owner = |topic| application_of(topic, ["shop", "shop-stats"].into_iter());
        assert_eq!(owner("shop-stats-counts-changelog"), Some("shop-stats"));
        assert_eq!(owner("shop-by-item-repartition"), Some("shop"));
        assert_eq!(owner("shop-orders"), None);
        assert_eq!(owner("shopping-counts-changelog"), None);
    }

    #[test]
    fn the_clients_of_a_streams_instance_share_a_short_name() {
        let instance = "stats-3f2a9c1e-07a2-4d45-b8f3-0123456789ab";
        for suffix in ["StreamThread-1-consumer", "StreamThread-2-producer", "StateUpdater-1-restore-consumer"] {
            assert_eq!(streams_instance(&format!("{instance}-{suffix}")), Some(instance));
        }
        assert_eq!(without_uuid(instance), "stats-3f2a");
        assert_eq!(without_uuid("consumer-billing-1"), "consumer-billing-1");
    }
}
