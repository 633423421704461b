//! A node of the cluster. It consists of a controller and a broker, both state machines.

mod api;
mod boot;
mod broker;
mod channels;
mod config;
mod connection;
mod controller;
mod coordinator;
mod coordinator_topic;
mod env;
pub mod event;
mod features;
pub mod group;
mod image;
mod limits;
mod log_ends;
pub mod node;
mod node_config;
mod outgoing;
mod pattern;
mod protocol;
mod quorum;
mod quota;
mod rate;
mod replica;
mod replica_manager;
mod reply;
mod request;
mod security;
pub mod share;
mod share_state;
mod topic_name;
#[cfg(test)]
mod transcript;
pub mod txn;
pub mod view;

pub use broker::{apis_markdown, served_apis};
pub use config::{RACK_AWARE_SELECTOR, SELECTOR_CONFIG, STANDARD_AUTHORIZER};
pub use config::{
    broker_config_default, broker_config_names, configs_markdown, group_config_default, is_valid_broker_config,
    is_valid_topic_config, topic_config_default, used_broker_configs, used_topic_configs,
};
pub use node::access_log::MAX_NEEDED_ACLS;
pub use node::{Input, Node, Output};
pub use node_config::{
    CONTROLLERS, ConfigError, Durability, NodeAddress, NodeConfig, Role, UnknownDurability, check_static_configs,
    default_configs, node_directory,
};
pub use security::listeners::{
    Listener, ListenerId, configured_listeners, has_authorizer, listener_config, prefixed_name,
};
pub use security::options::SecurityOptions;
pub use security::policy::ClientCertificates;
pub use security::{
    NODE_SUBJECT, NODE_USER, Origin, Peer, REGISTRY_USER, host_principal, is_reserved_user, issued_credentials,
};
pub use topic_name::is_internal as is_internal_topic;
pub use view::NodeView;
