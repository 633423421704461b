//! Programs on top of the client state machines, without I/O.
//!
//! - [`Process`] runs one of Kafka's command-line [`TOOLS`]. `admin` has those that send a few requests and end, and
//!   `streaming` those that produce, consume or read files.
//! - [`shell`] is the shell of the page's terminals.
//! - [`rest`] is a REST proxy with the API that `@upstash/kafka` calls.
//!
//! The shell and the proxy implement [`shore_app::Application`]. A process runs in the shell, or directly in a host
//! that opens its connections: see [`ClientOutput`].

mod admin;
mod failure;
mod java;
mod options;
mod process;
mod properties;
pub mod rest;
mod script;
pub mod shell;
mod streaming;
mod table;

pub use options::Tool;
pub use process::{FileError, Files, Process, ProcessOutput};
pub use properties::parse_properties;
pub use shore_app::{ClientId, ClientOutput, Environment};

/// The version of Apache Kafka whose tools these are modelled on.
pub const KAFKA_VERSION: &str = "4.3.1";

/// All command-line tools. [`find_tool`] finds one by its name.
pub const TOOLS: [&Tool; 23] = [
    &admin::topics::TOOL,
    &streaming::console_producer::TOOL,
    &streaming::console_consumer::TOOL,
    &admin::consumer_groups::TOOL,
    &streaming::console_consumer::SHARE_TOOL,
    &admin::share_groups::TOOL,
    &admin::configs::TOOL,
    &admin::acls::TOOL,
    &admin::get_offsets::TOOL,
    &admin::groups::TOOL,
    &admin::delete_records::TOOL,
    &admin::leader_election::TOOL,
    &admin::reassign_partitions::TOOL,
    &admin::metadata_quorum::TOOL,
    &admin::features::TOOL,
    &admin::cluster::TOOL,
    &admin::log_dirs::TOOL,
    &admin::transactions::TOOL,
    &admin::streams_application_reset::TOOL,
    &admin::broker_api_versions::TOOL,
    &streaming::dump_log::TOOL,
    &streaming::producer_perf_test::TOOL,
    &streaming::consumer_perf_test::TOOL,
];

/// Finds a tool by its name, with or without `kafka-` and `.sh`.
pub fn find_tool(name: &str) -> Option<&'static Tool> {
    find_among(TOOLS, name)
}

/// The tools of the shell, which include those that need the schema registry.
fn shell_tools() -> impl Iterator<Item = &'static Tool> {
    TOOLS.into_iter().chain([&streaming::avro::PRODUCER, &streaming::avro::CONSUMER])
}

fn find_among(tools: impl IntoIterator<Item = &'static Tool>, name: &str) -> Option<&'static Tool> {
    let name = name.strip_suffix(".sh").unwrap_or(name);
    let name = name.strip_prefix("kafka-").unwrap_or(name);
    tools.into_iter().find(|tool| tool.name == name)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_readme_counts_the_tools() {
        let count = format!(" {} of Kafka's command-line tools", super::TOOLS.len());
        assert!(include_str!("../../../README.md").contains(&count), "README.md must say{count}");
    }

    #[test]
    fn each_unsupported_option_is_documented() {
        let rows = include_str!("../../../docs/features/tools.md").lines().filter(|line| line.starts_with("| `kafka-"));
        for tool in super::TOOLS {
            let row = rows.clone().find(|row| row.contains(&format!("`kafka-{}`", tool.name))).unwrap_or_default();
            for option in tool.unsupported {
                assert!(row.contains(&format!("`--{option}`")), "{} --{option}", tool.name);
            }
        }
    }
}
