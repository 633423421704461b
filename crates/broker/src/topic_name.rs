//! Rules for topic names.

use crate::coordinator_topic::CoordinatorTopic;
use crate::limits::quoted_topic;

pub(crate) const METADATA_TOPIC: &str = "__cluster_metadata";
pub(crate) const OFFSETS_TOPIC: &str = "__consumer_offsets";
pub(crate) const TRANSACTIONS_TOPIC: &str = "__transaction_state";
pub(crate) const SHARE_STATE_TOPIC: &str = "__share_group_state";
const MAX_NAME_LEN: usize = 249;

/// Whether the topic is internal, so that ordinary clients cannot write to it.
pub fn is_internal(name: &str) -> bool {
    CoordinatorTopic::ALL.iter().any(|topic| topic.name == name)
}

/// Checks a name. The error messages are Kafka's.
pub(crate) fn check(name: &str) -> Result<(), String> {
    let is_legal = |ch: char| ch.is_ascii_alphanumeric() || matches!(ch, '.' | '_' | '-');
    let message = match name {
        "" => "the empty string is not allowed".to_owned(),
        "." => "'.' is not allowed".to_owned(),
        ".." => "'..' is not allowed".to_owned(),
        // Kafka counts UTF-16 units. Valid names are ASCII.
        _ if name.encode_utf16().count() > MAX_NAME_LEN => {
            let name = quoted_topic(name);
            format!("the length of '{name}' is longer than the max allowed length {MAX_NAME_LEN}")
        }
        _ if !name.chars().all(is_legal) => {
            format!("'{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'")
        }
        _ => return Ok(()),
    };
    Err(format!("Topic name is invalid: {message}"))
}

/// Whether a name can collide with another one.
pub(crate) fn can_collide(name: &str) -> bool {
    name.contains(['.', '_'])
}

/// Whether two names differ only in `.` and `_`. Kafka replaces `.` by `_` in the names of metrics, where such topics
/// would collide.
pub(crate) fn collides(name: &str, other: &str) -> bool {
    let normalize = |byte: u8| if byte == b'.' { b'_' } else { byte };
    name.len() == other.len() && name.bytes().map(normalize).eq(other.bytes().map(normalize))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_follow_kafkas_rules() {
        for name in ["a", "a.b", "A_b-9", "__x", &"n".repeat(249)] {
            assert_eq!(check(name), Ok(()));
        }
        for (name, message) in [
            ("", "Topic name is invalid: the empty string is not allowed"),
            ("..", "Topic name is invalid: '..' is not allowed"),
            (
                "a b",
                "Topic name is invalid: 'a b' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'",
            ),
        ] {
            assert_eq!(check(name), Err(message.to_owned()));
        }
        assert!(check(&"n".repeat(250)).is_err());
    }

    #[test]
    fn a_dot_and_an_underscore_collide() {
        assert!(collides("a.b", "a_b"));
        assert!(!collides("a.b", "a-b"));
    }
}
