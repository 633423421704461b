//! The former names of lessons and facts. Links, browser storage and saved progress files still contain them.

/// Translates the former name of a lesson. Any other name stays as it is.
pub fn current_name(name: &str) -> &str {
    let renamed = RENAMED_LESSONS.iter().find(|(former, _)| *former == name);
    renamed.map_or(name, |(_, current)| current)
}

/// The same for a fact. The link to a teacher's lesson contains the whole file, as it was written.
pub(crate) fn current_fact_name(name: &str) -> &str {
    match name {
        "others" => "other_producers_rate",
        "passed" => "share_start_offset",
        "size" => "bytes_per_record",
        _ => name,
    }
}

/// Pairs of former and current name. No lesson may use a former name again.
pub const RENAMED_LESSONS: &[(&str, &str)] = &[
    ("bad-night", "troubleshooting"),
    ("batches", "batching-and-compression"),
    ("broker-dies", "replication-and-failover"),
    ("calm-rebalance", "cooperative-rebalancing"),
    ("commit-too-early", "at-most-once"),
    ("controller", "controller-quorum"),
    ("crash-before-commit", "at-least-once"),
    ("first-program", "kafkajs-clients"),
    ("first-record", "records-and-offsets"),
    ("growing-moves-keys", "adding-partitions"),
    ("half-a-transfer", "transactions"),
    ("hot-key", "hot-keys"),
    ("how-many-partitions", "partition-count"),
    ("in-sync", "in-sync-replicas"),
    ("lag", "consumer-lag"),
    ("log-is-a-table", "log-compaction"),
    ("lost-answer", "idempotent-producers"),
    ("min-isr", "min-insync-replicas"),
    ("move-partitions", "partition-reassignment"),
    ("old-tutorial", "zookeeper-commands"),
    ("order-has-limits", "ordering-guarantees"),
    ("order-pipeline", "event-driven-design"),
    ("poison-record", "poison-records"),
    ("queue-or-log", "log-or-queue"),
    ("quickstart", "command-line-tools"),
    ("read-it-again", "committed-offsets"),
    ("reader-takes-a-break", "asynchronous-services"),
    ("reading-takes-nothing", "consumers"),
    ("replayed-mails", "events-and-commands"),
    ("same-key", "keys-and-partitioning"),
    ("serverless-door", "serverless-and-rest"),
    ("several-logs", "partitions"),
    ("takeover", "session-timeouts"),
    ("three-cases", "consumer-groups"),
    ("two-clients-one-key", "partitioners"),
    ("unclean", "unclean-leader-election"),
];
