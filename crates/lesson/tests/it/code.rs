//! Checks the programs that show simulated clients. `tests/clients/templates` runs them with the real libraries.

use std::collections::BTreeSet;

use shore_lesson::code::{Endpoint, MARKS, Token, Values, highlight};
use shore_lesson::{Lesson, Library};
use shore_sim::{Action, AdminAction, ClientSpec, ProducerSpec};

use crate::course::check_all;
use crate::player::course;

const CASES: &str = include_str!("../../../../tests/clients/templates/cases.txt");

#[test]
fn the_cases_of_the_long_run_reach_every_line_of_every_template() {
    let course = course();
    for library in Library::ALL {
        let lines = cases().flat_map(|values| course.program(library, &values).lines);
        let reached: BTreeSet<usize> = lines.map(|line| line.template_line).collect();
        let mut missed = course.template_lines(library);
        missed.retain(|line| !reached.contains(line));
        assert!(missed.is_empty(), "no case reaches the lines {missed:?} of library-{}.md", library.id());
    }
}

#[test]
fn a_program_sets_each_config_of_its_client_or_says_that_it_cannot() {
    // A share group has its own config for the first offset.
    let is_checked = |values: &Values, config: &str| {
        let is_unused = values.is_true("share") && config == "auto.offset.reset";
        config != "client.id" && !is_unused
    };
    let course = course();
    for library in Library::ALL {
        for values in cases() {
            let program = course.program(library, &values);
            let source = program.source();
            assert!(!source.contains("{{") && !program.install.is_empty(), "{source}");
            for config in values.stated_configs().filter(|config| is_checked(&values, config)) {
                let is_set = program.lines.iter().any(|line| line.has_mark(config));
                // Without TLS, these libraries infer the protocol from the login.
                let is_implied = config == "security.protocol" && values.is_true("sasl.mechanism");
                assert!(is_set || is_implied, "{} lacks {config}:\n{source}", library.id());
            }
        }
    }
}

#[test]
fn a_missing_config_is_one_comment_and_a_default_is_left_out() {
    let course = course();
    let source = |action: &str| course.program(Library::KafkaJs, &values_of(action)).source();
    let comment = "  // kafkajs has no linger.ms: send() does not wait for more records.\n";
    assert!(source("add-producer name=a topic=x linger=50ms").contains(comment));
    assert!(!source("add-producer name=a topic=x").contains("linger"));
}

#[test]
fn names_are_escaped_and_a_password_is_never_in_a_program() {
    let course = course();
    let action = r#"add-consumer name=a group="a\"b\\{{user}}" topics=x security=SASL_SSL password=tea-time"#;
    for library in Library::ALL {
        let source = course.program(library, &values_of(action)).source();
        assert!(source.contains(r#"a\"b\\{{user}}"#) && !source.contains("tea-time"), "{source}");
    }
}

#[test]
fn each_mark_of_a_lesson_has_a_line_and_a_note_in_each_library() {
    let course = course();
    check_all(|_, entry| {
        let Some(focus) = &entry.header.code else { return Ok(()) };
        let lesson = Lesson::parse(&entry.file).map_err(|error| error.to_string())?;
        let solutions = lesson.text.steps.iter().flat_map(|step| &step.tasks).flat_map(|task| &task.solution);
        let solutions = solutions.filter_map(|action| action.parse().ok());
        let actions: Vec<Action> =
            lesson.start.iter().map(|line| line.addressed.action.clone()).chain(solutions).collect();
        for name in &focus.clients {
            let mut values = newest_client(&actions, name).ok_or(format!("it has no client or group {name}"))?;
            for mark in &focus.marks {
                values.state(mark);
            }
            for library in Library::ALL {
                let program = course.program(library, &values);
                let has_line = |mark: &&String| program.lines.iter().any(|line| line.has_mark(mark));
                let mut shown = focus.marks.iter().filter(has_line).peekable();
                if shown.peek().is_none() {
                    return Err(format!("{} has no marked line for {name}", library.id()));
                }
                if let Some(mark) = shown.find(|mark| course.code_note(library, &values, mark).is_none()) {
                    return Err(format!("course/code-notes.md has no note for {mark}"));
                }
            }
        }
        Ok(())
    });
}

#[test]
fn each_mark_is_in_a_template() {
    let course = course();
    let lines: Vec<_> = cases().flat_map(|values| course.program(Library::Java, &values).lines).collect();
    for mark in MARKS {
        assert!(lines.iter().any(|line| line.has_mark(mark)), "{mark}");
    }
}

#[test]
fn the_recap_refers_to_lessons_of_the_path() {
    let course = course();
    for check in &course.recap.checklist {
        assert!(course.path().any(|entry| entry.name == check.lesson), "{}", check.title);
    }
    for (name, _) in &course.recap.next {
        assert!(course.lessons().chain(course.challenges()).any(|entry| entry.name == *name), "{name}");
    }
}

#[test]
fn a_comment_sign_in_a_string_begins_no_comment() {
    let tokens = highlight(r##"if X("é\"#"): # end"##, Library::KafkaPython);
    let expected = [
        (Token::Keyword, "if"),
        (Token::Plain, " "),
        (Token::Type, "X"),
        (Token::Plain, "("),
        (Token::String, r##""é\"#""##),
        (Token::Plain, "): "),
        (Token::Comment, "# end"),
    ];
    assert_eq!(tokens, expected);
}

fn cases() -> impl Iterator<Item = Values> {
    CASES.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(|line| {
        let (_, case) = line.split_once(' ').unwrap();
        let (action, stated) = case.split_once(" | ").unwrap_or((case, ""));
        let mut values = values_of(&action.replace('$', "case"));
        for config in stated.split_whitespace() {
            values.state(config);
        }
        values
    })
}

fn values_of(action: &str) -> Values {
    let Ok(Action::Add(client)) = action.parse() else { panic!("{action} adds no client") };
    Values::of(&client, |_| Endpoint::default()).unwrap()
}

/// The listener of a client with a password has SASL.
fn newest_client(actions: &[Action], name: &str) -> Option<Values> {
    actions.iter().rev().find_map(|action| {
        let mut client = match action {
            Action::Add(client) => client.clone(),
            Action::Admin(AdminAction::CreateTopic { name, .. }) => ProducerSpec::new(name, name).into(),
            _ => return None,
        };
        let group = match &mut client {
            ClientSpec::Consumer(spec) => spec.group.clone(),
            ClientSpec::Processor(spec) => spec.group.clone(),
            ClientSpec::Producer(spec) if spec.login.password.is_some() => {
                spec.login.protocol = Some(shore_wire::security::SecurityProtocol::new(false, true));
                String::new()
            }
            _ => String::new(),
        };
        Values::of(&client, |_| Endpoint::default()).filter(|_| client.name() == name || group == name)
    })
}
