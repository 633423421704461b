//! `kafka-console-consumer` and `kafka-console-share-consumer`

use std::collections::VecDeque;
use std::task::{Poll, ready};

use shore_base::{Duration, Instant, Random};
use shore_client::{Acknowledgement, AnyEvent, ConsumedRecord, ConsumerConfig, OffsetReset, Records, TopicPartition};

use super::avro::AvroReader;
use super::formatter::Formatter;
use super::subscription::Subscription;
use crate::failure::{ErrorStyle, Failure, Stop};
use crate::options::{Args, Run, Tool};
use crate::process::{Io, Job, Started};
use crate::properties::Properties;

pub const TOOL: Tool = Tool {
    name: "console-consumer",
    about: "Prints the records of topics.",
    options: "
--topic TOPIC  The topic.
--include REGEX  All topics that match, instead of --topic.
--from-beginning  Begin with the first record, unless the group has committed offsets.
--group GROUP  Join this group and commit offsets. The default is a new group that does not commit.
--partition NUMBER  Read only this partition, without a group.
--offset OFFSET  With --partition: earliest, latest or a number.
--max-messages COUNT  Exit after this many records.
--timeout-ms MILLIS  Exit if no record arrives for this long.
--isolation-level LEVEL  read_uncommitted, which is the default, or read_committed.
--formatter-property KEY=VALUE  What to print: print.key, print.value, print.timestamp, print.partition, print.offset, print.headers, key.separator, line.separator, headers.separator or null.literal. Can be repeated.
--formatter-config FILE  Read these properties from a file.
--formatter CLASS  One of Kafka's formatters, such as org.apache.kafka.tools.consumer.OffsetsMessageFormatter.
--key-deserializer CLASS  One of Kafka's deserializers, such as org.apache.kafka.common.serialization.LongDeserializer.
--value-deserializer CLASS  The same for values.
--skip-message-on-error  Continue after a record that cannot be formatted.
--command-property KEY=VALUE  Set a consumer config. Can be repeated.",
    unsupported: &["enable-systest-events"],
    renamed: (
        &[("consumer.config", "command-config"), ("consumer-property", "command-property"), ("property", "formatter-property")],
        "Option --OLD is deprecated and will be removed in a future version. Use --NEW instead.",
    ),
    errors: ErrorStyle::Exception,
    run: Run::Job(start),
    ..Tool::DEFAULT
};

pub const SHARE_TOOL: Tool = Tool {
    name: "console-share-consumer",
    about: "Prints the records of a topic as a member of a share group.",
    options: "
--topic TOPIC  Required: the topic.
--group GROUP  The share group. The default is console-share-consumer.
--release  Release each record instead of accepting it, so that it is delivered again.
--reject  Reject each record instead of accepting it.
--max-messages COUNT  Exit after this many records.
--timeout-ms MILLIS  Exit if no record arrives for this long.
--formatter-property KEY=VALUE  What to print, such as print.delivery=true or print.offset=true. Can be repeated.
--formatter-config FILE  Read these properties from a file.
--formatter CLASS  One of Kafka's formatters.
--key-deserializer CLASS  One of Kafka's deserializers, such as org.apache.kafka.common.serialization.LongDeserializer.
--value-deserializer CLASS  The same for values.
--reject-message-on-error  Reject a record that cannot be formatted, and continue.
--command-property KEY=VALUE  Set a consumer config. Can be repeated.",
    renamed: (
        &[
            ("consumer-config", "command-config"),
            ("consumer-property", "command-property"),
            ("property", "formatter-property"),
        ],
        TOOL.renamed.1,
    ),
    run: Run::Job(start_share_consumer),
    ..TOOL
};

const PROTOCOL_NOTICE: &str = "The consumer rebalance protocol (KIP-848) is production-ready! Set group.protocol=consumer to try \
                               it out. See https://kafka.apache.org/documentation/#consumer_rebalance_protocol";

#[derive(Clone)]
struct ConsoleConsumer {
    subscription: Subscription,
    formatter: Formatter,
    avro: Option<AvroReader>,
    /// Polled records stay here while the first one waits for its schema.
    unprinted: VecDeque<Records>,
    skips_errors: bool,
    /// The acknowledgement type for printed records. `None` outside a share group.
    acknowledgement: Option<Acknowledgement>,
    /// These are sent once the output is written. If that fails, the records are delivered again.
    pending_acknowledgements: Vec<(TopicPartition, i64, Acknowledgement)>,
    count: u64,
    limit: u64,
    timeout: Option<Duration>,
    last_record_at: Instant,
    /// The partition of `--partition`, until the consumer has metadata for its topic.
    unchecked_partition: Option<TopicPartition>,
}

