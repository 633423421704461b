//! When questions and challenges come back.

use shore_lesson::practice::{Card, Schedule};

const QUESTION: &str = "Why?";
const CHALLENGE: &str = "";

#[test]
fn intervals_grow_with_each_success() {
    // The days of the attempts, with + for a success and - for a failure, and then the day on which the card is due.
    for (question, attempts, expected) in [
        (QUESTION, "-0", Some(1)),
        (QUESTION, "+0", Some(3)),
        (QUESTION, "-0 +0", Some(1)),
        (QUESTION, "-0 +1", Some(4)),
        (QUESTION, "+0 +2", Some(3)),
        (QUESTION, "+0 +50", Some(57)),
        (QUESTION, "+0 +3 +10", Some(31)),
        (QUESTION, "+0 +3 -10", Some(11)),
        (QUESTION, "+0 +3 +10 +31 +91", None),
        (CHALLENGE, "-0", Some(7)),
        (CHALLENGE, "-0 +7", Some(37)),
        (CHALLENGE, "-0 +7 +37", None),
    ] {
        let mut schedule = Schedule::default();
        for attempt in attempts.split(' ') {
            schedule.record(Card::new("acks", question, attempt[1..].parse().unwrap()), attempt.starts_with('+'));
        }
        assert_eq!((0..1_000).find(|day| !schedule.due(*day).is_empty()), expected, "{attempts}");
    }
}

#[test]
fn a_loaded_file_keeps_the_later_attempt_of_each_card() {
    let mut schedule = Schedule::parse("5\t1\tacks\tWhy?\n5\t1\tracks\tWhy?\n");
    schedule.merge(Schedule::parse("acks\n4\t0\tacks\tWhy?\r\n9\t2\tracks\tWhy?\tContext\n1\t0\tlose-a-rack\nx\ty\tz"));
    assert_eq!(schedule.to_string(), "5\t1\tacks\tWhy?\n9\t2\tracks\tWhy?\tContext\n1\t0\tlose-a-rack\t\n");
}
