//! The gallery of examples. Each is a script whose comments describe it, and a picture with the same name.

use crate::message::{EventEntry, EventType};

/// The scripts have added all their clients by then.
pub const SET_UP_MICROS: u64 = 2_000_000;

macro_rules! examples {
    ($($name:literal,)*) => {
        &[$(Example {
            script: include_str!(concat!($name, ".txt")),
            picture: include_str!(concat!($name, ".svg")),
        }),*]
    };
}

/// In the order of the gallery.
pub const EXAMPLES: &[Example] = examples![
    "leader-failover",
    "lost-writes",
    "burst",
    "smallest",
    "rebalances",
    "replacement",
    "batching",
    "zones",
    "regions",
    "consumer-lag",
    "job-queue",
    "log-compaction",
    "exactly-once",
    "word-count",
    "windowed-join",
    "data-pipeline",
    "avro-orders",
    "secured-cluster",
];

/// The script of the example with logins and ACLs.
pub const SECURED_CLUSTER: &str = include_str!("secured-cluster.txt");

/// The script of a cluster without topics and clients.
pub const EMPTY_CLUSTER: &str = "shore-script 1\n";

/// A cluster of three brokers with its topics and clients.
#[derive(Debug, PartialEq, Eq)]
pub struct Example {
    pub script: &'static str,
    /// An SVG element. `www/styles/dialogs.css` has its classes.
    pub picture: &'static str,
}

impl Example {
    /// The example with this script.
    pub fn find(script: &str) -> Option<&'static Self> {
        EXAMPLES.iter().find(|example| example.script == script)
    }

    /// Its name in the gallery.
    pub fn title(&self) -> &'static str {
        self.comment("# Title: ")
    }

    /// One sentence on what to try.
    pub fn suggestion(&self) -> &'static str {
        self.comment("# Try: ")
    }

    /// The suggestion in a few words. An example that only asks the visitor to watch has its title instead.
    pub fn task(&self) -> &'static str {
        Some(self.comment("# Task: ")).filter(|task| !task.is_empty()).unwrap_or(self.title())
    }

    /// Whether this event shows that the visitor has done the task.
    pub fn is_done_by(&self, event: &EventEntry) -> bool {
        let name = match event.kind {
            EventType::LeaderMoved { .. } => "leader-moved",
            EventType::ConsumerAdded => "consumer-added",
            EventType::ClientCrashed => "client-killed",
            EventType::FailedOver => "failed-over",
            EventType::AccessRestored => "access-restored",
            _ => return false,
        };
        event.at_micros > SET_UP_MICROS && self.comment("# Done: ") == name
    }

    /// Whether it opens in the Flow view.
    pub fn shows_flow(&self) -> bool {
        self.comment("# View: ") == "Flow"
    }

    fn comment(&self, prefix: &str) -> &'static str {
        self.script.lines().find_map(|line| line.strip_prefix(prefix)).unwrap_or_default()
    }
}
