//! The checks of topic names.

use std::sync::Arc;

use shore_base::{Collect, Duration};
use shore_broker::group::GroupView;
use shore_ledger::live::{LiveClient, LiveGroup, is_recent};
use shore_view::capture::ledger;
use shore_view::capture::live::shown;
use shore_view::names::is_framework_topic;
use shore_view::text::count;
use shore_wire::api::ApiKey;

use super::checks::Check;
use super::consumers::{GRACE, settled_groups};
use super::{INCIDENT_TIME, Scene, Symptom};

/// The consumer of a new topic can start after its producer.
const UNREAD_TIME: Duration = Duration::from_secs(15);

pub(super) fn find_symptoms<'a>(scene: &Scene<'a>, symptoms: &mut Vec<Symptom<'a>>) {
    for client in scene.live.clients() {
        if client.has_asked_for_coordinator && client.closed_at.is_none() {
            let unknown = client.unknown_topics.iter().filter(|(_, since)| !is_recent(**since, GRACE, scene.now));
            symptoms.extend(unknown.filter_map(|(topic, _)| unknown_topic(scene, client, topic)));
        }
        symptoms.extend(client.created_topics.iter().filter_map(|topic| written_by_mistake(scene, client, topic)));
    }
    for (id, group, view) in settled_groups(scene) {
        subscriptions(scene, id, group, view, symptoms);
    }
}

fn subscriptions<'a>(
    scene: &Scene<'a>,
    id: &'a str,
    group: &LiveGroup,
    view: &GroupView,
    symptoms: &mut Vec<Symptom<'a>>,
) {
    let all_topics = view.members.iter().flat_map(|member| &member.subscribed).collect_set();
    for topic in &all_topics {
        let subscriber = view.members.iter().find(|member| member.subscribed.contains(topic));
        let member = subscriber.and_then(|member| group.members.get(&member.member));
        let Some(client) = member.and_then(|member| scene.live.client(&member.client)) else { continue };
        let meant = || similar_topic(scene, topic).filter(|meant| !all_topics.contains(meant));
        let symptom =
            unknown_topic(scene, client, topic).or_else(|| created_by_mistake(scene, client, topic, meant()?));
        symptoms.extend(symptom.map(|symptom| Symptom { group: Some(id), ..symptom }));
    }
}

fn unknown_topic<'a>(scene: &Scene<'a>, client: &'a LiveClient, topic: &str) -> Option<Symptom<'a>> {
    if !scene.world.leaders(topic).is_empty() || scene.world.newest_broker().is_none() {
        return None;
    }
    let guess = similar_topic(scene, topic).map(|meant| format!(" There is a topic {meant}.")).unwrap_or_default();
    Some(Symptom {
        subject: format!("{topic} {}", client.name),
        title: format!("{} subscribes to {}, which does not exist", shown(&client.name), shown(topic)),
        explanation: "The consumer gets no records. Most libraries wait for the topic without an error.".to_owned(),
        evidence: format!("No broker knows this topic.{guess}"),
        ..Symptom::of_client(Check::UnknownTopic, client, &[ApiKey::Metadata])
    })
}

/// Many clients create the topics that they use, so a typing mistake gives a second topic and no error. The mistake can
/// be that of the consumer or of the producer.
fn created_by_mistake<'a>(scene: &Scene<'a>, client: &'a LiveClient, topic: &str, meant: &str) -> Option<Symptom<'a>> {
    let partitions = 0..scene.world.leaders(topic).len() as i32;
    let mut logs = partitions.map(|partition| ledger(scene.world).partition(topic, partition));
    let producer = scene.live.clients().rfind(|other| other.producing.topics.contains_key(meant));
    let producer = producer.map_or("a producer".into(), |producer| shown(&producer.name));
    logs.all(|log| log.is_some_and(|log| log.high_watermark == 0)).then(|| Symptom {
        subject: format!("{topic} {}", client.name),
        title: format!("{} subscribes to {topic}, but {producer} writes to {meant}", shown(&client.name)),
        explanation:
            "One of the two names seems to be mistyped. Both clients can create a topic, so neither gets an error."
                .to_owned(),
        evidence: format!("{topic} has never had a record, and the group does not read {meant}."),
        ..Symptom::of_client(Check::UnknownTopic, client, &[ApiKey::Metadata])
    })
}

