//! Plays all lessons, and checks their texts, the reviews and the glossary.

use std::ops::RangeInclusive;
use std::rc::Rc;

use shore_base::Duration;
use shore_lesson::challenge::Challenge;
use shore_lesson::{Entry, Kind, Lesson, Library, RENAMED_LESSONS, UnexplainedTerms, current_name, split_detail};

use crate::player::{course, solve, start};
use crate::practice::{practice_questions, question_text};

/// Each seed has a learner who needs this many seconds before each task.
const DELAYS: [(u64, u64); 5] = [(1, 0), (2, 1), (3, 3), (4, 11), (5, 29)];
/// A learner who is slower may be too late for a task, if the lesson then says so.
const MAX_SAFE_DELAY: u64 = 11;
const WORDS: RangeInclusive<usize> = 250..=450;

#[test]
fn the_solutions_of_the_first_half_finish_their_lessons() {
    check_all(|index, entry| if index % 2 == 0 { play(entry) } else { Ok(()) });
}

#[test]
fn the_solutions_of_the_second_half_finish_their_lessons() {
    check_all(|index, entry| if index % 2 == 1 { play(entry) } else { Ok(()) });
}

fn play(entry: &Entry) -> Result<(), String> {
    let lesson = Rc::new(Lesson::parse(&entry.file).map_err(|error| error.to_string())?);
    let mut idle = start(&lesson, 1)?;
    idle.advance(idle.world().now() + Duration::from_secs(60));
    if idle.watcher().report().step > 0 && lesson.text.steps[0].tasks.iter().any(|task| !task.solution.is_empty()) {
        return Err("the first step is done without the learner".into());
    }
    for (seed, delay) in DELAYS {
        let report = solve(start(&lesson, seed)?, Duration::from_secs(delay), drop)
            .map_err(|error| format!("seed {seed}: {error}"))?;
        if let Some(failure) = report.failure.filter(|_| delay <= MAX_SAFE_DELAY) {
            return Err(format!("seed {seed}: {failure}"));
        }
        if let Some(page) = report.pages.iter().find(|page| page.callouts.contains(&None)) {
            return Err(format!("seed {seed}: a callout has no target: {:?}", page.callouts));
        }
    }
    Ok(())
}

/// A dialog with an empty field cannot be accepted as it is.
#[test]
fn accepting_a_complete_dialog_leads_to_no_dead_end() {
    check_all(|_, entry| {
        let lines: Vec<&str> = entry.file.lines().collect();
        for pair in lines.windows(2) {
            let Some(preset) = pair[0].strip_prefix("  dialog: ") else { continue };
            if preset == "empty" || preset.contains("=\"\"") {
                continue;
            }
            let file = entry.file.replace(pair[1], &format!("  do: {preset}"));
            let lesson = Rc::new(Lesson::parse(&file).map_err(|error| error.to_string())?);
            let report = solve(start(&lesson, 1)?, Duration::ZERO, drop).map_err(|error| error.to_string())?;
            if let Some(failure) = report.failure {
                return Err(failure.to_string());
            }
        }
        Ok(())
    });
}

#[test]
fn code_that_only_fits_the_sent_records_does_not_finish_a_lesson() {
    let course = course();
    for (name, right, wrong) in [
        ("filter-and-transform", "amount >= 100", "amount == 100"),
        ("aggregation-and-state-stores", "old + price", "old + 20"),
        ("repartitioning", "-> item)", "-> \"tea\")"),
        ("windows-and-event-time", "ofMinutes(5)", "ofMinutes(4)"),
        ("late-records-and-grace", "ofMinutes(5)", "ofMinutes(4)"),
    ] {
        let file = course.lesson(name).unwrap().file.replace(right, wrong);
        let lesson = Rc::new(Lesson::parse(&file).unwrap());
        let result = solve(start(&lesson, 1).unwrap(), Duration::ZERO, drop);
        assert!(!result.is_ok_and(|report| report.step == lesson.text.steps.len()), "{name}");
    }
}

#[test]
fn the_readme_counts_the_lessons_and_challenges() {
    let readme = include_str!("../../../../README.md");
    let course = course();
    let lessons = format!(" {} interactive lessons", course.lessons().count());
    let challenges =
        format!(" {} challenges", course.challenges().filter(|entry| entry.kind == Kind::Challenge).count());
    for count in [lessons, challenges] {
        assert!(readme.contains(&count), "README.md must say{count}");
    }
}

