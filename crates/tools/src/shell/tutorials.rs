//! Replies to the commands with which tutorials install and start Kafka.

use shore_base::{Random, Uuid};

use super::commands::Launch;

const RUNNING: &str = "the cluster on the stage is already running at localhost:9092.";

/// Kafka's tools that are not available.
const MISSING_TOOLS: [&str; 6] = [
    "connect-",
    "kafka-delegation-tokens",
    "kafka-client-metrics",
    "kafka-streams-groups",
    "kafka-verifiable-",
    "kafka-share-",
];

/// Removes `sudo` and `docker exec CONTAINER` from the front of a command.
pub(super) fn unwrap_command(words: &[String]) -> &[String] {
    let text: Vec<&str> = words.iter().map(String::as_str).collect();
    let start = match text[..] {
        ["sudo" | "time", _, ..] => return unwrap_command(&words[1..]),
        ["docker" | "docker-compose" | "podman", "exec", ..] => 2,
        ["docker", "compose", "exec", ..] => 3,
        _ => return words,
    };
    let takes_value = |option: &str| ["-w", "--workdir", "-u", "--user", "-e", "--env"].contains(&option);
    let container = (start..text.len()).find(|at| !text[*at].starts_with('-') && !takes_value(text[at - 1]));
    match container.map(|at| &words[at + 1..]) {
        Some(command @ [first, ..]) if !is_shell(first) => command,
        _ => words,
    }
}

/// Turns `kafka-run-class` into the tool of its class, if Kafka 4.3.1 has that class.
pub(super) fn resolve_class<'a>(name: &'a str, arguments: &'a [String]) -> (&'a str, &'a [String]) {
    let tool = match arguments.first().filter(|_| name == "kafka-run-class").map(String::as_str) {
        Some("kafka.tools.DumpLogSegments" | "org.apache.kafka.tools.DumpLogSegments") => "kafka-dump-log",
        Some("org.apache.kafka.tools.GetOffsetShell") => "kafka-get-offsets",
        Some("org.apache.kafka.tools.ProducerPerformance") => "kafka-producer-perf-test",
        Some("org.apache.kafka.tools.StreamsResetter") => "kafka-streams-application-reset",
        _ => return (name, arguments),
    };
    (tool, &arguments[1..])
}

pub(super) fn is_shell(path: &str) -> bool {
    ["sh", "bash", "zsh"].contains(&file_name(path))
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}

pub(super) fn reply(name: &str, arguments: &[&str], random: &mut Random) -> Option<Launch> {
    let note = |text: &str| Launch::note(text, 0);
    let refuse = |text: &str| Launch::note(text, 1);
    Some(match (name, arguments) {
        ("node" | "tsx" | "ts-node", [file, ..]) | ("npx", ["tsx" | "ts-node", file, ..]) if !file.starts_with('-') => {
            Launch::Program(file_name(file).to_owned())
        }
        ("python" | "python3", [file, arguments @ ..]) if file.ends_with(".py") => {
            Launch::Program([&[file_name(file)], arguments].concat().join("\n"))
        }
        ("pip" | "pip3", _) | ("python" | "python3", ["-m", "pip" | "venv", ..]) => note(
            "Nothing to install: the files of the editor can import confluent_kafka, kafka and the standard library.",
        ),
        ("python" | "python3", _) => refuse("Name a file of the editor, as in: python consumer.py"),
        ("npm" | "yarn" | "pnpm", ["run", "build", ..]) | ("tsc", _) | ("npx", ["tsc", ..]) => {
            note("Nothing to compile: the editor runs TypeScript as it is.")
        }
        ("npm" | "yarn" | "pnpm", ["run", script, ..] | [script @ "start"]) => Launch::Program((*script).to_owned()),
        ("npm" | "yarn" | "pnpm", _) => {
            note("Nothing to install: the files of the editor can import kafkajs, kafka-node and @upstash/kafka.")
        }
        ("node", _) => refuse("Name a file of the editor, as in: node consumer.ts"),
        ("docker" | "podman", ["ps", ..]) => {
            note(&format!("No containers are needed: {RUNNING} Use any name with docker exec."))
        }
        ("docker" | "docker-compose" | "podman", _) if arguments.contains(&"exec") => {
            note("No container is needed: Kafka's tools are in this terminal, in /opt/kafka/bin.")
        }
        ("docker" | "docker-compose" | "podman", _)
            if ["stop", "down", "kill", "rm"].iter().any(|verb| arguments.contains(verb)) =>
        {
            note("There is no container. To stop a broker, use its button on the stage.")
        }
        ("docker" | "docker-compose" | "podman", _) => note(&format!("No container is needed: {RUNNING}")),
        ("brew" | "apt" | "apt-get" | "yum" | "wget" | "tar" | "systemctl", _) => {
            note(&format!("Nothing to install or start: {RUNNING}"))
        }
        ("java", ["-version" | "--version"]) => note("These tools need no Java."),
        ("java" | "javac" | "mvn" | "mvnw" | "gradle" | "gradlew" | "go", _) => refuse(&format!(
            "There is no {name} in this tab. The editor runs JavaScript, Python and topologies of Kafka \
                 Streams. Its menu New has a producer and a consumer.\n\
                 To run your own program, start a cluster on your machine with npx kafka-shore or shore serve, and \
                 connect to localhost:9092."
        )),
        ("kafka-storage", ["random-uuid"]) => Launch::print(format!("{}\n", Uuid::random(random))),
        ("kafka-storage", _) => note("Nothing to format: the brokers on the stage have their disks already."),
        ("kafka-server-start", _) => note(&format!("Nothing to start: {RUNNING}")),
        ("kafka-server-stop", _) => note("To stop a broker, use its button on the stage."),
        _ if name.starts_with("zookeeper-") || name.starts_with("zk") => {
            note("Kafka 4 needs no ZooKeeper: KRaft controllers keep the metadata, and they are already running.")
        }
        _ if ["select", "insert", "update", "delete", "create", "begin"].contains(&&*name.to_lowercase()) => {
            refuse("This is a shell. Start psql, and type the SQL there.")
        }
        ("confluent-hub", _) => note("Nothing to install: curl localhost:8083/connector-plugins lists the connectors."),
        ("connect-mirror-maker" | "kafka-mirror-maker", _) => refuse(
            "MirrorMaker 2 runs beside the clusters here. Paste your mm2.properties into Cluster > MirrorMaker 2, \
             which needs a second cluster from the Add menu.",
        ),
        _ if MISSING_TOOLS.iter().any(|prefix| name.starts_with(prefix)) => {
            refuse(&format!("{name} is not available here. Type help for the tools that are."))
        }
        ("kafka-run-class", ["kafka.tools.GetOffsetShell", ..]) => {
            refuse("Kafka 4 has no class kafka.tools.GetOffsetShell. Use kafka-get-offsets.sh with --bootstrap-server.")
        }
        ("kafka-run-class", ["kafka.tools.ConsumerOffsetChecker" | "kafka.admin.ConsumerGroupCommand", ..]) => {
            refuse("Kafka 4 has no such class. Use kafka-consumer-groups.sh --describe --group GROUP.")
        }
        ("kafka-run-class", _) => refuse("This class is not available here. Type help for the tools that are."),
        ("tree", _) => refuse("There is no tree here. Use ls with *, as in: ls -l /tmp/kafka-logs*/*"),
        ("vi" | "vim" | "nano", _) => {
            refuse("There is no editor. Write a file with echo 'text' > FILE, or with cat > FILE and Ctrl+D.")
        }
        _ if is_shell(name) => refuse("This is already a shell. Type the command directly."),
        _ => return None,
    })
}
