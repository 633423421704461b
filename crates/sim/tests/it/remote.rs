//! Programs that run in another world than their cluster.

use bytes::BufMut;
use shore_base::{Duration, Random};
use shore_broker::Durability;
use shore_client::{Consumer, ConsumerConfig};
use shore_sim::{Disk, DiskModel};

use shore_history::timeline::{Input, Timeline};
use shore_sim::remote::{MAX_REPORTS, Message, Partition, ProgramId, Report, Reports, Status, Tick};
use shore_sim::{ActorEvent, AnyClient, EventKind, World, WorldOutput};

const PROGRAM: ProgramId = ProgramId(1);
const TICK_INTERVAL: Duration = Duration::from_millis(20);

fn orders() -> World {
    let mut world = World::new(7);
    let config = shore_sim::testing::node_config(7, Durability::Written);
    world.boot(
        shore_broker::NodeConfig { advertised_host: "localhost".into(), ..config },
        Disk::Model(DiskModel::default()),
    );
    for action in ["create-topic name=orders partitions=2 replication=1", "add-producer name=shop topic=orders"] {
        world.act(action.parse().unwrap()).unwrap();
    }
    world
}

/// Runs a program with a consumer for some seconds. Returns its cluster and its replies.
fn run_consumer() -> (Timeline<()>, Vec<Vec<u8>>) {
    let mut world = orders();
    world.subscribe();
    world.start_trace();
    let mut program = World::without_nodes(1);
    program.follow(world.tick(Vec::new()));
    let now = program.now();
    let id = program.open_client("shop", |client| {
        let mut consumer =
            Consumer::new(ConsumerConfig { client, group_id: Some("billing".into()), ..ConsumerConfig::default() });
        consumer.subscribe(now, &["orders".into()]);
        AnyClient::Consumer(Box::new(consumer))
    });
    let mut cluster = Timeline::new(world, (), u64::MAX, || 0);
    let mut replies = Vec::new();
    for _ in 0..400 {
        program.use_client(id, |client, clock| match client {
            AnyClient::Consumer(consumer) => consumer.poll_records(clock.now),
            _ => None,
        });
        while let Some(WorldOutput::Program { client, event }) = program.poll() {
            program.report_event(client, &event);
        }
        let reply = program.take_reports().encode();
        cluster.input(Input::Reports(PROGRAM, Reports::decode(&reply).unwrap().into())).unwrap();
        replies.push(reply);
        let events = cluster.advance(cluster.world().now() + TICK_INTERVAL);
        let arrivals = events.into_iter().filter_map(|event| match event.kind {
            EventKind::Arrived { client, arrival, .. } => Some((client, arrival)),
            _ => None,
        });
        program.follow(Tick::decode(&cluster.world().tick(arrivals.collect()).encode()).unwrap());
    }
    (cluster, replies)
}

fn members(world: &World) -> usize {
    world.node(shore_base::NodeId(1)).unwrap().view().groups.iter().map(|group| group.members.len()).sum()
}

#[test]
fn history_replays_a_program_without_its_code() {
    let (mut cluster, _) = run_consumer();
    let end = cluster.end().at;
    let hash = cluster.world().trace_hash();
    cluster.go_to(cluster.beginning());
    assert_eq!(members(cluster.world()), 0);
    cluster.advance(end);
    assert_eq!((members(cluster.world()), cluster.world().trace_hash()), (1, hash));
}

#[test]
fn a_consumer_leaves_its_group_when_its_program_ends_but_not_when_it_crashes() {
    // A producer has the name `shop` already.
    let crash = Input::Act(shore_sim::Action::Client("shop-2".into(), shore_sim::ClientAction::Vanish).into());
    for (input, members_left) in [(Input::EndProgram(PROGRAM), 0), (crash, 1)] {
        let (mut cluster, _) = run_consumer();
        cluster.input(input).unwrap();
        cluster.advance(cluster.world().now() + TICK_INTERVAL);
        assert_eq!((members(cluster.world()), cluster.world().programs().count()), (members_left, 0));
    }
}

