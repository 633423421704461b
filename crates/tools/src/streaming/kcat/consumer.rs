//! `kcat -C` and `kcat -G`

use std::collections::{BTreeMap, BTreeSet};

use regex_lite::Regex;
use shore_base::Collect;
use shore_client::{AnyEvent, ConsumerConfig, ConsumerEvent, OffsetReset, Records, TopicPartition, calls};
use shore_wire::error::ErrorCode;

use super::options::{Mode, Options, Start};
use super::{describe_error, error_of, fail, report};
use crate::admin::{list_offsets, partitions, partitions_of};
use crate::failure::{Failure, Stop};
use crate::java::join;
use crate::process::{Io, Job};
use crate::script::Script;
use crate::streaming::subscription::Subscription;

#[derive(Clone)]
pub(super) struct KcatConsumer {
    options: Options,
    subscription: Subscription,
    assigned: BTreeSet<TopicPartition>,
    member_id: String,
    /// The offset at which each partition was last reported to end.
    ends: BTreeMap<TopicPartition, i64>,
    /// The partitions that have reached their end with `-e`, or the time of `-o e@`.
    finished: BTreeSet<TopicPartition>,
    count: u64,
}

pub(super) enum Plan {
    Subscribe(Vec<String>),
    /// Each partition, with its first offset unless `auto.offset.reset` or a commit decides that.
    Assign(BTreeMap<TopicPartition, Option<i64>>),
}

pub(super) fn plan_assignment(options: &Options, script: &mut Script) -> Result<Plan, Stop> {
    let topic = options.topic();
    let metadata = script.try_call(calls::metadata(Some(&[topic.to_owned()])))?.message;
    if let Some(code) = metadata.topics.first().and_then(|topic| error_of(topic.error_code)) {
        return fail(format!("Topic {topic} error: {}", describe_error(code)));
    }
    let mut chosen = partitions_of(metadata);
    let last = chosen.len().saturating_sub(1);
    chosen.retain(|tp, _| options.partition.is_none_or(|partition| partition == tp.partition));
    if let Some(partition) = options.partition.filter(|_| chosen.is_empty()) {
        return fail(format!("Topic {topic} (with partitions 0..{last}): partition {partition} does not exist"));
    }
    let mut offsets_at = |time| {
        let offsets = list_offsets(script, &chosen, time)?;
        if offsets.len() < chosen.len() {
            return fail(format!("Topic {topic} error: {}", describe_error(ErrorCode::LeaderNotAvailable)));
        }
        Ok(offsets)
    };
    let starts: BTreeMap<_, _> = match options.start {
        Some(Start::Stored) if !options.properties.0.contains_key("group.id") => {
            return fail("-o stored needs a group; add -X group.id=GROUP");
        }
        Some(Start::Offset(offset)) => chosen.keys().map(|tp| (tp.clone(), offset)).collect_map(),
        Some(Start::BeforeEnd(count)) => {
            let ends = offsets_at(calls::LATEST)?.into_values();
            let firsts = offsets_at(calls::EARLIEST)?;
            firsts.into_iter().zip(ends).map(|((tp, first), end)| (tp, first.max(end - count))).collect_map()
        }
        Some(Start::Millis(millis)) => {
            let ends = offsets_at(calls::LATEST)?.into_values();
            let found = offsets_at(millis)?.into_iter().zip(ends);
            found.map(|((tp, offset), end)| (tp, if offset < 0 { end } else { offset })).collect_map()
        }
        None | Some(Start::Beginning | Start::End | Start::Stored) => BTreeMap::new(),
    };
    Ok(Plan::Assign(chosen.keys().map(|tp| (tp.clone(), starts.get(tp).copied())).collect_map()))
}

/// A word that begins with `^` is a regular expression.
pub(super) fn plan_subscription(options: &Options, script: &mut Script) -> Result<Plan, Stop> {
    if options.operands.is_empty() {
        let failure = Failure::terse("Failed to subscribe to 0 topics: Local: Invalid argument or configuration");
        return Err(failure.with_hint("With -G, the topics follow the options, without -t.").into());
    }
    if matches!(options.start, Some(Start::BeforeEnd(_) | Start::Millis(_))) {
        return fail("With -G, -o takes beginning, end, stored or an offset");
    }
    let existing: BTreeSet<String> = partitions(script, None)?.into_keys().map(|tp| tp.topic).collect_set();
    let mut topics = Vec::new();
    for word in &options.operands {
        let pattern = word.starts_with('^').then(|| Regex::new(word)).transpose();
        let pattern = pattern.or_else(|error| fail(format!("{word} is not a regular expression: {error}")))?;
        let is_match = |topic: &&String| pattern.as_ref().map_or(*topic == word, |pattern| pattern.is_match(topic));
        let matching: Vec<String> = existing.iter().filter(is_match).cloned().collect();
        if matching.is_empty() {
            let reason = describe_error(ErrorCode::UnknownTopicOrPartition);
            return fail(format!("Topic {word} [0] error: Subscribed topic not available: {word}: {reason}"));
        }
        topics.extend(matching);
    }
    Ok(Plan::Subscribe(topics))
}