#[test]
fn the_example_of_the_editor_can_be_finished() {
    let lesson = Rc::new(Lesson::parse(&course().example).expect("a valid lesson"));
    let report = solve(start(&lesson, 1).expect("a valid start"), Duration::ZERO, drop).expect("a solution");
    assert_eq!(report.step, lesson.text.steps.len());
}

#[test]
fn each_lesson_has_a_question_a_prediction_evidence_and_the_right_length() {
    check_all(|_, entry| {
        let text = Lesson::parse(&entry.file).map_err(|error| error.to_string())?.text;
        let words = prose(entry).split_whitespace().filter(|word| !matches!(*word, "-" | "---")).count();
        let outcome = entry.file.split("## What happened").nth(1).unwrap_or_default();
        let problems = [
            (!text.header.question.ends_with('?'), "it needs a question".to_owned()),
            (text.header.minutes == 0, "it needs minutes".to_owned()),
            (text.steps.iter().all(|step| step.prediction.is_none()), "it needs a prediction".to_owned()),
            (text.steps.iter().any(|step| step.hints.is_empty()), "each step needs a hint".to_owned()),
            (!outcome.contains("callout: "), "its end needs a callout".to_owned()),
            (text.configs.is_empty(), "it needs a config".to_owned()),
            (!WORDS.contains(&words), format!("it has {words} words instead of {WORDS:?}")),
        ];
        problems.into_iter().find(|(is_present, _)| *is_present).map_or(Ok(()), |(_, problem)| Err(problem))
    });
}

#[test]
fn each_ending_can_be_scanned() {
    check_all(|_, entry| {
        let text = Lesson::parse(&entry.file).map_err(|error| error.to_string())?.text;
        let outcome =
            entry.file.split("\n## ").find_map(|section| section.strip_prefix("What happened")).unwrap_or_default();
        let (shown, _) = split_detail(outcome);
        let (advice, _) = split_detail(&text.advice);
        let is_directive = |line: &str| ["callout:", "tab:", "figure:"].iter().any(|name| line.starts_with(name));
        let findings: Vec<&str> = shown.lines().filter(|line| !line.is_empty() && !is_directive(line)).collect();
        let mut callouts = 1..=outcome.matches("\ncallout:").count();
        let problems = [
            (
                findings.len() > 3 || findings.iter().any(|line| !line.starts_with("- ")),
                "a list of up to three findings",
            ),
            (findings.iter().any(|finding| count_words(finding) > 20), "findings of at most 20 words"),
            (callouts.any(|number| !shown.contains(&format!("[{number}]"))), "each callout in a finding"),
            (count_words(advice) > 35, "advice of at most 35 words"),
            (text.configs.len() > 4, "at most four configs"),
        ];
        let problem = problems.into_iter().find(|(is_present, _)| *is_present);
        problem.map_or(Ok(()), |(_, need)| Err(format!("before the detail, its ending needs {need}")))
    });
}

/// A figure is one word. Callouts and the marks of a list are none.
fn count_words(text: &str) -> usize {
    let outside_of_figures: Vec<&str> = text.split(['{', '}']).step_by(2).collect();
    outside_of_figures.join("0").split_whitespace().filter(|word| *word != "-" && !word.starts_with('[')).count()
}

#[test]
fn after_the_first_chapter_the_last_action_has_no_highlight_and_no_filled_in_dialog() {
    const VERBS_WITH_DIALOGS: [&str; 5] = ["add-", "send ", "create-", "alter-", "reset-"];
    let guided_lessons = course().chapters[0].lessons.len();
    check_all(|index, entry| {
        let task = entry.file.rsplit("\ntask: ").find(|task| task.contains("  do: ")).unwrap_or_default();
        let uses_dialog = !entry.file.contains("tab: code")
            && VERBS_WITH_DIALOGS.iter().any(|verb| task.contains(&format!("do: {verb}")));
        let is_guided = task.contains("highlight: ") || (uses_dialog && !task.contains("dialog: "));
        if is_guided && index >= guided_lessons { Err("its last action is guided".to_owned()) } else { Ok(()) }
    });
}

