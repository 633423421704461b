//! Compares the encodings with frames recorded from real clients and Apache Kafka.

mod apis;
mod fetch;
mod fields;
mod golden;
mod message_sets;
mod recorded;
mod records;
mod vectors;
