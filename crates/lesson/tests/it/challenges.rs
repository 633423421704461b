//! The challenges of the course, their file format, and how a set-up is captured and tested.

use std::collections::BTreeSet;

use shore_base::Duration;
use shore_history::recording::Recording;
use shore_history::timeline::Timeline;
use shore_ledger::WithLedger;
use shore_lesson::Kind;
use shore_lesson::challenge::{Challenge, Change, RUNS, Test};
use shore_sim::{ScriptLine, parse_script};

use crate::player::course;

#[test]
#[allow(clippy::disallowed_methods)] // The long run sets the number of seeds.
fn each_reference_passes() {
    let seeds = std::env::var("SHORE_CHALLENGE_SEEDS").map_or(3, |seeds| seeds.parse().expect("a number"));
    for challenge in all_challenges() {
        let test = test_of(&challenge, &challenge.reference);
        for number in 1..=seeds {
            let run = test.run(number).unwrap();
            assert_eq!(run.broken_count(), 0, "{}, run {number}: {:#?}", challenge.text.header.title, run.steps);
        }
    }
}

#[test]
fn each_start_state_fails_and_each_wrong_solution_breaks_its_guarantee_twice() {
    for challenge in all_challenges() {
        let title = &challenge.text.header.title;
        let unchanged = test_of(&challenge, &[]);
        assert!((1..=RUNS).any(|number| unchanged.run(number).unwrap().broken_count() > 0), "{title}");
        for wrong in &challenge.wrong_solutions {
            let test = test_of(&challenge, &wrong.actions);
            let guarantee = &challenge.text.guarantees[wrong.guarantee];
            let breaks = |number: &u32| guarantee.is_broken_by(test.run(*number).unwrap().values[wrong.guarantee]);
            assert!((1..=RUNS).filter(breaks).nth(1).is_some(), "{title}: {}", wrong.description);
        }
    }
}

#[test]
fn each_challenge_has_wrong_solutions_and_hints_that_name_lessons() {
    let course = course();
    for entry in course.challenges().filter(|entry| entry.kind == Kind::Challenge) {
        let challenge = Challenge::parse(&entry.file).unwrap();
        let wrong_solutions = entry.file.matches("## Wrong solution").count();
        assert!(wrong_solutions >= 3 && challenge.text.hints.len() >= 2, "{}", entry.name);
        for title in challenge.text.hints.iter().flat_map(|hint| hint.split('*').skip(1).step_by(2)) {
            assert!(course.lessons().any(|lesson| lesson.header.title == title), "there is no lesson {title}");
        }
    }
}

#[test]
fn a_reference_lists_its_code_and_its_connectors() {
    let challenge = challenge_named("build-a-data-pipeline");
    let listings: String =
        challenge.changes_of(&challenge.reference).unwrap().iter().filter_map(Change::listing).collect();
    for expected in ["\ntopic.prefix=db\n", "\ns3.bucket.name=lake\n", ".groupBy("] {
        assert!(listings.contains(expected), "{listings}");
    }
}

#[test]
fn dialogs_and_tools_make_changes_and_faults_do_not() {
    let challenge = challenge_named("read-old-orders");
    let tool = |command: &str| format!("type line=\"{command} --bootstrap-server localhost:9092\"");
    let without_search = |command: &str| format!("stop actor=search-1\n{}", tool(command));
    for (actions, expected) in [
        ("create-partitions topic=orders total=3".to_owned(), "Partitions of `orders` from 1 to 3"),
        (tool("kafka-topics --alter --topic orders --partitions 3"), "Partitions of `orders` from 1 to 3"),
        (
            "create-topic name=new partitions=2 config.retention.ms=5".to_owned(),
            "Partitions of `new` set to 2; `retention.ms` of `new` set to 5",
        ),
        (
            tool("kafka-configs --alter --entity-type brokers --entity-default --add-config log.retention.ms=5"),
            "`log.retention.ms` of all brokers set to 5",
        ),
        (
            without_search(
                "kafka-consumer-groups --group search --topic orders --reset-offsets --to-offset 7 --execute",
            ),
            "Offset of `search` in `orders-0` set to 7; Client `search-1` removed",
        ),
        (
            without_search("kafka-consumer-groups --delete --group search"),
            "Offsets of `search` deleted; Client `search-1` removed",
        ),
        (
            "restart-producer name=shop topic=orders rate=1 generator=goods keys=6 acks=1".to_owned(),
            "Client `shop` acks from all to 1",
        ),
        (
            "alter-configs topic=orders config.retention.ms=5\nalter-configs topic=orders reset=retention.ms"
                .to_owned(),
            "",
        ),
        ("vanish actor=search-1\npause-consumer actor=billing-1\nkill-node node=1".to_owned(), ""),
        ("kill-node node=1\nstart-node node=1\n@20s send topic=orders value=tea".to_owned(), ""),
    ] {
        let changes = challenge.changes_of(&script(&actions)).unwrap();
        assert_eq!(describe(&changes), expected, "{actions}");
        let restored = challenge.prepare(&changes, |_, _| {}).unwrap();
        assert_eq!(restored.workbench.changes(&restored.world), changes, "{actions}");
    }
}

