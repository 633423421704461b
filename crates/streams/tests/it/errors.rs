//! Code that is outside of the subset, wrong, or too expensive gets an error that shows the way out.

use std::collections::BTreeMap;

use shore_client::Record;
use shore_streams::{Config, TestDriver};

#[test]
fn errors_name_the_place_and_the_way_out() {
    let cases = include_str!("errors.txt").split("\n\n").filter_map(|case| case.trim().split_once("\n⇒ "));
    let results: Vec<_> = cases.map(|(source, expected)| (source, expected, error_of(source))).collect();
    let wrong = results.iter().filter(|(_, expected, actual)| expected != actual);
    let report: String = wrong.map(|(source, _, actual)| format!("{source}\n⇒ {actual}\n\n")).collect();
    assert!(results.len() > 20 && report.is_empty(), "\n{report}");
}

#[test]
fn deep_nesting_does_not_overflow_the_stack() {
    for (open, close) in [("(", ")"), ("- ", ""), ("1 + ", ""), ("x -> ", ""), ("List.of(", ")"), ("", ".a()")] {
        let source = format!("var deep = {}1{};", open.repeat(3_000), close.repeat(3_000));
        assert!(error_of(&source).starts_with("line 1"), "{open}{close}: {}", error_of(&source));
    }
}

/// Compiles the source, and processes one record.
fn error_of(source: &str) -> String {
    let mut driver = match TestDriver::new(source, Config::new("app", &BTreeMap::new()).unwrap()) {
        Ok(driver) => driver,
        Err(exception) => return exception.to_string(),
    };
    let record = Record { key: Some("k".into()), value: Some("v".into()), ..Record::default() };
    driver.pipe(0, record).map_or_else(|failure| failure.to_string(), |()| "no error".to_owned())
}
