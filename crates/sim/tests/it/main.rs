//! Tests of whole simulated clusters. They share one binary, because each binary costs link time.

mod connect;
mod damage;
mod extreme_configs;
mod groups;
mod ledger;
mod memory_durability;
mod quotas;
mod random_damage;
mod recording;
mod recreation;
mod registry;
mod remote;
mod replication;
mod rest;
mod rules;
mod security;
mod streams;
mod terminal;
mod timeline;
mod tracking;
mod zones;
