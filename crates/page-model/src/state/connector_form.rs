//! The form that creates or changes a connector.

use shore_app::json::{Config, ConfigError, parse_json_config};
use shore_base::Collect;

/// The suggested name, the label and the config of each kind of connector. `TOPIC` and `TABLE` are placeholders.
pub const TEMPLATES: [(&str, &str, &str); 6] = [
    (
        "cdc",
        "Source: change data capture (Debezium)",
        "connector.class=io.debezium.connector.postgresql.PostgresConnector database.hostname=localhost \
         database.user=postgres database.password=postgres database.dbname=postgres plugin.name=pgoutput topic.prefix=db \
         table.include.list=public.TABLE",
    ),
    (
        "poll",
        "Source: poll a table (JDBC)",
        "connector.class=io.confluent.connect.jdbc.JdbcSourceConnector connection.url=jdbc:postgresql://localhost/postgres \
         table.whitelist=TABLE mode=incrementing incrementing.column.name=id topic.prefix=polled-",
    ),
    (
        "file-source",
        "Source: the lines of a file",
        "connector.class=FileStreamSource file=input.txt topic=lines \
         value.converter=org.apache.kafka.connect.storage.StringConverter",
    ),
    (
        "archive",
        "Sink: an object store (S3)",
        "connector.class=io.confluent.connect.s3.S3SinkConnector topics=TOPIC s3.bucket.name=lake flush.size=10 \
         rotate.schedule.interval.ms=5000 timezone=UTC \
         storage.class=io.confluent.connect.s3.storage.S3Storage behavior.on.null.values=ignore \
         format.class=io.confluent.connect.s3.format.bytearray.ByteArrayFormat \
         key.converter=org.apache.kafka.connect.storage.StringConverter \
         value.converter=org.apache.kafka.connect.converters.ByteArrayConverter",
    ),
    (
        "table-sink",
        "Sink: a table (JDBC)",
        "connector.class=io.confluent.connect.jdbc.JdbcSinkConnector connection.url=jdbc:postgresql://localhost/postgres \
         topics=db.public.TABLE table.name.format=copy auto.create=true insert.mode=upsert pk.mode=record_key \
         delete.enabled=true transforms=unwrap transforms.unwrap.type=io.debezium.transforms.ExtractNewRecordState",
    ),
    (
        "file-sink",
        "Sink: a file",
        "connector.class=FileStreamSink topics=TOPIC file=output.txt \
         key.converter=org.apache.kafka.connect.storage.StringConverter \
         value.converter=org.apache.kafka.connect.storage.StringConverter",
    ),
];

/// The config of one of the [`TEMPLATES`].
pub fn fill_template(pairs: &str, topic: &str, table: &str) -> Config {
    let pairs = pairs.split(' ').filter_map(|pair| pair.split_once('='));
    let qualified = if table.contains('.') { table } else { "public.TABLE" };
    let fill = |value: &str| value.replace("public.TABLE", qualified).replace("TABLE", table).replace("TOPIC", topic);
    pairs.map(|(key, value)| (key.to_owned(), fill(value))).collect_map()
}

/// The text of the form.
pub fn format(config: &Config) -> String {
    serde_json::to_string_pretty(config).expect("all keys are strings")
}

/// Reads a config, or the whole request of a tutorial. The name in the form replaces the one in the text.
pub fn parse(text: &str) -> Result<Config, ConfigError> {
    let mut config = parse_json_config(text)?;
    config.remove("name");
    let breaks_an_action = |character: char| character.is_whitespace() || "=\"".contains(character);
    match config.keys().find(|key| key.is_empty() || key.contains(breaks_an_action)) {
        Some(key) => Err(format!("\"{key}\" is not the name of a config.").into()),
        None => Ok(config),
    }
}

#[cfg(test)]
mod tests {
    use shore_connect::Connector;

    use super::*;

    #[test]
    fn each_template_is_valid_and_has_no_unused_config() {
        for (name, _, pairs) in TEMPLATES {
            let config = parse(&format(&fill_template(pairs, "orders", "customers"))).unwrap();
            assert_eq!(Connector::check(name, &config), Ok(None), "{name}");
        }
    }
}