#[test]
fn other_solutions_than_the_reference_pass() {
    let static_members = ["1", "2", "3"].map(|number| {
        format!(
            "restart-consumer name=billing-{number} group=billing topics=orders session-timeout=10s instance={number}"
        )
    });
    for (name, actions) in [
        ("read-old-orders", "seek actor=search-1 topic=orders partition=0 offset=0"),
        (
            "read-old-orders",
            "stop actor=search-1
             type line=\"kafka-consumer-groups --bootstrap-server localhost:9092 --delete --group search\"
             add-consumer group=search topics=orders
             @20s kill-node node=1
             start-node node=1
             @40s resume",
        ),
        ("deploy-without-a-pause", &static_members.join("\n")),
        (
            "addresses-within-a-budget",
            "type line=\"kafka-configs --bootstrap-server localhost:9092 --alter --entity-type brokers --entity-name 1 \
             --add-config log.cleanup.policy=compact,log.roll.ms=10000\"",
        ),
        (
            "lose-a-rack",
            "reassign topic=orders partition=0 replicas=1,3
             alter-configs topic=orders config.min.insync.replicas=1
             restart-producer name=shop topic=orders rate=4 generator=goods keys=12 size=5000",
        ),
        (
            "lose-a-rack",
            "reassign topic=orders partition=0 replicas=1,3,5
             reassign topic=orders partition=1 replicas=4,6,2
             restart-producer name=shop topic=orders rate=4 generator=goods keys=12 size=5000 compression=gzip",
        ),
    ] {
        let challenge = challenge_named(name);
        let run = test_of(&challenge, &script(actions)).run(1).unwrap();
        assert_eq!(run.broken_count(), 0, "{actions}: {:#?}", run.steps);
    }
}

#[test]
fn the_problem_cannot_be_changed() {
    let challenge = challenge_named("four-times-the-load");
    for (action, expected) in [
        ("stop actor=shop", "shop cannot be removed"),
        ("set-rate actor=shop rate=0", "the records per second cannot be changed"),
        ("restart-producer name=shop topic=orders rate=6 generator=goods keys=0", "shop must keep"),
        ("restart-producer name=shop topic=orders rate=6 generator=goods acks=1", "idempotence needs acks=all"),
        ("add-producer topic=orders", "only consumers can be added"),
        ("add-consumer group=packing topics=orders", "each consumer of packing needs 142.86 ms for each record"),
        ("set-rack node=1 rack=a", "stay in their racks"),
    ] {
        let error = challenge.changes_of(&script(action)).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn the_recording_of_a_run_replays_that_run() {
    let challenge = challenge_named("restart-under-load");
    let test = test_of(&challenge, &challenge.wrong_solutions[1].actions);
    let run = test.run(1).unwrap();
    assert_eq!(test.run(1).as_ref(), Ok(&run));
    let mut recording = Recording::decode(&run.recording).unwrap();
    let mut timeline = Timeline::new(recording.initial_state.start(|_, _| {}).unwrap(), (), u64::MAX, || 0);
    while recording.replay(&mut timeline, Duration::from_millis(100)) {}
    assert!(!timeline.is_at_end(), "it opens at the first broken guarantee");
    let retried = timeline.last_world().ledger().unwrap().records().counts(|_| true).retried;
    assert!(retried > 0 && run.costs.last() == Some(&retried), "{retried} and {:?}", run.costs);
}

#[test]
fn a_mistake_in_a_challenge_is_explained() {
    let file = course().example_challenge;
    for (from, to, expected) in [
        ("## Test", "## Exam", "line 1, column 1: a challenge needs exactly one section \"## Test\""),
        ("## Fault", "## Faults", "\"Faults\" cannot be here"),
        ("@2s resume", "pause", "line 5, column 1: only a lesson can pause the clock"),
        ("  limit: 0\n", "", "line 13, column 1: a guarantee needs a \"limit:\""),
        ("highest: lost(orders)", "highest: lost(order)", "there is no topic \"order\""),
        ("highest: lost(orders)", "highest: value(orders)", "which is not a number"),
        ("highest: lost(orders)", "highest: reordered(orders, group=x)", "there is no group \"x\""),
        ("1s to 8s", "800s", "continues after its end"),
        ("1s to 8s", "8s to 1s", "write \"5s\" or \"5s to 20s\""),
        ("=$applied", "=$other", "applied=$other"),
        ("close-connection applied=$applied api=Produce", "kill-node node=7", "is not possible: there is no node 7"),
        ("breaks: `shop`", "breaks: It", "no guarantee above has this text"),
    ] {
        assert!(file.contains(from), "{from}");
        let run_all = |challenge: Challenge| {
            let test = Test::new(&challenge, &[])?;
            (1..=RUNS).map(|number| test.run(number).map(drop)).collect::<Result<Vec<_>, _>>()
        };
        let error = match Challenge::parse(&file.replace(from, to)) {
            Ok(challenge) => run_all(challenge).unwrap_err().to_string(),
            Err(error) => error.to_string(),
        };
        assert!(error.contains(expected), "{to}: {error}");
    }
}

#[test]
fn no_shortened_challenge_panics() {
    let file = course().example_challenge.replace("part", "pièce");
    for (index, ch) in file.char_indices() {
        let _ = Challenge::parse(&file[..index]);
        let _ = Challenge::parse(&[&file[..index], &file[index + ch.len_utf8()..]].concat());
    }
}

/// `editor/test/challenges.mjs` tests those whose solution is a program.
fn all_challenges() -> Vec<Challenge> {
    let course = course();
    let entries = course.challenges().filter(|entry| entry.kind == Kind::Challenge);
    let files = entries.map(|entry| &entry.file).chain([&course.example_challenge]);
    files.map(|file| Challenge::parse(file).unwrap()).filter(|challenge| challenge.text.program.is_none()).collect()
}

fn challenge_named(name: &str) -> Challenge {
    Challenge::parse(&course().lesson(name).unwrap().file).unwrap()
}

fn test_of<'a>(challenge: &'a Challenge, actions: &[ScriptLine]) -> Test<'a> {
    Test::new(challenge, &challenge.changes_of(actions).unwrap()).unwrap()
}

