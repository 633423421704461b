//! The systems that the Sandbox offers as starting points. Each opens like a shared link.

/// A script for a new cluster.
pub struct Example {
    pub title: &'static str,
    pub about: &'static str,
    pub script: &'static str,
}

/// All starting points.
pub const EXAMPLES: [Example; 4] = [
    Example {
        title: "Data pipeline",
        about: "Edit the orders in a table. Kafka Streams adds them up, and their totals end in a bucket.",
        script: include_str!("data-pipeline.txt"),
    },
    Example {
        title: "Word count",
        about: "Append lines to a file. A connector reads them, and Kafka Streams counts their words.",
        script: include_str!("word-count.txt"),
    },
    Example {
        title: "Orders in Avro",
        about: "A producer uses the schema registry, and a sink keeps each customer's last order in a table.",
        script: include_str!("avro-orders.txt"),
    },
    Example {
        title: "Job queue",
        about: "Three consumers of a share group work on one partition, and retry the jobs that fail.",
        script: include_str!("job-queue.txt"),
    },
];