impl KcatConsumer {
    pub fn new(options: Options, mut config: ConsumerConfig, plan: Plan, io: &mut Io) -> Self {
        match (options.mode, options.start) {
            (Mode::Consume, None) | (_, Some(Start::Beginning)) => config.auto_offset_reset = OffsetReset::Earliest,
            (_, Some(Start::End)) => config.auto_offset_reset = OffsetReset::Latest,
            _ => {}
        }
        if options.mode == Mode::Consume && options.start != Some(Start::Stored) {
            config.group_id = None;
            config.auto_commit = None;
        }
        let id = io.clients.open_consumer(config);
        let consumer = io.clients.consumer(id);
        let mut assigned = BTreeSet::new();
        match plan {
            Plan::Subscribe(topics) => {
                consumer.subscribe(io.now, &topics);
                options.inform(io, "Waiting for group rebalance");
            }
            Plan::Assign(starts) => {
                assigned.extend(starts.keys().cloned());
                consumer.assign(io.now, &Vec::from_iter(assigned.iter().cloned()));
                for (tp, offset) in starts.iter().filter_map(|(tp, start)| Some((tp, (*start)?))) {
                    consumer.seek(io.now, tp, offset);
                }
            }
        }
        Self {
            options,
            subscription: Subscription::of_consumer(id),
            assigned,
            member_id: String::new(),
            ends: BTreeMap::new(),
            finished: BTreeSet::new(),
            count: 0,
        }
    }

    fn print_records(&mut self, io: &mut Io, mut batch: Records) {
        let consumer = io.clients.consumer(self.subscription.consumer);
        let broker = consumer.cluster().leader(&batch.tp.topic, batch.tp.partition).map_or(-1, |found| found.leader);
        let is_late = |timestamp| self.options.stop_millis.is_some_and(|stop| timestamp >= stop);
        let first_late = batch.records.iter().position(|record| is_late(record.timestamp));
        let stop_offset = first_late.map(|index| batch.records.split_off(index)[0].offset);
        if let Some(offset) = stop_offset {
            consumer.seek(io.now, &batch.tp, offset);
            consumer.pause(io.now, core::slice::from_ref(&batch.tp));
        }
        let mut text = Vec::new();
        for record in &batch.records {
            self.options.format.write(&mut text, &batch.tp, broker, record);
        }
        io.write(text);
        self.count += batch.records.len() as u64;
        if let Some(offset) = stop_offset {
            self.finished.insert(batch.tp.clone());
            self.report_position(io, "stop timestamp for", &batch.tp, offset);
        }
        if !batch.records.is_empty() {
            io.clients.report_consumed(self.subscription.consumer, batch);
        }
    }

    fn report_ends(&mut self, io: &mut Io) {
        for tp in self.assigned.clone() {
            let consumer = io.clients.consumer(self.subscription.consumer);
            let Some(end) = consumer.position(&tp).filter(|_| consumer.lag(&tp) == Some(0)) else { continue };
            if self.ends.insert(tp.clone(), end) == Some(end) {
                continue;
            }
            if self.options.given.has("-e") {
                self.finished.insert(tp.clone());
            }
            self.report_position(io, "end of", &tp, end);
        }
    }

    fn report_position(&self, io: &mut Io, what: &str, tp: &TopicPartition, offset: i64) {
        let suffix = if self.is_finished() { ": exiting" } else { "" };
        self.options.inform(io, &format!("Reached {what} topic {} at offset {offset}{suffix}", label(tp)));
    }

    fn report_rebalance(&self, io: &mut Io, change: &str, partitions: &[TopicPartition]) {
        let group = self.options.given.last("-G").unwrap_or_default();
        let list = join(partitions.iter().map(label), ", ");
        self.options.inform(io, &format!("Group {group} rebalanced (memberid {}): {change}: {list}", self.member_id));
    }

    /// `-o` overrides the committed offsets, after each rebalance.
    fn seek_to_start(&self, io: &mut Io, tp: &TopicPartition) {
        let consumer = io.clients.consumer(self.subscription.consumer);
        match self.options.start {
            Some(Start::Beginning | Start::End) => consumer.seek_to_reset(io.now, tp),
            Some(Start::Offset(offset)) => {
                consumer.seek(io.now, tp, offset);
            }
            _ => {}
        }
    }

    fn is_finished(&self) -> bool {
        self.count == self.options.limit || (!self.assigned.is_empty() && self.assigned.is_subset(&self.finished))
    }
}

impl Job for KcatConsumer {
    fn run(&mut self, io: &mut Io) -> Option<u8> {
        // Polling again tells the consumer that the records are processed, so they must be written first.
        while !io.has_output() {
            if let Some(failure) = self.subscription.failure.take() {
                return Some(report(failure.into(), io));
            }
            if self.is_finished() {
                return Some(0);
            }
            let polled = self.subscription.poll(io, self.options.limit - self.count);
            if polled.is_empty() {
                self.report_ends(io);
                return self.is_finished().then_some(0);
            }
            for batch in polled {
                self.print_records(io, batch);
            }
        }
        None
    }

    fn handle_event(&mut self, io: &mut Io, event: AnyEvent) {
        match event {
            AnyEvent::Consumer(ConsumerEvent::Assigned { member_id, partitions, .. }) => {
                self.member_id = member_id;
                self.report_rebalance(io, "assigned", &partitions);
                // The event can arrive after the consumer has closed.
                if io.clients.get(self.subscription.consumer).is_some() {
                    for tp in &partitions {
                        self.seek_to_start(io, tp);
                    }
                }
                self.assigned = partitions.into_iter().collect_set();
                self.ends.clear();
                self.finished.clear();
            }
            AnyEvent::Consumer(ConsumerEvent::Revoked { partitions } | ConsumerEvent::Lost { partitions })
                if self.options.mode == Mode::Group =>
            {
                self.report_rebalance(io, "revoked", &partitions);
                self.assigned.clear();
            }
            event => self.subscription.handle_event(io, event),
        }
    }
}

fn label(tp: &TopicPartition) -> String {
    format!("{} [{}]", tp.topic, tp.partition)
}
