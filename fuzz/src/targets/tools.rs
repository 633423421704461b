//! The REST proxy and the terminal, on a simulated broker with a few records.

use std::cell::LazyCell;

use shore_base::Duration;
use shore_broker::Durability;
use shore_sim::{Action, Disk, DiskModel, TerminalAction, World, WorldOutput, testing};
use shore_tools::rest::Credentials;
use shore_tools::rest::http::{Access, parse_request};

thread_local! {
    static CLUSTER: LazyCell<World> = LazyCell::new(|| {
        let mut world = World::new(1);
        world.boot(testing::node_config(1, Durability::Written), Disk::Model(DiskModel::default()));
        for action in ["create-topic name=t partitions=2", "add-producer name=p topic=t rate=10 limit=5"] {
            run_for(&mut world, 2);
            world.act(action.parse().unwrap()).unwrap();
        }
        run_for(&mut world, 2);
        world
    });
}

/// The bytes of a connection. Each request must get one response.
pub fn http_requests(mut bytes: &[u8]) {
    let mut world = CLUSTER.with(|world| World::clone(world));
    let credentials = Credentials { user: "u".to_owned(), password: "p".to_owned() };
    let access = Access { credentials: Some(credentials), ..Access::default() };
    let mut requests = 0;
    let mut responses = 0;
    while let Ok(Some((request, size))) = parse_request(bytes, &access) {
        world.request_http(requests, request);
        requests += 1;
        responses += run_for(&mut world, 1);
        bytes = &bytes[size..];
    }
    for _ in 0..200 {
        if responses < requests {
            responses += run_for(&mut world, 1);
        }
    }
    assert_eq!(responses, requests);
}

/// Typed text. Ctrl-C must end whatever it has started.
pub fn terminal_lines(bytes: &[u8]) {
    let mut world = CLUSTER.with(|world| World::clone(world));
    let _ =
        world.act(Action::Terminal(TerminalAction::Type { terminal: 1, line: String::from_utf8_lossy(bytes).into() }));
    for _ in 0..2 {
        run_for(&mut world, 1);
        let _ = world.act(Action::Terminal(TerminalAction::Interrupt { terminal: 1 }));
    }
    run_for(&mut world, 1);
    assert!(world.shell().views().iter().all(|view| view.running.is_none()));
}

/// Returns the number of HTTP responses.
fn run_for(world: &mut World, seconds: u64) -> u32 {
    world.advance(world.now() + Duration::from_secs(seconds));
    std::iter::from_fn(|| world.poll()).filter(|output| matches!(output, WorldOutput::Http { .. })).count() as u32
}