#[test]
fn the_search_finds_titles_symptoms_and_texts() {
    let course = course();
    for (search, expected) in [
        ("compaction", "log-compaction"),
        ("duplicate", "idempotent-producers"),
        ("Data loss", "acks"),
        ("headers", "poison-records"),
        ("disk full", "addresses-within-a-budget"),
        ("SIGTERM", "session-timeouts"),
        ("confluent-kafka", "at-most-once"),
        ("enable.auto.offset.store", "at-most-once"),
        ("Spring dead letter", "poison-records"),
        ("spring.kafka.consumer.auto-offset-reset", "consumers"),
        ("ack-mode", "committed-offsets"),
        ("@RetryableTopic", "poison-records"),
        ("franz-go", "at-most-once"),
        ("JavaScript challenge", "charge-exactly-once"),
    ] {
        let found: Vec<&str> = course.search(search).iter().map(|entry| &*entry.name).take(8).collect();
        assert!(found.contains(&expected), "{search}: {found:?}");
    }
    assert!(course.search("callout").is_empty() && course.search(" ").is_empty());
}

#[test]
fn each_bold_term_is_in_the_glossary() {
    let course = course();
    check_all(|_, entry| {
        let unknown: Vec<&str> = entry.bold_words().filter(|words| course.term(words).is_none()).collect();
        if unknown.is_empty() { Ok(()) } else { Err(format!("the glossary lacks {unknown:?}")) }
    });
}

#[test]
fn configs_exist_and_have_the_stated_defaults() {
    check_all(|_, entry| {
        for note in &entry.configs {
            let actual = default_of(&note.owner, &note.name);
            if actual != Some(&note.default) {
                return Err(format!("the default of {} is {actual:?}", note.name));
            }
            if !prose(entry).contains(&note.name) {
                return Err(format!("the text does not explain {}", note.name));
            }
        }
        check_config_names(&prose(entry))
    });
    for term in course().terms {
        check_config_names(&term.definition).unwrap_or_else(|error| panic!("{}: {error}", term.name));
    }
}

#[test]
fn each_client_config_has_its_spellings() {
    let table = course().client_settings;
    check_all(|_, entry| {
        let mut configs = entry.configs.iter().filter(|config| config.is_client_config());
        let missing = configs.find(|config| table.spelling(&config.name, Library::KafkaJs).is_none());
        missing.map_or(Ok(()), |config| Err(format!("course/client-settings.md lacks {}", config.name)))
    });
}

#[test]
fn each_term_has_a_short_definition_and_a_lesson() {
    let course = course();
    assert!(course.terms.len() >= 60);
    for term in &course.terms {
        let sentences = term.definition.matches(". ").count() + 1;
        assert!((2..=3).contains(&sentences), "{} has {sentences} sentences", term.name);
        assert!(course.lesson(&term.lesson).is_some(), "{}: there is no lesson {}", term.name, term.lesson);
        assert_eq!(course.term(&term.name), Some(term), "an earlier term has the same name");
    }
}

#[test]
fn each_chapter_has_lessons_and_a_review() {
    for chapter in course().chapters {
        assert!(!chapter.lessons.is_empty() && (3..=5).contains(&chapter.review.len()), "{}", chapter.title);
        for question in &chapter.review {
            assert!((3..=4).contains(&question.choice.answers.len()), "{}", question.choice.question);
        }
    }
}

#[test]
fn each_chapter_has_its_own_id() {
    let chapters = course().chapters;
    for (index, chapter) in chapters.iter().enumerate() {
        assert!(chapters[..index].iter().all(|earlier| earlier.id != chapter.id), "{}", chapter.title);
    }
}

#[test]
fn a_term_is_unexplained_until_its_lesson_on_the_path() {
    let course = course();
    for (lesson, text, expected) in [
        ("records-and-offsets", "1 partition, 2 records", Some("Partition")),
        ("records-and-offsets", "lag 0", Some("Consumer lag")),
        ("partitions", "3 partitions", None),
        ("in-sync-replicas", "acks=all", Some("acks")),
        ("acks", "acks=all, high watermark 3", None),
        ("consumers", "each poll", None),
        ("asynchronous-services", "high watermark", None),
    ] {
        let terms = UnexplainedTerms::of(&course, lesson);
        assert_eq!(terms.find_in(text).map(|term| &*term.name), expected, "{lesson}: {text}");
    }
}

