//! The handlers of the broker's APIs, one file per API. `broker/apis.rs` lists them, each with the parts of the broker
//! that it gets. A handler whose requests can wait also defines the part that holds them.
//!
//! Versions that Apache Kafka 4 removed get the same responses as from Apache Kafka 3.9.

pub(crate) mod forwarding;
pub(crate) mod group_request;
pub(crate) mod k00_produce;
pub(crate) mod k01_fetch;
pub(crate) mod k02_list_offsets;
pub(crate) mod k03_metadata;
pub(crate) mod k08_offset_commit;
pub(crate) mod k09_offset_fetch;
pub(crate) mod k10_find_coordinator;
pub(crate) mod k11_join_group;
pub(crate) mod k12_heartbeat;
pub(crate) mod k13_leave_group;
pub(crate) mod k14_sync_group;
pub(crate) mod k15_describe_groups;
pub(crate) mod k16_list_groups;
pub(crate) mod k18_api_versions;
pub(crate) mod k20_delete_topics;
pub(crate) mod k21_delete_records;
pub(crate) mod k22_init_producer_id;
pub(crate) mod k23_offset_for_leader_epoch;
pub(crate) mod k24_add_partitions_to_txn;
pub(crate) mod k25_add_offsets_to_txn;
pub(crate) mod k26_end_txn;
pub(crate) mod k27_write_txn_markers;
pub(crate) mod k28_txn_offset_commit;
pub(crate) mod k32_describe_configs;
pub(crate) mod k34_alter_replica_log_dirs;
pub(crate) mod k35_describe_log_dirs;
pub(crate) mod k42_delete_groups;
pub(crate) mod k44_incremental_alter_configs;
pub(crate) mod k47_offset_delete;
pub(crate) mod k48_describe_client_quotas;
pub(crate) mod k60_describe_cluster;
pub(crate) mod k61_describe_producers;
pub(crate) mod k65_describe_transactions;
pub(crate) mod k66_list_transactions;
pub(crate) mod k74_list_config_resources;
pub(crate) mod k75_describe_topic_partitions;
pub(crate) mod operations;
pub(crate) mod produce_verification;
pub(crate) mod security;
pub(crate) mod topic_creation;
pub(crate) mod verification;
