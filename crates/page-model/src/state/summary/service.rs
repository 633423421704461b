//! The overview of a running broker: who writes each topic, who reads it, and how far they are behind.

use std::rc::Rc;

use shore_base::SmallSort;
use shore_sim::NO_GROUP;
use shore_view::message::{Group, GroupType, Member, Screen, Topic};
use shore_view::names::{self, ErrorTopic};

use super::outcomes::Tone;
use super::topics::record_count;
use crate::state::Selection;

/// A topic or an application of Kafka Streams, with the topics that belong to it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Row {
    pub name: Rc<str>,
    pub is_application: bool,
    pub records: i64,
    /// In thousandths of a record per second.
    pub rate_milli: u32,
    pub producers: Vec<Producer>,
    pub consumers: Vec<Consumer>,
    /// Its retry, dead-letter or internal topics.
    pub folded: Vec<Row>,
}

/// A producer, or the group of a Kafka Streams application.
#[derive(Clone, Debug, PartialEq)]
pub struct Producer {
    pub name: Rc<str>,
    pub selection: Selection,
    pub is_running: bool,
}

/// A group, or a consumer without one.
#[derive(Clone, Debug, PartialEq)]
pub struct Consumer {
    pub name: Rc<str>,
    pub selection: Selection,
    /// In this topic.
    pub lag: Option<i64>,
    /// Without a commit in this topic, the lag counts all records.
    pub has_commits: bool,
    /// `None` while all is well.
    pub state: Option<(Rc<str>, Tone)>,
}

/// Rows with a stuck consumer come first, and those without clients last.
pub fn rows(screen: &Screen) -> Vec<Row> {
    let topics = screen.topics.iter().filter(|topic| !topic.internal);
    let (folded, own): (Vec<_>, Vec<_>) = topics.partition(|topic| screen.owner_of(&topic.name).is_some());
    let mut rows: Vec<Row> = own.into_iter().map(|topic| topic_row(screen, topic)).collect();
    for topic in folded {
        let owner = screen.owner_of(&topic.name).unwrap_or_default();
        let is_application = names::is_streams_topic(&topic.name);
        let known = rows.iter().position(|row| *row.name == *owner && row.is_application == is_application);
        let index = known.unwrap_or_else(|| {
            rows.push(Row { name: owner.into(), is_application, ..Row::default() });
            rows.len() - 1
        });
        rows[index].folded.push(topic_row(screen, topic));
    }
    for row in &mut rows {
        row.folded.small_sort_by_key(|topic| (topic.kind() == Some(ErrorTopic::DeadLetter), topic.name.clone()));
        if row.is_application {
            row.consumers.extend(application_consumer(screen, row));
        }
    }
    rows.small_sort_by_key(|row| {
        (!row.has_problem(), row.producers.is_empty() && row.consumers.is_empty(), row.name.clone())
    });
    rows
}

impl Row {
    /// Each dead-letter topic that has records.
    pub fn dead_letters(&self) -> impl Iterator<Item = &Self> {
        self.folded.iter().filter(|topic| topic.kind() == Some(ErrorTopic::DeadLetter) && topic.records > 0)
    }

    /// The records that wait in its retry topics.
    pub fn retrying(&self) -> i64 {
        let retries = self.folded.iter().filter(|topic| topic.kind() == Some(ErrorTopic::Retry));
        retries.flat_map(|topic| &topic.consumers).filter_map(|consumer| consumer.lag).sum()
    }

    /// Whether a consumer of one of its folded topics has a problem.
    pub fn has_folded_problem(&self) -> bool {
        self.folded.iter().any(Self::has_problem)
    }

    fn has_problem(&self) -> bool {
        self.consumers.iter().any(|consumer| matches!(consumer.state, Some((_, Tone::Bad))))
            || self.has_folded_problem()
    }

    fn kind(&self) -> Option<ErrorTopic> {
        Some(names::split_error_topic(&self.name)?.0)
    }
}

