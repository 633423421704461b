//! A Maven project that runs a topology on Apache Kafka. Its templates are in `export/`.

use shore_java_interpreter::Result;

use crate::dsl::{LOGGERS, parse};
use crate::topology::TopicKind;
use crate::{Config, compile};

/// Returns the path and the content of each file.
pub fn maven_project(source: &str, config: &Config) -> Result<Vec<(&'static str, String)>> {
    let topology = compile(source, config)?;
    let mut statements = source.to_owned();
    let mut imports = String::new();
    for range in parse(source)?.imports.into_iter().rev() {
        imports.insert_str(0, &format!("{}\n", &source[range.clone()]));
        statements.replace_range(range, "");
    }
    let indented: Vec<String> =
        statements.trim().lines().map(|line| format!("        {line}").trim_end().to_owned()).collect();
    let (before, after) = include_str!("../export/Pipeline.java").split_once("{{statements}}").unwrap_or_default();
    let mut loggers = String::new();
    let is_used = |name: &&str| source.split(|next: char| !next.is_alphanumeric()).any(|word| word == *name);
    for name in LOGGERS.into_iter().filter(is_used) {
        loggers += &format!("    private static final Logger {name} = LoggerFactory.getLogger(Pipeline.class);\n");
    }
    let pipeline = before.replace("{{imports}}", &imports).replace("{{loggers}}", &loggers)
        + &indented.join("\n")
        + &after.replace("{{builder}}", &topology.builder_variable);

    let mut properties = format!("application.id={}\nbootstrap.servers=localhost:9092\n", config.application_id);
    properties.extend(config.properties.iter().map(|(key, value)| format!("{key}={value}\n")));
    let external = topology.topics.iter().filter(|topic| topic.kind == TopicKind::External);
    let topics: Vec<String> = external.map(|topic| format!("`{}`", topic.name)).collect();
    let fill =
        |template: &str| template.replace("{{id}}", &config.application_id).replace("{{topics}}", &topics.join(", "));
    Ok(vec![
        ("README.md", fill(include_str!("../export/README.md"))),
        ("pom.xml", fill(include_str!("../export/pom.xml"))),
        ("streams.properties", properties),
        ("src/main/java/app/Pipeline.java", pipeline),
        ("src/main/java/app/Main.java", include_str!("../export/Main.java").to_owned()),
        ("src/main/java/app/JsonSerde.java", include_str!("../export/JsonSerde.java").to_owned()),
    ])
}