#[test]
fn the_end_of_a_program_cancels_its_http_requests() {
    let mut world = orders();
    world.subscribe();
    let body = r#"{"topic": "orders", "partition": 0, "offset": 0, "timeout": 5000}"#.into();
    let request = Report::Http { method: "POST".into(), path: "/fetch".into(), headers: String::new(), body };
    world.apply_reports(PROGRAM, &[(1, request)]).unwrap();
    world.end_program(PROGRAM);
    world.advance(world.now() + Duration::from_secs(6));
    let succeeded = |kind: &EventKind| {
        matches!(kind, EventKind::Arrived { arrival: shore_sim::remote::Arrival::Http { status: 200, .. }, .. })
    };
    assert!(!world.events().iter().any(|event| succeeded(&event.kind)));
}

#[test]
fn a_program_cannot_invent_partitions() {
    let mut world = run_consumer().0.world().clone();
    let partitions = [("orders", 1), ("orders", 2), ("other", 0)];
    let partitions = partitions.map(|(topic, partition)| Partition { topic: topic.into(), partition }).into();
    world.apply_reports(PROGRAM, &[(1, Report::Assigned { generation: 1, partitions })]).unwrap();
    let Some(EventKind::Actor { event, .. }) = world.events().pop().map(|event| event.kind) else { panic!("no event") };
    assert_eq!(event, ActorEvent::Assigned { generation: 1, partitions: vec![("orders".into(), 1)] });
}

#[test]
fn a_flood_of_fetches_breaks_its_connection() {
    let mut world = orders();
    world.advance(world.now() + Duration::from_secs(3));
    world.act(format!("send topic=orders partition=0 value={}", "x".repeat(900_000)).parse().unwrap()).unwrap();
    world.advance(world.now() + Duration::from_secs(3));
    world.subscribe();
    // Fetch in version 4, for up to 1 MiB from the start of orders-0.
    let mut fetch = vec![0, 1, 0, 4, 0, 0, 0, 0, 0, 0];
    for number in [-1, 0, 0, 1 << 20] {
        fetch.put_i32(number);
    }
    fetch.put_slice(b"\0\0\0\0\x01\0\x06orders");
    for number in [1, 0, 0, 0, 1 << 20] {
        fetch.put_i32(number);
    }
    let mut reports = vec![
        (1, Report::Opened { client_id: "greedy".into(), status: Status::Admin }),
        (1, Report::Dial { conn: 1, host: "localhost".into(), port: 9092 }),
    ];
    reports.resize(MAX_REPORTS, (1, Report::Send { conn: 1, frame: fetch.into() }));
    world.apply_reports(PROGRAM, &reports).unwrap();
    world.advance(world.now() + TICK_INTERVAL);
    assert!(world.events().iter().any(|event| matches!(event.kind, EventKind::Dropped { .. })));
}

#[test]
fn corrupt_replies_cause_no_panic() {
    let (_, mut replies) = run_consumer();
    replies.retain(|reply| *reply != Reports::new().encode());
    let mut accepted = 0;
    let mut refused = 0;
    for seed in 0..100 {
        let mut world = orders();
        let mut random = Random::stream(seed, "damage");
        for mut reply in replies.clone() {
            if random.below(3) == 0 {
                let index = random.below(reply.len() as u64) as usize;
                reply[index] = random.next_u64() as u8;
            }
            match Reports::decode(&reply).map(|reports| world.apply_reports(PROGRAM, &reports)) {
                Some(Ok(())) => accepted += 1,
                _ => refused += 1,
            }
            world.advance(world.now() + TICK_INTERVAL);
            world.snapshot();
        }
        world.end_program(PROGRAM);
        assert_eq!(world.programs().count(), 0);
    }
    assert!(accepted > 100 && refused > 100, "{accepted} accepted, {refused} refused");
}
