//! The incidents of the course, and their file format.

use std::collections::BTreeSet;
use std::rc::Rc;

use shore_base::{Duration, Instant};
use shore_history::timeline::{Input, Timeline};
use shore_lesson::incident::{Incident, IncidentStart, Monitor};
use shore_sim::ScriptLine;

use crate::player::course;

/// Each right repair resolves its incident within this time.
const REPAIR_TIME: Duration = Duration::from_secs(150);

#[test]
#[allow(clippy::disallowed_methods)] // The long run sets the number of seeds.
fn alerts_fire_and_only_the_right_repair_clears_them() {
    let seeds = std::env::var("SHORE_INCIDENT_SEEDS").map_or(4, |seeds| seeds.parse().expect("a number"));
    let check = |seed| {
        let incident = incident(seed);
        check_incident(&incident).err().map(|error| format!("seed {seed}, {}: {error}", incident.cause().name))
    };
    let errors: Vec<String> = (0..seeds).filter_map(check).collect();
    assert!(errors.is_empty(), "\n{}", errors.join("\n"));
}

fn check_incident(incident: &Rc<Incident>) -> Result<(), String> {
    let arrived = arrive(incident);
    let report = arrived.watcher().report();
    if report.steps[0].text != incident.text.diagnosis {
        return Err(format!("an alert fires before the fault: {:?}", report.steps));
    }
    if firing(&arrived).is_empty() {
        return Err(format!("no alert fires: {:?}", report.alerts));
    }
    let causes = incident.text.causes.iter().zip(&report.refutations);
    let evident: Vec<&String> = causes.filter(|(_, refutation)| refutation.is_none()).map(|(name, _)| name).collect();
    if evident != [&incident.cause().name] {
        return Err(format!("the evidence points at {evident:?}"));
    }
    let attempts = [
        ("the repair", &incident.cause().repair[..], true),
        ("the wrong repair", &incident.cause().wrong_repair[..], false),
        ("doing nothing", &[], false),
    ];
    for (name, actions, should_resolve) in attempts {
        let timeline = attempt(&arrived, actions)?;
        let report = timeline.watcher().report();
        if report.is_resolved != should_resolve {
            return Err(format!("after {name}, {:?} fire, with {:?}", firing(&timeline), report.requirements));
        }
    }
    Ok(())
}

#[test]
fn a_forbidden_change_cannot_be_undone_once_the_alerts_are_quiet() {
    let incident = (0..).map(incident).find(|it| it.cause().name == "A broker has a slow network").unwrap();
    let lower_acks = incident.cause().wrong_repair[0].clone();
    let addressed = lower_acks.addressed.to_string().replace("acks=1", "acks=all").parse().unwrap();
    let restore_acks = ScriptLine { at: Duration::from_secs(60), addressed };
    let timeline = attempt(&arrive(&incident), &[lower_acks, restore_acks]).unwrap();
    assert!(!timeline.watcher().report().is_resolved);
}

#[test]
fn a_console_consumer_does_not_do_the_work_of_its_group() {
    let incident = (0..).map(incident).find(|it| it.cause().name == "The group has too few consumers").unwrap();
    let actions = [
        "stop actor=billing-1",
        r#"type line="kafka-console-consumer --bootstrap-server localhost:9092 --topic orders --group billing""#,
    ];
    let script = actions.map(|action| ScriptLine { at: Duration::ZERO, addressed: action.parse().unwrap() });
    let timeline = attempt(&arrive(&incident), &script).unwrap();
    assert!(timeline.world().shell().lines().count() > 100);
    assert!(!timeline.watcher().report().is_resolved);
}

#[test]
fn consecutive_seeds_draw_all_causes_and_each_names_a_lesson() {
    let course = course();
    let count = incident(0).text.causes.len();
    let incidents: Vec<_> = (0..count as u32).map(incident).collect();
    assert!(count >= 10);
    assert_eq!(incidents.iter().map(|incident| incident.text.actual_cause).collect::<BTreeSet<_>>().len(), count);
    for incident in incidents {
        assert!(course.lesson(&incident.text.lesson).is_some(), "{}", incident.text.lesson);
        assert!(!incident.cause().wrong_repair.is_empty() && !incident.text.repair_hints.is_empty());
    }
}

#[test]
fn neither_the_past_nor_the_applications_can_be_changed() {
    let IncidentStart { monitor, recording, .. } = incident(0).begin(|_, _| {}).unwrap();
    assert!(monitor.permit_change_at(Instant::from_micros(recording.end().as_micros() - 1)).is_err());
    assert!(monitor.permit_change_at(recording.end()).is_ok());
    for (action, expected) in [
        ("set-pace actor=billing-1 pace=0", "an operator cannot change"),
        ("restart-producer name=shop topic=orders rate=1", "must keep its records per second"),
        ("add-consumer group=billing topics=orders", "relies on its isolation level"),
        ("add-consumer group=billing topics=orders isolation=read_committed", "250 ms for each record; keep"),
        ("add-consumer group=billing topics=orders isolation=read_committed auto-commit=off", "must commit"),
        ("add-processor group=billing from=orders to=copy", "use another group"),
    ] {
        let error = monitor.permit(&action.parse().unwrap()).unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
    }
}

#[test]
fn a_mistake_in_an_incident_is_explained() {
    for (from, to, expected) in [
        ("## Repair", "## Fix", "an incident needs exactly one section \"## Repair\""),
        ("## Cause", "## Reason", "\"Reason\" cannot be here"),
        ("  status:", "  when:", "needs a \"when:\" and then a \"status:\""),
        ("evidence:", "hint:", "a cause needs exactly one \"evidence:\""),
        ("| node=3", "| broker=3", "node=$node"),
    ] {
        let error = Incident::parse(&file().replace(from, to), 0).unwrap_err().to_string();
        assert!(error.contains(expected), "{to}: {error}");
    }
}

fn file() -> String {
    course().lesson("troubleshooting").unwrap().file.clone()
}

fn incident(seed: u32) -> Rc<Incident> {
    Rc::new(Incident::parse(&file(), seed).unwrap())
}

fn arrive(incident: &Rc<Incident>) -> Timeline<Monitor> {
    let IncidentStart { world, monitor, mut recording } = incident.begin(|_, _| {}).unwrap();
    let mut timeline = Timeline::new(world, monitor, u64::MAX, || 0);
    while recording.replay(&mut timeline, Duration::from_secs(1)) {}
    timeline
}

fn attempt(arrived: &Timeline<Monitor>, actions: &[ScriptLine]) -> Result<Timeline<Monitor>, String> {
    let mut timeline = Timeline::new(arrived.world().clone(), arrived.watcher().clone(), u64::MAX, || 0);
    let begin = timeline.world().now();
    for ScriptLine { at, addressed: action } in actions {
        timeline.advance(begin + *at);
        timeline.watcher().permit(&action.action)?;
        timeline.input(Input::Act(action.clone()))?;
    }
    while timeline.world().now() < begin + REPAIR_TIME && !timeline.watcher().report().is_resolved {
        timeline.advance(timeline.world().now() + Duration::from_secs(1));
    }
    Ok(timeline)
}

fn firing(timeline: &Timeline<Monitor>) -> Vec<&str> {
    let alerts = timeline.watcher().report().alerts.iter();
    alerts.filter(|alert| alert.firing_since_micros.is_some()).map(|alert| &*alert.status).collect()
}
