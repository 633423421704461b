//! `shore compare`

use std::fs;
use std::process::Command;

use crate::broker::TempDir;

const SCENARIO: &str = "# Runs: 1\n# Brokers: 1\n# End: 13s\nshore-script 1\ncreate-topic name=orders\n\
    add-producer topic=orders rate=10\nadd-consumer group=billing topics=orders\n";

/// Returns the exit code, and the output with the errors.
fn compare(comments: &str, options: &[&str]) -> (Option<i32>, String) {
    let directory = TempDir::new();
    fs::create_dir_all(directory.path()).unwrap();
    let file = directory.path().join("design.txt");
    fs::write(&file, format!("{comments}\n{SCENARIO}")).unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_shore")).arg("compare").arg(file).args(options).output().unwrap();
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn the_exit_code_says_whether_the_goals_are_met() {
    for (comments, code, expected) in [
        ("# Variant: linger.ms=5\n# Goal: latency.p99 <= 100 ms", 0, "| Goals | met in every run |"),
        ("# Variant: linger.ms=500\n# Goal: latency.p99 <= 100 ms", 1, "| Goals | missed in 1 of 1 run |"),
        ("# Search: time.per.record.ms from 500 to 501\n# Goal: lag.max <= 1", 1, "none meets the goals"),
        ("# Variant:\n# Goals: lost <= 0", 2, "\"# Goals: lost <= 0\" has no effect"),
        ("# Variant:\n# Goal: latency.p99 <= 2", 2, "needs a limit such as 2 s"),
        ("# Variant: records.per.second=4000000", 2, "shore compare can count 10,000,000"),
        ("", 2, "this is not a comparison"),
    ] {
        let (found, output) = compare(comments, &[]);
        assert!(found == Some(code) && output.contains(expected), "{comments}: {found:?}\n{output}");
    }
}

#[test]
fn the_number_of_threads_does_not_change_the_json() {
    let variants = "# Variant: acks=1\n# Variant: linger.ms=50 # Patient\n# Variant:";
    let [one, three] = ["1", "3"].map(|jobs| compare(variants, &["--json", "--jobs", jobs]));
    assert_eq!(one, three);
    let json: serde_json::Value = serde_json::from_str(&one.1).unwrap();
    assert_eq!(json["variants"][1]["name"], "Patient");
    assert_eq!(json["variants"][1]["figures"]["sent"]["median"], 31);
}
