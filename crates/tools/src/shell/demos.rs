//! The example applications of Kafka Streams that its quickstart runs with `kafka-run-class`.

use shore_app::ApplicationSpec;

use super::commands::Launch;
use crate::Files;
use crate::properties::Properties;

pub(super) const PACKAGE: &str = "org.apache.kafka.streams.examples.";

const WORD_COUNT: &str = r#"builder.<String, String>stream("streams-plaintext-input")
    .flatMapValues(line -> List.of(line.toLowerCase().split("\\W+")))
    .groupBy((key, word) -> word)
    .count()
    .toStream()
    .to("streams-wordcount-output", Produced.with(Serdes.String(), Serdes.Long()));
"#;

const PIPE: &str = r#"builder.stream("streams-plaintext-input").to("streams-pipe-output");"#;

pub(super) fn launch(class: &str, arguments: &[&str], files: &dyn Files) -> Result<Launch, String> {
    let (default_id, source) = match class.trim_start_matches(PACKAGE) {
        "wordcount.WordCountDemo" => ("streams-wordcount", WORD_COUNT),
        "pipe.PipeDemo" => ("streams-pipe", PIPE),
        _ => {
            return Err(
                "only wordcount.WordCountDemo and pipe.PipeDemo are here; the editor has more samples".to_owned()
            );
        }
    };
    let mut properties = match arguments {
        [] => Properties::default(),
        [path] => Properties::parse(&String::from_utf8_lossy(
            &files.read(path).map_err(|reason| format!("{path}: {reason}"))?,
        )),
        _ => return Err("the demo takes at most one argument, a file with configs".to_owned()),
    };
    // Any address leads to this cluster.
    properties.take("bootstrap.servers");
    let application_id = properties.take("application.id").unwrap_or_else(|| default_id.to_owned());
    Ok(Launch::Application(ApplicationSpec::Streams { application_id, source, configs: properties.0 }))
}
