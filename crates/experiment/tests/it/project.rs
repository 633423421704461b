//! The file of a project, and the log of a run.

use bytes::Bytes;
use shore_base::{Duration, Uuid, WallTime};
use shore_experiment::project::{Journal, Obstacle, ProjectFile};
use shore_experiment::scenario::{RunLog, Scenario, SetUp};
use shore_history::recording::InitialState;
use shore_history::timeline::{Input, Timeline, Watcher};
use shore_view::capture::Observer;

fn start() -> (InitialState, Timeline<Observer>) {
    let script = "shore-script 1\ncreate-topic name=orders partitions=1\nadd-producer name=shop topic=orders rate=2\n";
    let initial_state =
        Scenario::parse(script).unwrap().set_up.to_start(Uuid([1; 16]), 1, WallTime::from_millis(1 << 40));
    let mut observer = Observer::default();
    let world = initial_state.start(|world, events| observer.observe(world, events)).unwrap();
    let mut timeline = Timeline::new(world, observer, u64::MAX, || 0);
    timeline.advance(timeline.world().now() + Duration::from_secs(3));
    (initial_state, timeline)
}

fn file() -> ProjectFile {
    ProjectFile {
        name: "Checkout".to_owned(),
        cluster_id: Some(Uuid([1; 16])),
        files: [("project/current".to_owned(), Bytes::from("1"))].into(),
        editor: vec![("programs".to_owned(), "{}".to_owned())],
    }
}

#[test]
fn a_file_has_the_whole_project() {
    let ProjectFile { name, cluster_id, files, editor } = ProjectFile::decode(&file().encode().into()).unwrap();
    assert_eq!((name, cluster_id, files, editor), (file().name, file().cluster_id, file().files, file().editor));
}

#[test]
fn a_file_that_is_changed_or_cut_anywhere_is_refused() {
    let bytes = file().encode();
    for index in 0..bytes.len() {
        let mut changed = bytes.clone();
        changed[index] ^= 0x10;
        assert!(ProjectFile::decode(&changed.into()).is_err(), "byte {index}");
        assert!(ProjectFile::decode(&bytes[..index].to_vec().into()).is_err(), "{index} bytes");
    }
}

#[test]
fn a_run_that_has_diverged_keeps_its_set_up_and_its_faults() {
    let (initial_state, mut timeline) = start();
    let mut log = RunLog::default();
    for action in ["restart-producer name=shop topic=orders rate=2 acks=1", "kill-node node=2"] {
        let action = action.parse().unwrap();
        log.prepare(timeline.world(), timeline.watcher(), &action);
        timeline.input(Input::Act(action)).unwrap();
        timeline.advance(timeline.world().now() + Duration::from_secs(1));
    }
    let mut journal = Journal::default();
    journal.follow_from_start(&initial_state);
    journal.update(&timeline, WallTime::from_millis(0));
    journal.describe(timeline.world(), log.to_text(SetUp::default));
    let mut journal = Journal::new(journal.files().clone());
    assert!(journal.recording(1).is_some());

    journal.mark_diverged(1);
    let [run] = &journal.summaries()[..] else { panic!() };
    assert_eq!(run.obstacle, Some(Obstacle::Diverged));
    assert!(journal.recording(1).is_none());
    assert!(run.changes.contains(&"acks=1".to_owned()), "{:?}", run.changes);
    assert_eq!(run.steps[0].1, "Kill broker 2");
    let Scenario { set_up, steps, .. } = Scenario::parse(&journal.log(1)).unwrap();
    assert_eq!((set_up.producers().next().unwrap().acks.to_string(), steps.len()), ("1".to_owned(), 1));
}