fn script(actions: &str) -> Vec<ScriptLine> {
    parse_script(&format!("shore-script 1\n{actions}")).unwrap()
}

fn describe(changes: &[Change]) -> String {
    let lines = changes.iter().flat_map(|change| {
        change.differences().into_iter().map(|line| format!("{} {}{}", change.title(), line.lead, line.value))
    });
    lines.collect::<Vec<_>>().join("; ")
}

#[test]
fn earlier_lessons_mention_the_methods_and_configs_of_each_reference() {
    let course = course();
    // The first lessons already show their clients as programs.
    let mut taught = include_str!("../../../../lessons/course/library-confluent-kafka.md").to_owned();
    let mut problems = BTreeSet::new();
    for chapter in &course.chapters {
        taught.extend(chapter.lessons.iter().map(|entry| entry.file.as_str()));
        for entry in chapter.challenges.iter().filter(|entry| entry.kind == Kind::Challenge) {
            let challenge = Challenge::parse(&entry.file).unwrap();
            let mut reference = shore_sim::format_script(&challenge.reference);
            let files = challenge.text.program.into_iter().flat_map(|program| program.references);
            reference.extend(files.map(|(_, source)| source));
            let is_given = |section: &&str| GIVEN_SECTIONS.iter().any(|name| section.starts_with(name));
            let given = entry.file.split("\n## ").filter(is_given).flat_map(str::lines);
            let given: Vec<&str> = given.filter(|line| !line.starts_with("hint: ")).collect();
            let known = format!("{taught} {} {STANDARD_METHODS}", given.join(" "));
            let unknown = methods_and_configs(&reference).filter(|name| !mentions_as_code(&known, name));
            problems.extend(unknown.map(|name| format!("{}: {name}", entry.name)));
            // The formatted script also lists the defaults.
            let solution = entry.file.split("\n## ").find(|section| section.starts_with("Solution")).unwrap();
            let unseen = client_settings(solution).filter(|setting| !known.contains(setting));
            problems.extend(unseen.map(|setting| format!("{}: {setting}", entry.name)));
        }
    }
    assert!(problems.is_empty(), "no earlier lesson mentions {problems:#?}");
}

/// The sections that the learner can see before solving the challenge.
const GIVEN_SECTIONS: [&str; 5] = ["Start", "Guarantees", "Program", "System", "Topology start"];
/// These belong to the programming language, and not to Kafka.
const STANDARD_METHODS: &str = "Duration.ofSeconds Array.unshift list.append list.insert time.sleep";

fn methods_and_configs(code: &str) -> impl Iterator<Item = &str> {
    let calls = code.split('.').filter_map(|rest| Some(rest.split_once('(')?.0));
    let configs = code.split(" config.").skip(1).filter_map(|rest| rest.split('=').next());
    calls.filter(|name| name.chars().all(char::is_alphanumeric)).chain(configs)
}

/// The settings of simulated clients: a choice with its value, as in `commit=after`, and a number without it.
fn client_settings(script: &str) -> impl Iterator<Item = &str> {
    let clients = script.lines().filter(|line| line.contains("-producer ") || line.contains("-consumer "));
    let settings = clients.flat_map(str::split_whitespace).filter(|word| word.contains('='));
    settings.filter_map(|setting| setting.split(char::is_numeric).next())
}

/// An ordinary word in a sentence, such as "pair", does not count.
fn mentions_as_code(text: &str, word: &str) -> bool {
    text.match_indices(word).any(|(start, _)| {
        text[..start].ends_with(['.', '`']) && !text[start + word.len()..].starts_with(char::is_alphanumeric)
    })
}
