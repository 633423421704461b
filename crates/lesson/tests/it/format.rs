//! The format of lesson files, and how tasks are checked.

use std::rc::Rc;

use shore_base::Duration;
use shore_history::timeline::Input;
use shore_lesson::{Lesson, ProgressReport};

use crate::player::{solve, start};

const LESSON: &str = "\
# Offsets
brokers: 1
controls: send-form

## Start
create-topic name=orders partitions=1

## Step
The topic has {records(orders)} records, and `{ json }` is text.

predict: What now?
- nothing
+ something

task: Send `tea`.
  until: records(orders, value=tea) >= 1
  fails: records(orders, value=coffee) >= 1
  because: You sent coffee.
  do: send topic=orders value=tea

## What happened
It has {records(orders)} records [1].
callout: {record(orders)}

## In production
config: producer acks=all
Advice.

## Program main.ts
```
## this: is code
```
";

#[test]
fn each_page_has_the_figures_of_its_own_moment() {
    let lesson = Rc::new(Lesson::parse(LESSON).expect("a valid lesson"));
    assert_eq!(lesson.text.programs, [("main.ts".to_owned(), "## this: is code\n".to_owned())]);
    let report = solve(start(&lesson, 1).expect("a valid start"), Duration::ZERO, drop).expect("a solution");
    let texts: Vec<&str> = report.pages.iter().map(|page| &*page.text).collect();
    assert_eq!(texts, ["The topic has no records, and `{ json }` is text.", "It has 1 record [1]."]);
    assert_eq!(report.pages[1].callouts, [Some("record:orders-0/0".to_owned())]);
}

#[test]
fn a_name_with_an_underscore_begins_a_figure_only_if_it_is_a_fact() {
    for (text, expected) in
        [("{my_func(x)}", "{my_func(x)}"), ("{my_func(", "{my_func("), ("{bytes_per_record(orders)}", "0")]
    {
        let lesson = Rc::new(Lesson::parse(&LESSON.replace("{ json }", text)).expect("a valid lesson"));
        let report = solve(start(&lesson, 1).expect("a valid start"), Duration::ZERO, drop).expect("a solution");
        assert_eq!(&*report.pages[0].text, format!("The topic has no records, and `{expected}` is text."));
    }
}

#[test]
fn a_task_that_has_failed_stays_failed_until_the_clock_is_rewound() {
    let mut timeline = start(&Rc::new(Lesson::parse(LESSON).expect("a valid lesson")), 1).expect("a valid start");
    for value in ["coffee", "tea"] {
        timeline.advance(timeline.world().now() + Duration::from_secs(1));
        timeline.input(Input::Act(format!("send topic=orders value={value}").parse().unwrap())).unwrap();
        timeline.advance(timeline.world().now() + Duration::from_secs(1));
        let report = timeline.watcher().report();
        assert_eq!((report.step, report.failure.as_deref()), (0, Some("You sent coffee.")));
    }
    timeline.go_to(timeline.watcher().step_started_at());
    assert_eq!(timeline.watcher().report().failure, None);
}

#[test]
fn a_mistake_has_a_line_and_a_column() {
    for (from, to, expected) in [
        ("# Offsets", "Offsets", "line 1, column 1: a lesson must begin with its title"),
        ("brokers: 1", "brokers: many", "line 2, column 10: brokers takes a number from 1 to 9"),
        ("brokers: 1", "color: red", "line 2, column 1: \"color:\" cannot be here; this section takes question"),
        ("send-form", "form", "line 3, column 11: there is no control \"form\"; use one of add-producer"),
        ("create-topic name=orders", "create-topic", "line 6, column 1: create-topic needs name="),
        ("create-topic", "@7200s create-topic", "line 5, column 1: the start may take one hour at most"),
        ("has {records(orders)} records,", "has {sales(orders)},", "line 9, column 16: \"sales\" cannot be measured"),
        ("+ something", "- something", "line 11, column 10: list two or more answers"),
        ("task: Send `tea`.", "", "line 16, column 1: \"until:\" must follow a \"task:\""),
        ("tea) >= 1", "tea) is 1", "line 16, column 37: a comparison must follow"),
        ("  because: You sent coffee.", "", "line 17, column 1: \"fails:\" needs a \"because:\""),
        ("do: send", "do: sell", "line 19, column 7: no action \"sell\""),
        ("## What happened", "## End", "line 21, column 1: \"## What happened\" must come here"),
        (" [1]", "", "line 23, column 10: the text must refer to this callout with [1]"),
        ("callout: {record(orders)}", "", "line 21, column 1: [1] needs a line"),
        ("{record(orders)}\n", "box:1\n", "line 23, column 10: there is no target \"box\""),
        ("producer acks=all", "acks", "line 26, column 9: write producer, consumer, topic or broker"),
        ("## Program main.ts", "## Notes", "line 29, column 1: \"Notes\" cannot be here"),
    ] {
        assert!(LESSON.contains(from), "{from}");
        let error = Lesson::parse(&LESSON.replace(from, to)).expect_err(to).to_string();
        assert!(error.starts_with(expected), "{to}: {error}");
    }
}

#[test]
fn no_truncated_or_shortened_file_panics() {
    let file = LESSON.replace("tea", "thé");
    for (index, ch) in file.char_indices() {
        let _ = Lesson::parse(&file[..index]);
        let _ = Lesson::parse(&[&file[..index], &file[index + ch.len_utf8()..]].concat());
    }
}

/// Takes an action, if there is one, and then waits.
fn report_after(file: &str, action: &str, seconds: u64) -> ProgressReport {
    let mut timeline = start(&Rc::new(Lesson::parse(file).unwrap()), 1).unwrap();
    if !action.is_empty() {
        timeline.input(Input::Act(action.parse().unwrap())).unwrap();
    }
    timeline.advance(timeline.world().now() + Duration::from_secs(seconds));
    timeline.watcher().report().clone()
}

#[test]
fn the_status_explains_why_a_task_stays_open() {
    for (action, seconds, status) in [
        (r#"send topic=orders value="Tea ""#, 2, r#"You typed `"Tea "`, but the task needs `"tea"`."#),
        ("send topic=orders value=tae", 2, r#"You typed `"tae"`, but the task needs `"tea"`."#),
        ("send topic=orders key=alice value=milk", 2, ""),
        ("kill-node node=1", 60, "If you have done this and nothing happens"),
        ("", 60, ""),
    ] {
        let actual = report_after(LESSON, action, seconds).status;
        assert!(actual.starts_with(status) && actual.is_empty() == status.is_empty(), "{action}: {actual}");
    }
}

#[test]
fn a_failure_in_the_header_comes_before_the_condition_of_a_task() {
    let file = LESSON.replace("brokers: 1", "fails: records(orders, keyed) >= 1\nbecause: It has a key.");
    let report = report_after(&file, "send topic=orders key=alice value=tea", 2);
    assert_eq!((report.step, report.failure.as_deref()), (0, Some("It has a key.")));
}

#[test]
fn a_step_that_would_begin_with_a_failure_fails_the_previous_one() {
    let step = "## Step\nText.\ntask: More.\nuntil: records(orders) == 9\nfails: keys(orders) == 1\nbecause: A key.\n";
    let file = LESSON.replace("## What happened", &format!("{step}## What happened"));
    let report = report_after(&file, "send topic=orders key=alice value=tea", 2);
    assert_eq!((report.step, report.failure.as_deref()), (0, Some("A key.")));
    assert_eq!(report_after(&file, "send topic=orders value=tea", 2).step, 1);
}
