//! Four share consumers of librdkafka work off a backlog in four partitions, and accept each record.

use std::ffi::{CStr, c_char};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use std::{ptr, thread};

use rdkafka_sys::bindings as raw;

use crate::brokers::{self, Broker, Kind};
use crate::client::{self, TIMEOUT, c_string};
use crate::report::Case;
use crate::{BATCHES, Options, RECORDS, rotated};

const TOPIC: &str = "jobs";
const CONSUMERS: usize = 4;
/// Three heartbeat intervals, after which the assignment is stable and each partition has a start offset.
const JOIN_TIME: Duration = Duration::from_secs(15);
/// A round has few requests, so the JVM needs several to compile its code.
const WARMUP_ROUNDS: usize = 8;

pub fn bench(options: &Options) -> Result<(), String> {
    let brokers = brokers::with_files()?;
    let mut groups: Vec<_> = brokers.iter().map(join).collect();
    let record = RECORDS[0];
    let count = options.megabytes * 1_000_000 / record;
    let name = format!("a share group of {CONSUMERS} consumers, {record} B records");
    let mut rates = Case::new(name.clone(), "records/s", &brokers);
    let mut cpu_times = Case::new(format!("{name}, CPU time of the broker"), "ms", &brokers);
    for round in 0..WARMUP_ROUNDS + options.rounds {
        for (index, broker) in rotated(&brokers, round) {
            client::produce(&broker.bootstrap, TOPIC, record, BATCHES[0], count);
            let cpu_before = broker.cpu_time()?;
            let begin = Instant::now();
            let read = consume(&mut groups[index], count, TIMEOUT);
            let rate = count as f64 / begin.elapsed().as_secs_f64();
            if read != count {
                return Err(format!("{} has delivered {read} records instead of {count}", broker.kind.name()));
            }
            eprintln!("share: round {round}: {} {rate:.0} records/s", broker.kind.name());
            if round >= WARMUP_ROUNDS {
                rates.add(index, rate);
                cpu_times.add(index, (broker.cpu_time()? - cpu_before).as_secs_f64() * 1e3);
            }
        }
    }
    rates.print(&[(Kind::Files, Kind::Kafka, ">= 2x")]);
    cpu_times.print(&[(Kind::Files, Kind::Kafka, "")]);
    Ok(())
}

fn join(broker: &Broker) -> Vec<ShareConsumer> {
    broker.create_topic(TOPIC);
    let mut group: Vec<_> = (0..CONSUMERS).map(|_| ShareConsumer::subscribe(&broker.bootstrap)).collect();
    consume(&mut group, usize::MAX, JOIN_TIME);
    group
}

/// Polls until the group has read `count` records, or until the timeout. Returns how many it has read.
fn consume(group: &mut [ShareConsumer], count: usize, timeout: Duration) -> usize {
    let begin = Instant::now();
    let read = AtomicUsize::new(0);
    thread::scope(|scope| {
        for consumer in group {
            scope.spawn(|| {
                while read.load(Ordering::Relaxed) < count && begin.elapsed() < timeout {
                    read.fetch_add(consumer.poll(), Ordering::Relaxed);
                }
                // Accepts the last records.
                read.fetch_add(consumer.poll(), Ordering::Relaxed);
            });
        }
    });
    read.into_inner()
}

struct ShareConsumer(*mut raw::rd_kafka_share_t);

// SAFETY: any thread may use a share consumer, as long as only one does at a time.
unsafe impl Send for ShareConsumer {}

impl ShareConsumer {
    fn subscribe(bootstrap: &str) -> Self {
        let configuration = client::configuration(&[("bootstrap.servers", bootstrap), ("group.id", "workers")]);
        let topic = c_string(TOPIC);
        let mut error_text = [0 as c_char; 512];
        // SAFETY: the configuration is handed over to the consumer, which copies the list.
        unsafe {
            let consumer = raw::rd_kafka_share_consumer_new(configuration, error_text.as_mut_ptr(), error_text.len());
            assert!(!consumer.is_null(), "{:?}", CStr::from_ptr(error_text.as_ptr()));
            let topics = raw::rd_kafka_topic_partition_list_new(1);
            raw::rd_kafka_topic_partition_list_add(topics, topic.as_ptr(), -1);
            raw::rd_kafka_share_subscribe(consumer, topics);
            raw::rd_kafka_topic_partition_list_destroy(topics);
            Self(consumer)
        }
    }

    /// Accepts the records of the previous call, and returns the number of new ones.
    fn poll(&mut self) -> usize {
        const WAIT_MS: i32 = 5;
        let mut messages = ptr::null_mut();
        // SAFETY: the handle is valid until `drop`, and the messages are destroyed after their last use.
        unsafe {
            let error = raw::rd_kafka_share_poll(self.0, WAIT_MS, &mut messages);
            assert!(error.is_null(), "{:?}", CStr::from_ptr(raw::rd_kafka_error_string(error)));
            if messages.is_null() {
                return 0;
            }
            let count = raw::rd_kafka_messages_count(messages);
            raw::rd_kafka_messages_destroy(messages);
            count
        }
    }
}

impl Drop for ShareConsumer {
    fn drop(&mut self) {
        // SAFETY: nobody else has the handle.
        unsafe { raw::rd_kafka_share_destroy(self.0) };
    }
}