fn start(args: &Args, io: &mut Io) -> Started {
    Subscription::check_options(args)?;
    let usage = |message: &str| Err(Stop::Usage(message.to_owned()));
    match ["offset", "partition", "group", "from-beginning"].map(|option| args.has(option)) {
        [true, false, ..] => return usage("The partition is required when offset is specified."),
        [_, true, true, _] => return usage("Options group and partition cannot be specified together."),
        [true, _, _, true] => return usage("Options from-beginning and offset cannot be specified together."),
        _ => {}
    }
    let offset = args.value("offset")?.unwrap_or("latest");
    let position = offset.parse::<i64>().ok().filter(|offset| *offset >= 0);
    if position.is_none() && !["earliest", "latest"].contains(&offset) {
        return usage(&format!(
            "The provided offset value '{offset}' is incorrect. Valid values are 'earliest', 'latest', or a non-negative long."
        ));
    }
    let partition = args
        .number("partition")?
        .map(|number| args.required("topic").map(|topic| TopicPartition::new(topic, number)))
        .transpose()?;
    let mut properties = Properties::of_command(args)?;
    if let Some(reset) =
        properties.0.get("auto.offset.reset").filter(|reset| args.has("from-beginning") && *reset != "earliest")
    {
        let message = format!(
            "Can't simultaneously specify --from-beginning and 'auto.offset.reset={reset}', please remove one option"
        );
        return Err(Failure::terse(message).into());
    }
    for (option, config) in [("group", "group.id"), ("isolation-level", "isolation.level")] {
        if let Some(value) = args.value(option)? {
            properties.set(config, value);
        }
    }
    if !properties.0.contains_key("group.id") {
        let number = Random::stream(io.environment.client.seed, "group").below(100_000);
        properties.set("group.id", &format!("console-consumer-{number}"));
        properties.set_default("enable.auto.commit", "false");
    }
    let mentions_protocol = partition.is_none() && !properties.0.contains_key("group.protocol");
    let mut config = properties.consumer_config("console-consumer", io)?;
    properties.warn_about_unused(io);
    if args.has("from-beginning") || offset == "earliest" {
        config.auto_offset_reset = OffsetReset::Earliest;
    }
    if partition.is_some() {
        config.group_id = None;
        config.auto_commit = None;
    }
    let job = ConsoleConsumer::open(args, config, partition.clone(), io)?;
    let now = io.now;
    if let Some((partition, position)) = partition.as_ref().zip(position) {
        io.clients.consumer(job.subscription.consumer).seek(now, partition, position);
    }
    if mentions_protocol {
        io.print_error(PROTOCOL_NOTICE);
    }
    Ok(Box::new(job))
}

fn start_share_consumer(args: &Args, io: &mut Io) -> Started {
    if !args.has("topic") {
        return Err(Stop::Usage("--topic is a required argument".to_owned()));
    }
    let acknowledgement = match (args.has("reject"), args.has("release")) {
        (true, true) => return Err(Stop::Usage("At most one of --reject and --release may be specified.".to_owned())),
        (true, false) => Acknowledgement::Reject,
        (false, true) => Acknowledgement::Release,
        (false, false) => Acknowledgement::Accept,
    };
    let mut properties = Properties::of_command(args)?;
    if let Some(group) = args.value("group")? {
        properties.set("group.id", group);
    }
    properties.set_default("group.id", SHARE_TOOL.name);
    let config = properties.share_consumer_config(SHARE_TOOL.name, io)?;
    properties.warn_about_unused(io);
    let mut job = ConsoleConsumer::open(args, config, None, io)?;
    job.acknowledgement = Some(acknowledgement);
    Ok(Box::new(job))
}

impl ConsoleConsumer {
    fn open(args: &Args, config: ConsumerConfig, partition: Option<TopicPartition>, io: &mut Io) -> Result<Self, Stop> {
        let mut properties = Properties::of_format(args, "formatter")?;
        Ok(Self {
            avro: AvroReader::of(args, &mut properties, io)?,
            formatter: Formatter::new(args, properties, io)?,
            unprinted: VecDeque::new(),
            limit: args.number::<i64>("max-messages")?.and_then(|count| count.try_into().ok()).unwrap_or(u64::MAX),
            timeout: args.number::<u32>("timeout-ms")?.map(|millis| Duration::from_millis(millis.into())),
            subscription: Subscription::open(args, config, partition.as_ref(), io)?,
            skips_errors: args.has("skip-message-on-error") || args.has("reject-message-on-error"),
            acknowledgement: None,
            pending_acknowledgements: Vec::new(),
            count: 0,
            last_record_at: io.now,
            unchecked_partition: partition,
        })
    }

    /// Prints the polled records. Fails after an error that ends the tool.
    fn print_polled(&mut self, io: &mut Io) -> Poll<Result<(), ()>> {
        while let Some(mut polled) = self.unprinted.pop_front() {
            let mut text = Vec::new();
            let mut printed = 0;
            for record in &polled.records {
                let Poll::Ready(result) = self.decode_and_process(io, &mut text, &polled.tp, record) else { break };
                printed += 1;
                self.count += 1;
                let Err(failure) = result else { continue };
                io.write(core::mem::take(&mut text));
                let position = format!("offset {} of {}", record.offset, polled.tp);
                io.log("ERROR", &format!("Error processing the record at {position}: {}", failure.exception()));
                if !self.skips_errors {
                    return Poll::Ready(Err(()));
                }
            }
            io.write(text);
            let rest = Records { tp: polled.tp.clone(), records: polled.records.split_off(printed) };
            if printed > 0 {
                io.clients.report_consumed(self.subscription.consumer, polled);
            }
            if !rest.records.is_empty() {
                self.unprinted.push_front(rest);
                return Poll::Pending;
            }
        }
        Poll::Ready(Ok(()))
    }

