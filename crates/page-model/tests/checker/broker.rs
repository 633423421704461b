//! A broker with `--ui`. Its *services* are clients of a program, of which the page knows only the requests.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use serde_json::Value;
use shore_app::HttpRequest;
use shore_base::{Duration, Random};
use shore_broker::is_internal_topic;
use shore_client::{
    AnyClient, Consumer, ConsumerConfig, OffsetReset, Producer, ProducerConfig, Record, TopicPartition,
};
use shore_live::{Address, Live, PAGE_SERVICE};
use shore_page_model::state::summary::service;
use shore_page_model::state::{App, Msg};
use shore_sim::{ActorId, World};
use shore_view::message::{Details, FromCluster, LiveRequest, LiveResponse, Query, ToBroker, decode, encode};

use crate::Host;
use crate::scenario::{Scenario, boot, choose};
use crate::truth::Truth;

/// The interval at which the services send and poll.
const TICK: Duration = Duration::from_millis(250);

pub struct Broker {
    seed: u64,
    world: World,
    live: Live,
    app: App,
    services: Vec<Service>,
    /// Numbers the services and their records, so that no value repeats.
    count: u64,
}

struct Service {
    id: ActorId,
    name: String,
    /// The topics to which a producer writes in turn.
    topics: Vec<String>,
}

impl Broker {
    fn boot(seed: u64, old: Option<&Self>) -> Self {
        let mut world = World::new(seed);
        let mut live = Live::start(&mut world);
        live.enable_page(&mut world, Address::default());
        boot(&mut world, seed, old.map(|old| &old.world));
        let count = old.map_or(0, |old| old.count);
        let mut broker = Self { seed, world, live, app: App::default(), services: Vec::new(), count };
        broker.advance(Duration::from_secs(3));
        broker
    }

    fn exchange(&mut self, message: ToBroker) -> Vec<FromCluster> {
        let request = HttpRequest {
            method: "POST".to_owned(),
            path: "/api/messages".to_owned(),
            headers: vec![("Host".to_owned(), PAGE_SERVICE.to_owned())],
            body: encode(&LiveRequest { session: 1, messages: vec![message] }).into(),
        };
        let body = self.live.serve(&mut self.world, &request).expect("a response").body;
        let bytes = BASE64_STANDARD.decode(body.trim_matches('"')).expect("base64");
        let LiveResponse { messages, .. } = decode(&bytes).expect("a valid response");
        for message in &messages {
            self.app = self.app.reduce(Msg::FromWorker(message.clone().into()));
        }
        messages
    }

    /// The offsets and the values, or else the body of an error.
    fn get_records(&mut self, path: &str) -> Result<Vec<(i64, String)>, String> {
        let headers = vec![("Host".to_owned(), "rest".to_owned())];
        let request = HttpRequest { method: "GET".to_owned(), path: path.to_owned(), headers, body: Bytes::new() };
        let body = self.live.serve(&mut self.world, &request).expect("a response").body;
        let response: Value = serde_json::from_str(&body).expect("JSON");
        let read = |record: &Value| {
            let value = BASE64_STANDARD.decode(record["value"].as_str().unwrap_or_default()).expect("base64");
            (record["offset"].as_i64().expect("an offset"), String::from_utf8_lossy(&value).into_owned())
        };
        Ok(response["records"].as_array().ok_or(body)?.iter().map(read).collect())
    }

    fn run_services(&mut self) {
        for Service { id, name, topics } in &self.services {
            self.count += 1;
            let topic = &topics[(self.world.now().as_millis() / 250) as usize % topics.len()];
            let value = Some(format!("{name}-{}", self.count).into());
            self.world.use_client(*id, |client, clock| match client {
                AnyClient::Producer(producer) => {
                    let key = Some("key".into());
                    let record = Record { timestamp: clock.wall.as_millis(), key, value, ..Record::default() };
                    let _ = producer.send(clock.now, topic, record);
                }
                AnyClient::Consumer(consumer) => {
                    consumer.poll_records(clock.now);
                }
                AnyClient::Admin(_) => {}
            });
        }
    }
}

impl Host for Broker {
    fn start(seed: u64) -> Self {
        Self::boot(seed, None)
    }

    fn act(&mut self, action: &str) {
        self.exchange(ToBroker::Act { id: 1, action: action.into() });
    }