fn topic_row(screen: &Screen, topic: &Topic) -> Row {
    let name = &topic.name;
    let producers = screen.producers.iter().filter(|producer| producer.topics.contains(name));
    let producers = producers.map(|producer| Producer {
        name: producer.name.clone(),
        selection: Selection::Producer { name: producer.name.clone() },
        is_running: producer.running,
    });
    let applications = screen.groups.iter().filter(|group| group.writes_to(name)).map(|group| Producer {
        name: group.id.clone(),
        selection: Selection::Group { id: group.id.clone() },
        is_running: group.members.iter().any(|member| member.running),
    });
    let rate = screen.live.iter().flat_map(|live| &live.topic_rates).find(|(other, _)| other == name);
    Row {
        name: name.clone(),
        records: record_count(&topic.partitions),
        rate_milli: rate.map_or(0, |(_, rate)| *rate),
        producers: producers.chain(applications).collect(),
        consumers: screen.groups.iter().flat_map(|group| consumers(screen, group, name)).collect(),
        ..Row::default()
    }
}

fn consumers(screen: &Screen, group: &Group, topic: &Rc<str>) -> Vec<Consumer> {
    if *group.id == *NO_GROUP {
        return group.members.iter().filter_map(|member| lone_consumer(member, topic)).collect();
    }
    let lag = match group.kind {
        GroupType::Share => {
            let partitions = group.share_partitions.iter().filter(|shared| shared.topic == *topic);
            partitions.map(|shared| shared.lag).reduce(i64::saturating_add)
        }
        _ => group.live.iter().flat_map(|live| &live.topic_lags).find(|(it, _)| it == topic).map(|(_, lag)| *lag),
    };
    let reads_topic = lag.is_some() || group.topics().contains(topic);
    let selection = Selection::Group { id: group.id.clone() };
    let has_commits = group.kind == GroupType::Share || group.committed.iter().any(|it| it.topic == *topic);
    let consumer =
        || Consumer { has_commits, name: group.id.clone(), selection, lag, state: state(screen, group, topic, lag) };
    reads_topic.then(consumer).into_iter().collect()
}

fn lone_consumer(member: &Member, topic: &str) -> Option<Consumer> {
    let assigned = member.assignment.iter().filter(|assigned| *assigned.topic == *topic);
    Some(Consumer {
        name: member.client_id.clone(),
        selection: Selection::Member { group: NO_GROUP.into(), name: member.name().clone() },
        lag: Some(assigned.map(|assigned| assigned.lag.unwrap_or(0)).reduce(i64::saturating_add)?),
        has_commits: true,
        state: (!member.running).then(|| ("disconnected".into(), Tone::Normal)),
    })
}

fn state(screen: &Screen, group: &Group, topic: &str, lag: Option<i64>) -> Option<(Rc<str>, Tone)> {
    // One group can have listeners for several topics, and only one of them is stuck.
    let findings = screen.live.iter().flat_map(|live| &live.findings);
    let mut findings = findings.filter(|it| !it.is_resolved && it.group.as_ref() == Some(&group.id));
    let problem = findings.find_map(|finding| {
        let is_here = finding.record.as_ref().map_or(lag > Some(0), |record| *record.topic == *topic);
        finding.group_state.clone().filter(|_| is_here)
    });
    let has_consumers = group.members.iter().any(|member| member.running);
    match (problem, &*group.state) {
        (Some(problem), _) => Some((problem, Tone::Bad)),
        _ if !group.has_coordinator() => Some(("no coordinator".into(), Tone::Warning)),
        _ if !has_consumers => Some(("no consumers".into(), if lag > Some(0) { Tone::Warning } else { Tone::Normal })),
        (None, "Stable") => None,
        (None, _) => Some(("rebalancing".into(), Tone::Warning)),
    }
}