    fn decode_and_process(
        &mut self,
        io: &mut Io,
        text: &mut Vec<u8>,
        tp: &TopicPartition,
        record: &ConsumedRecord,
    ) -> Poll<Result<(), Failure>> {
        let Some(avro) = &self.avro else { return Poll::Ready(self.process(io, text, tp, record)) };
        let decoded = ready!(avro.decode(io, record))?;
        Poll::Ready(self.process(io, text, tp, &decoded))
    }

    /// Seeks back to the committed offsets, so that the unprinted records are not committed.
    fn rewind(&self, io: &mut Io) {
        let now = io.now;
        io.clients.consumer(self.subscription.consumer).rewind(now);
    }

    /// Formats a record, and chooses its acknowledgement in a share group.
    fn process(
        &mut self,
        io: &mut Io,
        text: &mut Vec<u8>,
        tp: &TopicPartition,
        record: &ConsumedRecord,
    ) -> Result<(), Failure> {
        let Some(acknowledgement) = self.acknowledgement else {
            return self.formatter.format(text, tp.partition, record, None);
        };
        let consumer = io.clients.consumer(self.subscription.consumer);
        let result = self.formatter.format(text, tp.partition, record, consumer.delivery_count(tp, record.offset));
        if result.is_ok() {
            self.pending_acknowledgements.push((tp.clone(), record.offset, acknowledgement));
        } else if self.skips_errors {
            self.pending_acknowledgements.push((tp.clone(), record.offset, Acknowledgement::Reject));
        }
        result
    }

    fn acknowledge_written(&mut self, io: &mut Io) {
        let now = io.now;
        for (tp, offset, acknowledgement) in self.pending_acknowledgements.drain(..) {
            io.clients.consumer(self.subscription.consumer).acknowledge(now, &tp, offset, acknowledgement);
        }
    }

    /// Prints a hint if the partition of `--partition` does not exist. Kafka's tool waits for it silently.
    fn hint_at_missing_partition(&mut self, io: &mut Io) {
        let Some(TopicPartition { topic, partition }) = &self.unchecked_partition else { return };
        let cluster = io.clients.consumer(self.subscription.consumer).cluster();
        let Some(count) = cluster.partition_count(topic) else { return };
        if !(0..count).contains(partition) {
            io.print_hint(&format!(
                "The topic {topic} has no partition {partition}, so this consumer waits. The last one is {}.",
                count - 1
            ));
        }
        self.unchecked_partition = None;
    }
}

impl Job for ConsoleConsumer {
    fn run(&mut self, io: &mut Io) -> Option<u8> {
        self.hint_at_missing_partition(io);
        // Polling again tells the consumer that the records are processed, so they must be written first.
        while !io.has_output() {
            if !self.unprinted.is_empty() {
                match self.print_polled(io) {
                    Poll::Pending => break,
                    Poll::Ready(Ok(())) => continue,
                    Poll::Ready(Err(())) => {
                        self.rewind(io);
                        self.interrupt(io);
                        return Some(1);
                    }
                }
            }
            self.acknowledge_written(io);
            let is_late = self.timeout.is_some_and(|timeout| self.last_record_at + timeout <= io.now);
            let failure = self.subscription.failure.take();
            if let Some(failure) = &failure {
                io.log(
                    "ERROR",
                    &format!("Error processing message, terminating consumer process: {}", failure.exception()),
                );
                if let Some(hint) = &failure.hint {
                    io.print_hint(hint);
                }
            }
            if self.count == self.limit || failure.is_some() {
                self.interrupt(io);
                return Some(0);
            }
            let polled = self.subscription.poll(io, self.limit - self.count);
            if polled.is_empty() {
                if !is_late {
                    break;
                }
                self.subscription.failure = Some(Failure::new(
                    "org.apache.kafka.common.errors.TimeoutException",
                    "no record within --timeout-ms",
                ));
            }
            self.last_record_at = io.now;
            self.unprinted = polled.into();
        }
        None
    }

    fn handle_event(&mut self, io: &mut Io, event: AnyEvent) {
        self.subscription.handle_event(io, event);
    }

    fn interrupt(&mut self, io: &mut Io) {
        if !self.unprinted.is_empty() {
            self.rewind(io);
        }
        io.print_error(&format!("Processed a total of {} messages", self.count));
    }

    fn next_wake(&self) -> Option<Instant> {
        if !self.unprinted.is_empty() {
            return None;
        }
        self.timeout.map(|timeout| self.last_record_at + timeout).into_iter().chain(self.subscription.next_wake()).min()
    }
}
