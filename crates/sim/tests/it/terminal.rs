//! Transcripts of the page's terminal. The lines that begin with a prompt are typed, and the screen must then equal the
//! file. `UPDATE=1` rewrites the files.

use std::time::Duration;

use shore_broker::{CONTROLLERS, Durability, SecurityOptions};
use shore_sim::testing::cluster_config;
use shore_sim::{Action, Disk, DiskModel, TerminalAction, World};

#[test]
fn shell() {
    check("shell");
}

#[test]
fn tools() {
    check("tools");
}

#[test]
fn streams() {
    check("streams");
}

/// Step 6 of Kafka's quickstart, and the models.
#[test]
fn connect() {
    check("connect");
}

#[test]
fn curl() {
    check("curl");
}

#[test]
fn registry() {
    check("registry");
}

#[test]
fn avro() {
    check("avro");
}

/// `tests/clients/kcat.mjs` checks that the real kcat has the same transcript.
#[test]
fn kcat() {
    check("kcat");
}

#[test]
fn security() {
    check_in("security", secured_world());
}

#[test]
fn security_of_http_services() {
    let mut world = secured_world();
    world.act("add-connect-worker".parse().unwrap()).unwrap();
    check_in("security-http", world);
}

/// One broker with ACLs, and the users `admin`, who is a super user, and `alice`. Their password is `secret`.
pub(crate) fn secured_world() -> World {
    let super_users = vec!["admin".to_owned()];
    let options =
        SecurityOptions { users: vec!["alice".into()], has_acls: true, super_users, ..SecurityOptions::default() };
    let mut world = World::new(7);
    for mut config in cluster_config(7, Durability::Written, 1, &CONTROLLERS[..1]) {
        config.static_configs.extend(options.configs(9092, Default::default()).unwrap());
        world.boot(config, Disk::Model(DiskModel::default()));
    }
    for user in ["admin", "alice"] {
        world.advance(world.now() + Duration::from_secs(5));
        world.act(format!("add-user name={user} password=secret").parse().unwrap()).unwrap();
    }
    world
}

fn check(name: &str) {
    let mut world = World::new(7);
    for config in cluster_config(7, Durability::Written, 3, &CONTROLLERS[..1]) {
        world.boot(config, Disk::Model(DiskModel::default()));
    }
    check_in(name, world);
}

#[expect(clippy::disallowed_methods, reason = "the transcripts are files")]
fn check_in(name: &str, mut world: World) {
    let path = format!("{}/tests/it/terminal/{name}.txt", env!("CARGO_MANIFEST_DIR"));
    let expected = std::fs::read_to_string(&path).unwrap();
    for line in expected.lines() {
        let action = match ["$ ", "> ", ">"].iter().find_map(|prompt| line.strip_prefix(prompt)) {
            _ if line.ends_with("^C") => TerminalAction::Interrupt { terminal: 1 },
            Some(line) => TerminalAction::Type { terminal: 1, line: line.to_owned() },
            None => continue,
        };
        world.advance(world.now() + Duration::from_secs(5));
        world.act(Action::Terminal(action)).unwrap();
    }
    world.advance(world.now() + Duration::from_secs(5));
    let screen: String = world.shell().lines().map(|line| format!("{}\n", line.text.trim_end())).collect();
    if std::env::var_os("UPDATE").is_some() {
        return std::fs::write(path, screen).unwrap();
    }
    assert_eq!(screen, expected);
}