/// The application, with its lag in its repartition topics.
fn application_consumer(screen: &Screen, row: &Row) -> Option<Consumer> {
    let group = screen.groups.iter().find(|group| group.id == row.name)?;
    let consumers = row.folded.iter().flat_map(|topic| &topic.consumers).filter(|consumer| consumer.name == group.id);
    let lag = consumers.clone().filter_map(|consumer| consumer.lag).reduce(i64::saturating_add);
    Some(Consumer { lag, ..consumers.max_by_key(|consumer| consumer.state.is_some())?.clone() })
}

/// The members of a group as its cards show them: the threads of one Kafka Streams instance are one.
pub fn member_cards(group: &Group) -> Vec<Rc<Member>> {
    fn instance(member: &Member) -> Option<&str> {
        names::streams_instance(&member.client_id).filter(|_| member.live.is_some())
    }
    let chunks = group.members.chunk_by(|one, next| instance(one).is_some() && instance(one) == instance(next));
    let card = |threads: &[Rc<Member>]| {
        let Some(name) = instance(&threads[0]) else { return threads[0].clone() };
        let mut card = Member { client_id: name.into(), ..Member::clone(&threads[0]) };
        card.assignment = threads.iter().flat_map(|thread| thread.assignment.clone()).collect();
        card.leader = threads.iter().any(|thread| thread.leader);
        if let Some(live) = &mut card.live {
            Rc::make_mut(live).figures =
                vec![("Threads".into(), shore_view::text::count(threads.len(), "thread").into())];
        }
        Rc::new(card)
    };
    chunks.map(card).collect()
}

#[cfg(test)]
mod tests {
    use shore_view::message::{Finding, LiveGroup, LiveStatus, Partition, RecordAddress};

    use super::*;

    fn topic(name: &str) -> Rc<Topic> {
        let partitions = vec![Rc::new(Partition { records: 2, high_watermark: 2, ..Partition::default() })];
        Rc::new(Topic { name: name.into(), partitions, ..Topic::default() })
    }

    fn group(id: &str, lags: &[(&str, i64)]) -> Rc<Group> {
        let topic_lags = lags.iter().map(|(topic, lag)| ((*topic).into(), *lag)).collect();
        Rc::new(Group {
            id: id.into(),
            state: "Stable".into(),
            members: vec![Rc::new(Member { running: true, ..Member::default() })],
            live: Some(Rc::new(LiveGroup { topic_lags, ..LiveGroup::default() })),
            ..Group::default()
        })
    }

    #[test]
    fn topics_fold_into_their_owner_and_a_stuck_topic_comes_first() {
        let stuck = Finding {
            group: Some("billing".into()),
            group_state: Some("stuck".into()),
            record: Some(RecordAddress { topic: "payments".into(), partition: 0, offset: 1 }),
            ..Finding::default()
        };
        let names = "audit-dlt orders orders-dlt orders-retry-0 payments stats-sums-changelog stats-item-repartition";
        let screen = Screen {
            topics: names.split(' ').map(topic).collect(),
            groups: vec![
                group("billing", &[("orders", 4), ("orders-retry-0", 1), ("payments", 9)]),
                group("stats", &[("orders", 0), ("stats-item-repartition", 3)]),
            ],
            live: Some(Rc::new(LiveStatus { findings: vec![stuck], ..LiveStatus::default() })),
            ..Screen::default()
        };
        let describe = |row: &Row| {
            let consumer = |it: &Consumer| {
                format!("{} {} {}", it.name, it.lag.unwrap(), it.state.as_ref().map_or("ok", |it| &it.0))
            };
            let consumers: Vec<_> = row.consumers.iter().map(consumer).collect();
            let counts = [row.folded.len() as i64, row.retrying(), row.dead_letters().map(|it| it.records).sum()];
            format!("{} {counts:?}: {}", row.name, consumers.join(", "))
        };
        let expected = [
            "payments [0, 0, 0]: billing 9 stuck",
            "orders [2, 1, 2]: billing 4 ok, stats 0 ok",
            "stats [2, 0, 0]: stats 3 ok",
            "audit-dlt [0, 0, 0]: ",
        ];
        assert_eq!(rows(&screen).iter().map(describe).collect::<Vec<_>>(), expected);
    }
}
