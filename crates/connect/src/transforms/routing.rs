//! Transforms of the topic and the headers.

use regex_lite::Regex;

use super::{Apply, edit};
use crate::config::Reader;
use crate::data::time::Pattern;
use crate::data::{Data, Record};
use crate::error::{Error, Result};

const MAX_TOPIC_BYTES: usize = 249;

pub(super) fn by_regex(config: &mut Reader) -> Apply {
    let regex = config.require("regex").regex("regex");
    let replacement = config.required("replacement");
    replace_topic(regex, replacement)
}

/// `replacement` has Java's syntax: `$1_copy` is the first group, followed by text.
pub(super) fn replace_topic(regex: Option<Regex>, replacement: String) -> Apply {
    edit(move |record| {
        let Some(groups) = regex.as_ref().and_then(|regex| regex.captures(&record.topic)) else { return Ok(()) };
        let mut pieces = replacement.split('$');
        let mut topic = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let named = piece.strip_prefix('{').and_then(|rest| rest.split_once('}'));
            let (reference, text) = named.or(piece.split_at_checked(1)).unwrap_or_default();
            let group = match reference.parse::<usize>() {
                Ok(index) => (index < groups.len()).then(|| groups.get(index).map_or("", |group| group.as_str())),
                Err(_) => groups.name(reference).map(|group| group.as_str()),
            };
            topic += group
                .ok_or_else(|| Error::new("java.lang.IndexOutOfBoundsException", format!("No group {reference}")))?;
            topic += text;
        }
        set_topic(record, topic)
    })
}

pub(super) fn by_timestamp(config: &mut Reader) -> Apply {
    let format = config.text("topic.format", "${topic}-${timestamp}");
    let pattern = Pattern::read(config, "timestamp.format", "yyyyMMdd");
    edit(move |record| {
        let timestamp = record.timestamp.ok_or_else(|| Error::data("Timestamp missing on record"))?;
        set_topic(record, format.replace("${topic}", &record.topic).replace("${timestamp}", &pattern.format(timestamp)))
    })
}

fn set_topic(record: &mut Record, topic: String) -> Result<()> {
    if topic.len() > MAX_TOPIC_BYTES {
        return Err(Error::data(format!("The topic name {topic} has more than {MAX_TOPIC_BYTES} characters")));
    }
    record.topic = topic;
    Ok(())
}

pub(super) fn insert_header(config: &mut Reader) -> Apply {
    let name = config.required("header");
    let value = Data::schemaless(config.required("value.literal"));
    edit(move |record| {
        record.add_header(&name, &value);
        Ok(())
    })
}

pub(super) fn drop_headers(config: &mut Reader) -> Apply {
    let names = config.required_list("headers");
    edit(move |record| {
        record.headers.retain(|(name, _)| !names.contains(name));
        Ok(())
    })
}
