//! The part that the consuming tools share.

use regex_lite::Regex;
use shore_base::{Duration, Instant, SmallSort};
use shore_client::{
    AnyClient, AnyEvent, CallOptions, ClientError, ConsumerConfig, ConsumerEvent, Records, TopicPartition, calls,
};
use shore_wire::error::ErrorCode;
use shore_wire::messages::MetadataResponse;

use crate::failure::{Failure, Stop};
use crate::java::topic_pattern;
use crate::options::Args;
use crate::process::Io;
use shore_app::ClientId;

/// A consumer of the topic of `--topic`, or of all topics that match `--include`.
#[derive(Clone)]
pub(super) struct Subscription {
    pub consumer: ClientId,
    search: Option<TopicSearch>,
    /// An error that the consumer cannot recover from.
    pub failure: Option<Failure>,
}

#[derive(Clone)]
struct TopicSearch {
    admin: ClientId,
    pattern: Regex,
    found: Vec<String>,
    /// `None` while a call is pending.
    next_at: Option<Instant>,
}

const SEARCH_INTERVAL: Duration = Duration::from_secs(5);

impl Subscription {
    pub fn check_options(args: &Args) -> Result<(), Stop> {
        args.one_of(&["topic", "include"], "Exactly one of the following arguments is required: [topic], [include]")
            .map(drop)
    }

    /// Opens the consumer. With `partition`, it reads only that partition, without joining a group.
    pub fn open(
        args: &Args,
        config: ConsumerConfig,
        partition: Option<&TopicPartition>,
        io: &mut Io,
    ) -> Result<Self, Stop> {
        let now = io.now;
        let topic = args.value("topic")?;
        let pattern = args.value("include")?.map(topic_pattern).transpose()?;
        let search = pattern.map(|pattern| {
            let admin = io.clients.open_admin(config.client.clone());
            TopicSearch { admin, pattern, found: Vec::new(), next_at: Some(now) }
        });
        let consumer = io.clients.open_consumer(config);
        match (partition, topic) {
            (Some(partition), _) => io.clients.consumer(consumer).assign(now, core::slice::from_ref(partition)),
            (None, Some(topic)) => io.clients.consumer(consumer).subscribe(now, &[topic.to_owned()]),
            (None, None) => {}
        }
        Ok(Self { consumer, search, failure: None })
    }

    /// Wraps an open consumer. The caller subscribes, or assigns the partitions.
    pub fn of_consumer(consumer: ClientId) -> Self {
        Self { consumer, search: None, failure: None }
    }

    /// Returns at most `limit` records. The consumer seeks back to any further polled records, so it does not commit
    /// them.
    pub fn poll(&mut self, io: &mut Io, mut limit: u64) -> Vec<Records> {
        let now = io.now;
        if let Some(search) = &mut self.search
            && search.next_at.take_if(|at| *at <= now).is_some()
        {
            io.clients.admin(search.admin).call(now, calls::metadata(None).into(), CallOptions::default());
        }
        let consumer = io.clients.consumer(self.consumer);
        let mut polled = consumer.poll_records(now).unwrap_or_default();
        for Records { tp, records } in &mut polled {
            if let Some(first_unused) = usize::try_from(limit).ok().and_then(|limit| records.get(limit)) {
                consumer.seek(now, tp, first_unused.offset);
                records.truncate(limit as usize);
            }
            limit -= records.len() as u64;
        }
        polled
    }

    pub fn handle_event(&mut self, io: &mut Io, event: AnyEvent) {
        match (event, &mut self.search) {
            // The broker delivers such a record again.
            (AnyEvent::Consumer(ConsumerEvent::Failed { what: "acknowledging", error }), _) => {
                io.log("WARN", &format!("An acknowledgement failed: {error}"))
            }
            (AnyEvent::Consumer(ConsumerEvent::Failed { error, .. }), _) => {
                // The first error is the cause of those that follow.
                let failure = self.explain(io, error);
                self.failure.get_or_insert(failure);
            }
            (AnyEvent::Consumer(ConsumerEvent::NoOffset { tp }), _) => {
                let class = "org.apache.kafka.clients.consumer.NoOffsetForPartitionException";
                self.failure =
                    Some(Failure::new(class, format!("Undefined offset with no reset policy for partitions: [{tp}]")));
            }
            (AnyEvent::Admin(event), Some(search)) => {
                search.next_at = Some(io.now + SEARCH_INTERVAL);
                let response = match event.result {
                    Ok(response) => response,
                    Err(error @ ClientError::Authentication { .. }) => {
                        self.failure = Some(error.into());
                        return;
                    }
                    Err(_) => return,
                };
                let topics =
                    response.into_message::<MetadataResponse>().topics.into_iter().filter(|topic| !topic.is_internal);
                let mut names: Vec<String> = topics.filter_map(|topic| Some(topic.name?.into_string())).collect();
                names.retain(|name| search.pattern.is_match(name));
                names.small_sort();
                if names != search.found && !names.is_empty() && io.clients.get(self.consumer).is_some() {
                    let now = io.now;
                    io.clients.consumer(self.consumer).subscribe(now, &names);
                    search.found = names;
                }
            }
            _ => {}
        }
    }

    /// Adds the names that Java's consumer has in the message of a denial.
    fn explain(&self, io: &Io, error: ClientError) -> Failure {
        let mut failure = Failure::from(error);
        let Some(AnyClient::Consumer(consumer)) = io.clients.get(self.consumer) else { return failure };
        if let (Some(ErrorCode::GroupAuthorizationFailed), Some(group)) = (failure.code, consumer.group_metadata()) {
            failure.message = format!("Not authorized to access group: {}", group.group_id);
        }
        let mut topics = consumer.denied_topics().to_vec();
        if topics.is_empty() {
            // The consumer may describe its topics, but not read them.
            topics.extend(consumer.assignment().map(|tp| tp.topic.clone()));
            topics.dedup();
        }
        failure.with_topics(&topics)
    }

    pub fn next_wake(&self) -> Option<Instant> {
        self.search.as_ref()?.next_at
    }
}
