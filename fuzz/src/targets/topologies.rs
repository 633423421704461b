//! The source of a topology, and records for it. Zero bytes separate the source and the values.

use bytes::Bytes;
use shore_client::Record;
use shore_streams::{Config, TestDriver, maven_project};

pub fn run(bytes: &[u8]) {
    let mut parts = bytes.split(|byte| *byte == 0);
    let source = String::from_utf8_lossy(parts.next().unwrap_or_default());
    let config = Config::new("app", &Default::default()).expect("the defaults are valid");
    let Ok(mut driver) = TestDriver::new(&source, config.clone()) else { return };
    driver.topology.describe();
    maven_project(&source, &config).expect("a valid source can be exported");
    // Repartition topics are among the inputs, because any client can write to them.
    let inputs: Vec<_> = driver.topology.task_inputs().collect();
    for (value, topic) in parts.take(12).zip(inputs.iter().cycle()) {
        let timestamp = value.last().map_or(0, |byte| i64::from(*byte));
        let key = (value.len() % 5 != 4).then(|| Bytes::from_static(b"k"));
        let value = (!value.is_empty()).then(|| Bytes::copy_from_slice(value));
        if driver.pipe(*topic, Record { timestamp, key, value, ..Record::default() }).is_err() {
            return;
        }
    }
}
