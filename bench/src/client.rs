//! The clients: librdkafka through its C API, without copying payloads and with many messages per call; and kafkajs in
//! a separate process.

use std::ffi::{CStr, CString, c_char, c_void};
use std::io::Write;
use std::process::Command;
use std::ptr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use rdkafka_sys as rd;
use rdkafka_sys::bindings as raw;

use crate::brokers::PARTITIONS;
use crate::security::{PASSWORD, USER};

/// Messages per call.
const BULK: usize = 1_000;
pub const TIMEOUT: Duration = Duration::from_secs(120);

static FAILED: AtomicU64 = AtomicU64::new(0);

struct Client(*mut raw::rd_kafka_t);

impl Client {
    fn new(kind: rd::RDKafkaType, settings: &[(&str, &str)]) -> Self {
        let mut error_text = [0 as c_char; 512];
        // SAFETY: the configuration is handed over to the client.
        unsafe {
            let conf = configuration(settings);
            if kind == rd::RDKafkaType::RD_KAFKA_PRODUCER {
                raw::rd_kafka_conf_set_dr_msg_cb(conf, Some(delivered));
            }
            let client = raw::rd_kafka_new(kind, conf, error_text.as_mut_ptr(), error_text.len());
            assert!(!client.is_null(), "{:?}", CStr::from_ptr(error_text.as_ptr()));
            Self(client)
        }
    }

    fn poll(&self) {
        // SAFETY: the handle is valid until `drop`.
        unsafe { raw::rd_kafka_poll(self.0, 0) };
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        // SAFETY: nobody else has the handle.
        unsafe { raw::rd_kafka_destroy(self.0) };
    }
}

/// The caller must hand the result over to a client.
pub fn configuration(settings: &[(&str, &str)]) -> *mut raw::rd_kafka_conf_t {
    let mut error_text = [0 as c_char; 512];
    let security = settings.iter().flat_map(|(_, value)| security_settings(value));
    // SAFETY: the strings live through the calls.
    unsafe {
        let conf = raw::rd_kafka_conf_new();
        for (key, value) in settings.iter().chain(security) {
            let name = c_string(key);
            let text = c_string(value);
            let set =
                raw::rd_kafka_conf_set(conf, name.as_ptr(), text.as_ptr(), error_text.as_mut_ptr(), error_text.len());
            assert!(set == rd::RDKafkaConfRes::RD_KAFKA_CONF_OK, "{key}: {:?}", CStr::from_ptr(error_text.as_ptr()));
        }
        conf
    }
}

/// The settings for an address that begins with a protocol.
fn security_settings(address: &str) -> &'static [(&'static str, &'static str)] {
    match address.split_once("://") {
        Some(("ssl", _)) => &[("security.protocol", "ssl"), ("enable.ssl.certificate.verification", "false")],
        Some(("sasl_plaintext", _)) => &[
            ("security.protocol", "sasl_plaintext"),
            ("sasl.mechanism", "PLAIN"),
            ("sasl.username", USER),
            ("sasl.password", PASSWORD),
        ],
        _ => &[],
    }
}

/// Only failures are reported (`delivery.report.only.error`).
unsafe extern "C" fn delivered(_: *mut raw::rd_kafka_t, _: *const raw::rd_kafka_message_t, _: *mut c_void) {
    FAILED.fetch_add(1, Ordering::Relaxed);
}