/// A producer has created a topic that nobody reads, beside one with a similar name that is in use.
fn written_by_mistake<'a>(scene: &Scene<'a>, client: &'a LiveClient, name: &str) -> Option<Symptom<'a>> {
    let find = |name: &str| Some(scene.live.topics().find(|(other, _)| ***other == *name)?.1);
    let is_read = |name: &str| {
        let mut subscribed = scene.groups.iter().flat_map(|view| &view.members).flat_map(|member| &member.subscribed);
        subscribed.any(|topic| **topic == *name)
    };
    let written = *client.producing.topics.get(name)?;
    let (first, last) = find(name)?.written_time?;
    let is_current = !is_recent(first, UNREAD_TIME, scene.now) && is_recent(last, INCIDENT_TIME, scene.now);
    if !is_current || is_read(name) || is_framework_topic(name) {
        return None;
    }
    let meant = similar_topic(scene, name)?;
    let other = find(meant)?;
    let is_other_auto_created =
        scene.live.clients().any(|client| client.created_topics.iter().any(|it| **it == **meant));
    // If nothing else tells the two names apart, the later one is the suspect.
    let is_other_in_use = is_read(meant) || !is_other_auto_created || other.written_time?.0 < first;
    is_other_in_use.then(|| Symptom {
        subject: name.to_owned(),
        title: format!("{} writes to {name}, but there is also {meant}", shown(&client.name)),
        explanation:
            "One of the two names seems to be mistyped. A producer creates a missing topic, so it gets no error."
                .to_owned(),
        evidence: format!(
            "This client has created {name} and has sent it {}, which no group reads. {meant} got {}.",
            count(written, "record"),
            count(other.records, "record")
        ),
        ..Symptom::of_client(Check::MistypedTopic, client, &[ApiKey::Metadata, ApiKey::Produce])
    })
}

/// A topic with records whose name differs by one typing mistake.
fn similar_topic<'a>(scene: &Scene<'a>, name: &str) -> Option<&'a Arc<str>> {
    scene.live.topics().map(|(other, _)| other).find(|other| is_typing_mistake(name, other))
}

/// Names that differ in a number, or in a short word such as a country code, differ on purpose.
fn is_typing_mistake(one: &str, other: &str) -> bool {
    const MIN_WORD_LENGTH: usize = 4;
    if one.len().abs_diff(other.len()) > 1 || strsim::osa_distance(one, other) != 1 {
        return false;
    }
    let letters = |name: &str| name.replace(|character: char| character.is_ascii_digit(), "");
    let [words, other_words] = [one, other].map(|name| name.split(['-', '.', '_']).collect::<Vec<_>>());
    let changed = words.iter().zip(&other_words).find(|(word, other)| word != other);
    let is_code = changed.is_some_and(|(word, other)| word.len().max(other.len()) < MIN_WORD_LENGTH);
    letters(one) != letters(other) && !is_code
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_short_codes_are_no_typing_mistakes() {
        for (one, other, expected) in [
            ("audti", "audit", true),
            ("shop.order", "shop.orders", true),
            ("Orders", "orders", true),
            ("shop-orders", "shop.orders", true),
            ("orders-1", "orders-2", false),
            ("orders", "orders2", false),
            ("orders-eu", "orders-es", false),
            ("events.a", "events.b", false),
            ("orders", "offers", false),
        ] {
            assert_eq!(is_typing_mistake(one, other), expected, "{one} and {other}");
        }
    }
}
