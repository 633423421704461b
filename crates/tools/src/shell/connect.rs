//! `connect-standalone` and `connect-distributed`, and their sample configs.

use shore_app::ApplicationSpec;
use shore_app::json::{Config, parse_json_config};

use super::commands::Launch;
use crate::Files;
use crate::properties::Properties;

pub(super) const COMMANDS: [&str; 2] = ["connect-distributed", "connect-standalone"];

/// The files in the directory `config`.
pub(super) const SAMPLES: [(&str, &str); 4] = [
    (
        "connect-standalone.properties",
        "bootstrap.servers=localhost:9092
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
key.converter.schemas.enable=true
value.converter.schemas.enable=true
offset.storage.file.filename=/tmp/connect.offsets
offset.flush.interval.ms=10000
",
    ),
    (
        "connect-distributed.properties",
        "bootstrap.servers=localhost:9092
group.id=connect-cluster
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
key.converter.schemas.enable=true
value.converter.schemas.enable=true
config.storage.topic=connect-configs
offset.storage.topic=connect-offsets
status.storage.topic=connect-status
offset.flush.interval.ms=10000
",
    ),
    (
        "connect-file-source.properties",
        "name=local-file-source\nconnector.class=FileStreamSource\ntasks.max=1\nfile=test.txt\ntopic=connect-test\n",
    ),
    (
        "connect-file-sink.properties",
        "name=local-file-sink\nconnector.class=FileStreamSink\ntasks.max=1\nfile=test.sink.txt\ntopics=connect-test\n",
    ),
];

pub(super) fn launch(command: &str, arguments: &[&str], files: &dyn Files) -> Result<Launch, String> {
    let is_standalone = command == "connect-standalone";
    let read = |path: &&str| read_config(path, files).map_err(|reason| format!("{path}: {reason}"));
    match arguments {
        ["-daemon", ..] => {
            Err("commands cannot run in the background; leave out -daemon and open another terminal".to_owned())
        }
        [worker, connectors @ ..] if !worker.starts_with('-') && (is_standalone || connectors.is_empty()) => {
            let configs = read(worker)?;
            let connectors = connectors.iter().map(read).collect::<Result<_, _>>()?;
            Ok(Launch::Application(ApplicationSpec::Connect {
                configs,
                standalone: is_standalone.then_some(connectors),
            }))
        }
        _ => {
            let connectors = if is_standalone { " [CONNECTOR_FILE ...]" } else { "" };
            Err(format!("usage: {command}.sh config/{command}.properties{connectors}"))
        }
    }
}

/// Reads properties, a JSON object with the configs, or the JSON of a request that creates a connector.
fn read_config(path: &str, files: &dyn Files) -> Result<Config, String> {
    let text = String::from_utf8_lossy(&files.read(path)?).into_owned();
    if !text.trim_start().starts_with('{') {
        return Ok(Properties::parse(&text).0);
    }
    Ok(parse_json_config(&text)?)
}
