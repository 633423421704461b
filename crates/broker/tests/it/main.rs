//! Tests of a whole node with request and response frames.

mod apis;
mod brokers;
mod cleaner;
mod cluster;
mod configs;
mod controller;
mod elections;
mod fetch;
mod groups;
mod harness;
mod hostile;
mod joining;
mod large_writes;
mod memory;
mod network;
mod parked;
mod produce;
mod quorum;
mod quotas;
mod recording;
mod removed_api_versions;
mod restart;
mod snapshots;
mod topic_creation;
mod topics;
mod transactions;