/// `tests/web/lessons.spec.mjs` checks the stage in the same way.
#[test]
fn the_path_takes_an_hour_and_uses_only_terms_that_it_has_introduced() {
    let course = course();
    let mut problems = Vec::new();
    for entry in course.path() {
        // The advice may use the terms of later lessons.
        let advice = Lesson::parse(&entry.file).map(|lesson| lesson.text.advice).unwrap_or_default();
        let text = match Challenge::parse(&entry.file) {
            Ok(Challenge { text, .. }) => {
                format!("{} {} {} {}", text.situation, text.test, text.hints.join(" "), text.explanation)
            }
            Err(_) => prose(entry).replace(&advice, ""),
        };
        let questions = practice_questions(&course).into_iter().filter(|question| question.lesson == entry.name);
        let text = questions.fold(text, |text, question| text + " " + &question_text(&question));
        let unexplained = UnexplainedTerms::of(&course, &entry.name);
        problems.extend(unexplained.find_in(&text).map(|term| format!("{} uses {}", entry.name, term.name)));
    }
    assert!(problems.is_empty(), "{problems:#?}");
    assert!((55..=65).contains(&course.path().map(|entry| entry.header.minutes).sum::<u32>()));
}

#[test]
fn each_lesson_has_a_unique_name_and_is_in_the_folder_of_its_chapter() {
    let course = course();
    for entry in course.lessons() {
        let folder = entry.header.chapter.to_lowercase().replace(' ', "-");
        assert_eq!(entry.path, format!("{folder}/{}.md", entry.name));
        assert!(course.lesson(&entry.name) == Some(entry), "two lessons have the name {}", entry.name);
    }
}

#[test]
fn former_names_lead_to_lessons_and_are_not_used_again() {
    let course = course();
    for (former, _) in RENAMED_LESSONS {
        assert!(course.lesson(current_name(former)).is_some(), "{former} leads to no lesson");
    }
    for entry in course.lessons() {
        assert_eq!(current_name(&entry.name), entry.name);
    }
}

/// `SHORE_LESSONS` selects lessons by their names.
#[expect(clippy::disallowed_methods, reason = "reads that variable")]
pub fn check_all(check: impl Fn(usize, &Entry) -> Result<(), String>) {
    let course = course();
    let selection = std::env::var("SHORE_LESSONS").ok();
    let is_selected = |(_, entry): &(usize, &Entry)| {
        selection.as_ref().is_none_or(|names| names.split(' ').any(|name| name == entry.name))
    };
    let check = |(index, entry): (usize, &Entry)| {
        check(index, entry).err().map(|error| format!("lessons/{}: {error}", entry.path))
    };
    let errors: Vec<String> = course.lessons().enumerate().filter(is_selected).filter_map(check).collect();
    assert!(errors.is_empty(), "\n{}", errors.join("\n"));
}

/// The lines that every learner reads.
fn prose(entry: &Entry) -> String {
    const UNREAD: [&str; 16] = [
        "practice:",
        "library:",
        "until:",
        "do:",
        "status:",
        "fails:",
        "because:",
        "speed:",
        "highlight:",
        "dialog:",
        "hint:",
        "callout:",
        "tab:",
        "figure:",
        "config:",
        "## ",
    ];
    let lines = entry.file.lines().skip_while(|line| *line != "## Step");
    let lines = lines.take_while(|line| !line.starts_with("## Program ") && !line.starts_with("## Topology "));
    lines.filter(|line| !UNREAD.iter().any(|start| line.trim_start().starts_with(start))).collect::<Vec<_>>().join("\n")
}

/// Checks the code spans that look like configs, such as `linger.ms=5`.
fn check_config_names(text: &str) -> Result<(), String> {
    let names = text.split('`').skip(1).step_by(2).filter_map(|code| code.split('=').next());
    // MirrorMaker puts the name of a cluster in front of topics and of the configs of its clients.
    let names = names.map(|name| name.trim_start_matches("east.").trim_start_matches("consumer."));
    let is_config = |name: &&str| {
        name.contains('.')
            && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'.')
            && !name.ends_with(".ts")
            && !name.starts_with('.')
    };
    let is_known = |name: &str| {
        ["producer", "consumer", "topic", "group", "broker", "streams", "connect"]
            .iter()
            .any(|owner| default_of(owner, name).is_some())
    };
    names
        .filter(is_config)
        .find(|name| !is_known(name))
        .map_or(Ok(()), |name| Err(format!("there is no config {name}")))
}

fn default_of(owner: &str, name: &str) -> Option<&'static str> {
    match owner {
        "streams" => shore_streams::CONFIGS.iter().find(|(key, ..)| *key == name).map(|(_, default, _)| *default),
        "topic" => shore_broker::topic_config_default(name),
        "group" => shore_broker::group_config_default(name),
        "broker" => shore_broker::broker_config_default(name),
        _ => include_str!("java-configs.txt").lines().find_map(|line| line.strip_prefix(&format!("{owner} {name}="))),
    }
}
