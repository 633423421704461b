//! Runs the steps of `tests/connect/README.md`. Our transcripts also have `! ACTION`, `wait SECONDS` and `sh COMMAND`,
//! and a path can begin with the name of a worker.

use std::collections::BTreeMap;

use shore_app::HttpRequest;
use shore_base::Duration;
use shore_broker::Durability;
use shore_sim::testing::node_config;
use shore_sim::{Action, Disk, DiskModel, TerminalAction, World, WorldOutput};

const SETTLE_SECONDS: u64 = 8;
const SQL_TERMINAL: u32 = 2;

pub struct Player {
    world: World,
    /// How many records of each topic, and how many bytes of psql's output, were returned.
    consumed: BTreeMap<String, usize>,
    sql_position: usize,
}

impl Player {
    pub fn new() -> Self {
        let mut world = World::new(1);
        let mut config = node_config(1, Durability::Written);
        config.static_configs.insert("num.partitions".to_owned(), "1".to_owned());
        world.boot(config, Disk::Model(DiskModel::default()));
        let mut player = Self { world, consumed: BTreeMap::new(), sql_position: 0 };
        player.type_line(SQL_TERMINAL, "psql > sql.out 2>&1");
        player
    }

    pub fn step(&mut self, step: &str) -> Vec<String> {
        let (command, rest) = step.split_once(' ').unwrap();
        let (name, text) = rest.split_once(' ').unwrap_or((rest, ""));
        let output = match command {
            "!" => self.act(rest),
            "wait" => String::new(),
            "sh" => self.run(rest),
            "cat" => self.run(step),
            "append" => self.act(&format!("append-line file={name} line={text:?}")),
            "produce" if text == "null" => self.act(&format!("send topic={name}")),
            "produce" => self.act(&format!("send topic={name} value={text:?}")),
            "sql" => {
                self.type_line(SQL_TERMINAL, rest);
                let output = self.read("sql.out").split_off(self.sql_position);
                self.sql_position += output.len();
                output
            }
            "consume" => {
                let records = self.consume(name);
                let seen = self.consumed.insert(name.to_owned(), records.len()).unwrap_or(0);
                records[seen..].join("\n")
            }
            "latest" => {
                let records = self.consume(name);
                let latest: BTreeMap<_, _> =
                    records.iter().map(|record| (record.split(" | ").next(), &**record)).collect();
                latest.into_values().collect::<Vec<_>>().join("\n")
            }
            method => self.request(method, name, text),
        };
        self.wait(match command {
            "wait" => name.parse().unwrap(),
            "GET" | "cat" | "consume" | "latest" | "sh" => 0,
            _ => SETTLE_SECONDS,
        });
        output.lines().map(str::trim_end).filter(|line| !line.is_empty()).map(str::to_owned).collect()
    }

    fn request(&mut self, method: &str, url: &str, body: &str) -> String {
        let (host, path) = url.split_at(url.find('/').unwrap());
        let headers = vec![("Host".to_owned(), format!("{host}:8083"))];
        let request =
            HttpRequest { method: method.to_owned(), path: path.to_owned(), headers, body: body.to_owned().into() };
        self.world.request_http(1, request);
        for _ in 0..100 {
            while let Some(output) = self.world.poll() {
                if let WorldOutput::Http { response, .. } = output {
                    return format!("{} {}", response.status, response.body);
                }
            }
            self.wait(1);
        }
        panic!("{method} {url} has no response");
    }

    fn consume(&mut self, topic: &str) -> Vec<String> {
        let output = self.run(&format!("kcat -b localhost:9092 -C -t {topic} -e -q -Z -f '%k | %s | %h~'"));
        output.split_terminator('~').map(|record| record.replace("NULL |", "null |").replace('\n', "\\n")).collect()
    }

    fn run(&mut self, command: &str) -> String {
        self.type_line(1, &format!("{command} > step.out 2>&1"));
        self.wait(2);
        self.read("step.out")
    }

    fn read(&self, file: &str) -> String {
        String::from_utf8_lossy(&self.world.external().files.by_path[&format!("/opt/kafka/{file}")]).into_owned()
    }

    fn type_line(&mut self, terminal: u32, line: &str) {
        self.world.act(Action::Terminal(TerminalAction::Type { terminal, line: line.to_owned() })).unwrap();
    }

    fn act(&mut self, action: &str) -> String {
        self.world.act(action.parse().unwrap()).err().map(String::from).unwrap_or_default()
    }

    fn wait(&mut self, seconds: u64) {
        self.world.advance(self.world.now() + Duration::from_secs(seconds));
    }
}