/// Produces `count` records and waits until every one is acknowledged.
pub fn produce(bootstrap: &str, topic: &str, record: usize, batch: usize, count: usize) -> Duration {
    let settings = [
        ("bootstrap.servers", bootstrap),
        ("acks", "all"),
        ("linger.ms", "5"),
        ("batch.size", &batch.to_string()),
        ("batch.num.messages", "100000"),
        ("message.max.bytes", "1200000"),
        ("queue.buffering.max.messages", "500000"),
        ("queue.buffering.max.kbytes", "262144"),
        ("delivery.report.only.error", "true"),
        ("topic.metadata.refresh.sparse", "true"),
    ];
    let client = Client::new(rd::RDKafkaType::RD_KAFKA_PRODUCER, &settings);
    let name = c_string(topic);
    let payload = payload(record);
    FAILED.store(0, Ordering::Relaxed);
    // SAFETY: payload and messages outlive every delivery, because the flush below waits for all of them.
    unsafe {
        let topic = raw::rd_kafka_topic_new(client.0, name.as_ptr(), ptr::null_mut());
        wait_for_metadata(&client, topic);
        let mut message: raw::rd_kafka_message_t = std::mem::zeroed();
        message.payload = payload.as_ptr() as *mut c_void;
        message.len = payload.len();
        let mut messages = vec![message; BULK];
        let begin = Instant::now();
        let mut sent = 0;
        let mut partition = 0;
        while sent < count {
            let wanted = BULK.min(count - sent);
            let taken = raw::rd_kafka_produce_batch(topic, partition, 0, messages.as_mut_ptr(), wanted as i32) as usize;
            sent += taken;
            partition = (partition + 1) % PARTITIONS;
            if taken < wanted {
                raw::rd_kafka_poll(client.0, 1);
                assert!(begin.elapsed() < TIMEOUT, "{bootstrap}: {sent} of {count} after {TIMEOUT:?}");
            }
        }
        let flushed = raw::rd_kafka_flush(client.0, TIMEOUT.as_millis() as i32);
        let time = begin.elapsed();
        assert!(flushed == rd::RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR, "{bootstrap}: unacknowledged records");
        assert_eq!(FAILED.load(Ordering::Relaxed), 0, "{bootstrap}: records failed");
        raw::rd_kafka_topic_destroy(topic);
        time
    }
}

/// Reads `count` records from the beginning of all partitions. Returns the time since the first ones arrived, which
/// excludes the metadata and offset lookups, and the number of records in that time.
pub fn consume(bootstrap: &str, topic: &str, count: usize) -> (Duration, usize) {
    let settings = [
        ("bootstrap.servers", bootstrap),
        ("group.id", "bench"),
        ("enable.auto.commit", "false"),
        ("auto.offset.reset", "earliest"),
        ("queued.max.messages.kbytes", "262144"),
        ("fetch.wait.max.ms", "100"),
        ("check.crcs", "true"),
    ];
    let client = Client::new(rd::RDKafkaType::RD_KAFKA_CONSUMER, &settings);
    let name = c_string(topic);
    // SAFETY: handles are destroyed in the order that librdkafka requires, and messages after they are read.
    unsafe {
        raw::rd_kafka_poll_set_consumer(client.0);
        let queue = raw::rd_kafka_queue_get_consumer(client.0);
        let list = raw::rd_kafka_topic_partition_list_new(PARTITIONS);
        for partition in 0..PARTITIONS {
            (*raw::rd_kafka_topic_partition_list_add(list, name.as_ptr(), partition)).offset =
                raw::RD_KAFKA_OFFSET_BEGINNING.into();
        }
        let mut begin = Instant::now();
        let mut before = 0;
        raw::rd_kafka_assign(client.0, list);
        let mut messages: Vec<*mut raw::rd_kafka_message_t> = vec![ptr::null_mut(); BULK];
        let mut read = 0;
        while read < count {
            let got = raw::rd_kafka_consume_batch_queue(queue, 100, messages.as_mut_ptr(), messages.len());
            for &message in &messages[..got.max(0) as usize] {
                read += usize::from((*message).err == rd::RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR);
                raw::rd_kafka_message_destroy(message);
            }
            assert!(begin.elapsed() < TIMEOUT, "{bootstrap}: read {read} of {count} after {TIMEOUT:?}");
            if before == 0 && read > 0 {
                begin = Instant::now();
                before = read;
            }
        }
        let time = begin.elapsed();
        raw::rd_kafka_topic_partition_list_destroy(list);
        raw::rd_kafka_queue_destroy(queue);
        raw::rd_kafka_consumer_close(client.0);
        (time, read - before)
    }
}

/// Returns the median time that kafkajs waits for a send, in microseconds.
pub fn kafkajs_send(bootstrap: &str, topic: &str) -> Result<f64, String> {
    const WARMUP: &str = "500";
    const COUNT: &str = "2000";
    node("send.mjs", &[bootstrap, topic, WARMUP, COUNT])
}

/// Runs a script of this directory, and returns the number that it prints.
pub fn node(script: &str, arguments: &[&str]) -> Result<f64, String> {
    let path = format!("{}/{script}", env!("CARGO_MANIFEST_DIR"));
    let ended = Command::new("node").arg(path).args(arguments).output().map_err(|error| format!("node: {error}"))?;
    let text = String::from_utf8_lossy(&ended.stdout);
    text.trim().parse().map_err(|_| format!("{script} {arguments:?}: {}", String::from_utf8_lossy(&ended.stderr)))
}

