//! The tools as processes, where their pipes matter.

use std::process::Command;

use crate::broker::Broker;

#[test]
fn a_share_consumer_accepts_no_record_that_it_could_not_write() {
    let broker = Broker::start(&[
        "--config",
        "group.share.min.heartbeat.interval.ms=200",
        "--config",
        "group.share.heartbeat.interval.ms=200",
    ]);
    let tool = |line: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_shore"));
        command.args(line.split(' ')).args(["--bootstrap-server", &broker.address]);
        command
    };
    for line in [
        "configs --alter --group g --add-config share.auto.offset.reset=earliest",
        "producer-perf-test --topic t --num-records 1 --record-size 4 --throughput -1",
    ] {
        assert!(tool(line).output().unwrap().status.success(), "{line}");
    }
    let consume = "console-share-consumer --topic t --group g --max-messages 1 --timeout-ms 20000";
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    assert!(!tool(consume).stdout(writer).output().unwrap().status.success());
    assert_eq!(tool(consume).output().unwrap().stdout.trim_ascii().len(), 4);
}
