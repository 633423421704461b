//! Plays `registry.txt` against the schema registry. `UPDATE=1` rewrites its responses.

use shore_app::{HttpRequest, HttpResponse};
use shore_base::{Duration, NodeId};
use shore_broker::Durability;
use shore_ledger::WithLedger;
use shore_sim::testing::{cluster_config, node_config};
use shore_sim::{Disk, DiskModel, World, WorldOutput};

#[test]
fn the_registry_responds_as_in_the_transcript() {
    check_transcript(start_cluster);
}

#[test]
fn an_observer_changes_no_response() {
    check_transcript(|| {
        let mut world = start_cluster();
        world.keep_ledger();
        world
    });
}

#[test]
fn one_request_cannot_read_all_large_schemas() {
    let mut world = start_cluster();
    let mut status = |method, rest: &str| send(&mut world, method, rest).status;
    let title = "x".repeat(390_000);
    status("POST", &format!(r#"/subjects/large/versions {{"schemaType":"JSON","schema":"{{'title':'{title}'}}"}}"#));
    let references = r#"[{"name":"large","subject":"large","version":1}]"#;
    let version = |number| {
        format!(
            r#"/subjects/a/versions {{"schemaType":"JSON","schema":"{{'maximum':{number}}}","references":{references}}}"#
        )
    };
    for number in 0..11 {
        assert_eq!(status("POST", &version(number)), 200);
    }
    assert_eq!([status("GET", "/schemas"), status("GET", "/schemas?limit=5")], [422, 200]);
    status("PUT", r#"/config {"compatibility":"BACKWARD_TRANSITIVE"}"#);
    assert_eq!(status("POST", &version(11)), 422);
}

#[test]
fn references_count_towards_the_size_of_a_list() {
    let mut world = start_cluster();
    let mut status = |method, rest: &str| send(&mut world, method, rest).status;
    let long = "x".repeat(1_000);
    status("POST", &format!(r#"/subjects/{long}/versions {{"schema":"'int'"}}"#));
    let references = vec![format!(r#"{{"name":"a","subject":"{long}","version":1}}"#); 100].join(",");
    for subject in 0..45 {
        let request = format!(r#"/subjects/{subject}/versions {{"schema":"'int'","references":[{references}]}}"#);
        assert_eq!(status("POST", &request), 200);
    }
    assert_eq!(status("GET", "/schemas"), 422);
}

/// An isolated broker keeps naming itself as the leader or the coordinator. The seeds vary its roles.
#[test]
fn writes_continue_while_the_first_bootstrap_server_is_isolated() {
    for seed in 0..6 {
        let mut world = World::new(seed);
        for config in cluster_config(seed, Durability::Written, 3, &[1, 2, 3].map(NodeId)) {
            world.boot(config, Disk::Model(DiskModel::default()));
        }
        let can_register = |world: &mut World, subject: &str| {
            let request = format!(r#"/subjects/{subject}/versions {{"schema":"'int'"}}"#);
            (0..20).any(|_| send(world, "POST", &request).status == 200)
        };
        assert!(can_register(&mut world, "before"), "seed {seed}");
        world.act("isolate of=1".parse().unwrap()).unwrap();
        assert!(can_register(&mut world, "after"), "seed {seed}");
    }
}

#[expect(clippy::disallowed_methods, reason = "the transcript is a file")]
fn check_transcript(start_cluster: fn() -> World) {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/registry.txt");
    let expected = std::fs::read_to_string(path).unwrap();
    let mut world = start_cluster();
    let mut actual = String::new();
    for line in expected.lines().filter(|line| !line.starts_with(' ')) {
        actual += &format!("{line}\n");
        match line.split_once(' ') {
            None | Some(("#", _)) => {}
            Some(("==", _)) => world = start_cluster(),
            Some(("!", action)) => {
                if let Err(error) = world.act(action.parse().unwrap()) {
                    actual += &format!("  {error}\n");
                }
            }
            Some(("wait", seconds)) => world.advance(world.now() + Duration::from_secs(seconds.parse().unwrap())),
            Some((method, rest)) => {
                let HttpResponse { status, body } = send(&mut world, method, rest);
                actual += &format!("  {status} {}\n", shorten(&body));
            }
        }
    }
    if std::env::var_os("UPDATE").is_some() {
        return std::fs::write(path, actual).unwrap();
    }
    for (number, (actual, expected)) in (1..).zip(actual.split('\n').zip(expected.split('\n'))) {
        assert_eq!(actual, expected, "line {number}");
    }
}

fn start_cluster() -> World {
    let mut world = World::new(1);
    world.boot(node_config(1, Durability::Written), Disk::Model(DiskModel::default()));
    world
}

fn send(world: &mut World, method: &str, path_and_body: &str) -> HttpResponse {
    let (path, body) = path_and_body.split_once(' ').unwrap_or((path_and_body, ""));
    let headers = vec![("Host".to_owned(), "localhost:8081".to_owned())];
    let body = body.replace('\'', "\\\"").into();
    world.request_http(1, HttpRequest { method: method.to_owned(), path: path.to_owned(), headers, body });
    for _ in 0..600 {
        world.advance(world.now() + Duration::from_millis(10));
        while let Some(output) = world.poll() {
            if let WorldOutput::Http { response, .. } = output {
                return response;
            }
        }
    }
    panic!("{method} {path} has no response");
}

fn shorten(body: &str) -> String {
    let mut text = body.trim_end().replace("\\\"", "'").replace("\n\n", "\n").replace('\n', "\n      ");
    while let Some(start) = text.find(r#""guid":"#) {
        let end = start + text[start..].find(',').unwrap();
        text.replace_range(start..=end, "");
    }
    text
}