pub fn create_topic(bootstrap: &str, topic: &str, (partitions, replicas): (i32, i32), configs: &[(&str, &str)]) {
    let client = Client::new(rd::RDKafkaType::RD_KAFKA_PRODUCER, &[("bootstrap.servers", bootstrap)]);
    let name = c_string(topic);
    let mut error_text = [0 as c_char; 512];
    // SAFETY: every object that this block creates is destroyed once, after its last use.
    unsafe {
        let wanted =
            raw::rd_kafka_NewTopic_new(name.as_ptr(), partitions, replicas, error_text.as_mut_ptr(), error_text.len());
        for (key, value) in configs {
            let key = c_string(key);
            let value = c_string(value);
            raw::rd_kafka_NewTopic_set_config(wanted, key.as_ptr(), value.as_ptr());
        }
        let queue = raw::rd_kafka_queue_new(client.0);
        raw::rd_kafka_CreateTopics(client.0, &mut wanted.clone(), 1, ptr::null(), queue);
        expect_success(queue, topic);
        raw::rd_kafka_NewTopic_destroy(wanted);
        raw::rd_kafka_queue_destroy(queue);
    }
}

pub fn delete_topic(bootstrap: &str, topic: &str) {
    let client = Client::new(rd::RDKafkaType::RD_KAFKA_PRODUCER, &[("bootstrap.servers", bootstrap)]);
    let name = c_string(topic);
    // SAFETY: as above.
    unsafe {
        let unwanted = raw::rd_kafka_DeleteTopic_new(name.as_ptr());
        let queue = raw::rd_kafka_queue_new(client.0);
        raw::rd_kafka_DeleteTopics(client.0, &mut unwanted.clone(), 1, ptr::null(), queue);
        expect_success(queue, topic);
        raw::rd_kafka_DeleteTopic_destroy(unwanted);
        raw::rd_kafka_queue_destroy(queue);
    }
}

/// Runs librdkafka's mock broker until this process is killed.
pub fn serve_mock() {
    let client = Client::new(rd::RDKafkaType::RD_KAFKA_PRODUCER, &[("log_level", "3")]);
    // SAFETY: the cluster lives as long as the process.
    unsafe {
        let cluster = raw::rd_kafka_mock_cluster_new(client.0, 1);
        let bootstrap = CStr::from_ptr(raw::rd_kafka_mock_cluster_bootstraps(cluster));
        println!("{}", bootstrap.to_str().expect("an address is ASCII"));
    }
    std::io::stdout().flush().expect("the parent process reads this");
    loop {
        std::thread::sleep(TIMEOUT);
        client.poll();
    }
}

/// Waits until the client knows the leaders of the topic and is connected to them.
unsafe fn wait_for_metadata(client: &Client, topic: *mut raw::rd_kafka_topic_t) {
    let begin = Instant::now();
    loop {
        let mut metadata: *const raw::rd_kafka_metadata = ptr::null();
        // SAFETY: the metadata is only read after a successful call, and is then destroyed.
        unsafe {
            let error = raw::rd_kafka_metadata(client.0, 0, topic, &mut metadata, 5_000);
            if error == rd::RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR {
                let known = &*(*metadata).topics;
                let good = (*metadata).topic_cnt == 1 && known.partition_cnt == PARTITIONS && known.err == error;
                raw::rd_kafka_metadata_destroy(metadata);
                if good {
                    return;
                }
            }
        }
        assert!(begin.elapsed() < TIMEOUT, "the topic does not appear");
        std::thread::sleep(Duration::from_millis(20));
    }
}

unsafe fn expect_success(queue: *mut raw::rd_kafka_queue_t, topic: &str) {
    // SAFETY: the event is ours.
    unsafe {
        let event = raw::rd_kafka_queue_poll(queue, TIMEOUT.as_millis() as i32);
        assert!(!event.is_null(), "{topic}: no response");
        let error = raw::rd_kafka_event_error(event);
        assert!(error == rd::RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR, "{topic}: {error:?}");
        raw::rd_kafka_event_destroy(event);
    }
}

/// Random bytes, which cannot be compressed.
fn payload(len: usize) -> Vec<u8> {
    let mut state = 0x9e37_79b9_7f4a_7c15_u64;
    let mut next = || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state as u8
    };
    (0..len).map(|_| next()).collect()
}

pub fn c_string(text: &str) -> CString {
    CString::new(text).expect("the text has no zero byte")
}
