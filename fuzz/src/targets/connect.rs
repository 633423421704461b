//! The REST API of Kafka Connect with running connectors, its transforms, and the SQL of the model database.

use shore_app::HttpRequest;
use shore_app::external::database::{Database, Session};
use shore_base::{Duration, WallTime};
use shore_broker::Durability;
use shore_connect::{Config, testing};
use shore_sim::testing::node_config;
use shore_sim::{Disk, DiskModel, World};

/// A byte for the kind of input, and then lines.
pub fn run(bytes: &[u8]) {
    let Some((kind, rest)) = bytes.split_first() else { return };
    let text = String::from_utf8_lossy(rest);
    match kind % 3 {
        0 => run_sql(&text),
        1 => transform(&text),
        _ => drive_worker(&text),
    }
}

fn run_sql(statements: &str) {
    let now = WallTime::from_millis(0);
    let mut database = Database::default();
    let mut session = Session::default();
    for statement in statements.lines() {
        let _ = session.execute(&mut database, statement, now).map(|outcome| outcome.to_string());
    }
    let mut copy = Database::default();
    copy.execute(&database.dump(), now).expect("a dump is valid");
    assert_eq!(copy.dump(), database.dump());
}

/// Each line is a record or a config, `KEY=VALUE`.
fn transform(lines: &str) {
    let (records, configs): (Vec<&str>, Vec<&str>) = lines.lines().partition(|line| line.starts_with('{'));
    let pairs = configs.iter().filter_map(|line| line.split_once('='));
    let config: Config = pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
    let Ok(transform) = testing::transform(&config) else { return };
    for record in records {
        transform(record);
    }
}

/// Each line is an action for Kafka Connect, or `METHOD PATH BODY`.
fn drive_worker(lines: &str) {
    let mut world = World::new(1);
    world.boot(node_config(1, Durability::Written), Disk::Model(DiskModel::default()));
    world.act("add-connect-worker name=worker".parse().expect("an action")).expect("the worker starts");
    for line in lines.lines().take(12) {
        if let Ok(action @ (shore_sim::Action::Connect(_) | shore_sim::Action::Send(_))) = line.parse() {
            let _ = world.act(action);
        } else if let [method, path, body] = line.splitn(3, ' ').collect::<Vec<_>>()[..] {
            let body = body.to_owned().into();
            let mut request =
                HttpRequest { method: method.to_owned(), path: path.to_owned(), headers: Vec::new(), body };
            request.address_to("worker");
            world.request_http(0, request);
        }
        world.advance(world.now() + Duration::from_secs(2));
        world.connectors();
    }
}