    fn advance(&mut self, time: Duration) {
        let end = self.world.now() + time;
        while self.world.now() < end {
            self.world.advance(end.min(self.world.now() + TICK));
            self.run_services();
            while self.world.poll().is_some() {}
            self.live.observe(&mut self.world);
        }
    }

    fn restart(&mut self) {
        *self = Self::boot(self.seed + 1, Some(self));
    }

    fn take_own_step(&mut self, random: &mut Random, scenario: &Scenario) -> String {
        self.count += 1;
        let name = format!("service{}", self.count);
        let count = 1 + random.below(scenario.topics().len() as u64) as usize;
        let topics: Vec<String> = scenario.topics()[..count].iter().map(|topic| (*topic).to_owned()).collect();
        let auto_commit = *choose(random, &[None, Some(Duration::from_secs(2))]);
        let is_producer = random.percent(50);
        let now = self.world.now();
        let id = self.world.open_client(&name, |client| {
            if is_producer {
                return AnyClient::Producer(Box::new(Producer::new(ProducerConfig { client, ..Default::default() })));
            }
            let mut consumer = Consumer::new(ConsumerConfig {
                client,
                group_id: Some(name.clone()),
                auto_commit,
                auto_offset_reset: OffsetReset::Earliest,
                ..ConsumerConfig::default()
            });
            consumer.subscribe(now, &topics);
            AnyClient::Consumer(Box::new(consumer))
        });
        let role = if is_producer { "writes".to_owned() } else { format!("commits every {auto_commit:?}, and reads") };
        let description = format!("{name} {role} {}", topics.join(","));
        self.services.push(Service { id, name, topics });
        description
    }

    fn capture(&mut self) -> (&World, &App) {
        self.exchange(ToBroker::RequestFrame);
        (&self.world, &self.app)
    }

    fn query(&mut self, query: Query) -> Details {
        let response = self.exchange(ToBroker::Query { id: 1, query }).pop();
        let Some(FromCluster::Details { details, .. }) = response else { panic!("{response:?}") };
        *details
    }

    fn check_own_views(&mut self, truth: &Truth) -> Vec<String> {
        let mut violations = Vec::new();
        for ((topic, partition), log) in truth.logs.iter().filter(|((topic, _), _)| !is_internal_topic(topic)) {
            let path = format!("/records/{topic}/{partition}?uncommitted=true");
            let real: Vec<_> = log.records().filter(|(offset, _)| *offset < log.high_watermark).cloned().collect();
            let served = self.get_records(&path);
            if served.as_ref() != Ok(&real) {
                violations.push(format!("{path} has {served:?}, but the truth is {real:?}"));
            }
        }
        violations
    }
}

#[test]
fn a_client_id_is_shown_only_at_the_topics_that_its_current_run_reads() {
    let mut broker = Broker::start(1);
    for action in ["create-topic name=a", "create-topic name=b", "send topic=a value=1", "send topic=b value=2"] {
        broker.act(action);
        broker.advance(Duration::from_secs(1));
    }
    let read_topics = |broker: &mut Broker| -> Vec<String> {
        broker.advance(Duration::from_secs(2));
        let rows = service::rows(&broker.capture().1.screen);
        rows.iter().filter(|row| !row.consumers.is_empty()).map(|row| row.name.to_string()).collect()
    };
    for topic in ["a", "b"] {
        let now = broker.world.now();
        let id = broker.world.open_client("console-consumer", |client| {
            let config = ConsumerConfig { client, auto_offset_reset: OffsetReset::Earliest, ..Default::default() };
            let mut consumer = Consumer::new(ConsumerConfig { group_id: None, auto_commit: None, ..config });
            consumer.assign(now, &[TopicPartition::new(topic, 0)]);
            AnyClient::Consumer(Box::new(consumer))
        });
        assert_eq!(read_topics(&mut broker), [topic]);
        broker.act("rolling-restart");
        broker.advance(Duration::from_secs(40));
        assert_eq!(read_topics(&mut broker), [topic], "after a restart of the brokers");
        broker.world.use_client(id, |client, clock| {
            let AnyClient::Consumer(consumer) = client else { unreachable!() };
            consumer.close(clock.now);
        });
        assert!(read_topics(&mut broker).iter().all(|read| read == topic));
    }
}
