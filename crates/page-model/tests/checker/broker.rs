//! A broker with `--ui`. Its *services* are clients of a program, of which the page knows only the requests.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use shore_app::HttpRequest;
use shore_base::{Duration, Random};
use shore_client::{AnyClient, Consumer, ConsumerConfig, OffsetReset, Producer, ProducerConfig, Record};
use shore_live::{Address, Live, PAGE_SERVICE};
use shore_page_model::state::{App, Msg};
use shore_sim::{ActorId, World};
use shore_view::message::{Details, FromCluster, LiveRequest, LiveResponse, Query, ToBroker, decode, encode};

use crate::Host;
use crate::scenario::{Scenario, boot, choose};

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
}
