//! What a host gives to an application.

use bytes::Bytes;
use shore_base::{Instant, Uuid, WallTime};
use shore_client::ClientConfig;
use shore_external::External;

use crate::files::LocalFiles;

/// What an application can use while it runs.
pub struct Context<'a> {
    /// The current time.
    pub clock: Clock,
    /// The application's own disk.
    pub files: &'a mut LocalFiles,
    /// The systems outside of Kafka, which all applications share.
    pub external: &'a mut External,
    /// The cluster around the application.
    pub host: &'a dyn Host,
}

/// Describes the cluster on request, because most calls of an application do not need the description.
pub trait Host: LogDirectories {
    /// The settings for new clients. Their random seed depends on `name`.
    fn environment(&self, name: &str) -> Environment;

    /// `None` in a world without nodes.
    fn cluster_id(&self) -> Option<Uuid>;

    /// The zone in which the application runs.
    fn zone(&self) -> Option<&str> {
        None
    }

    /// `None` unless the page has two clusters.
    fn other_cluster(&self) -> Option<&OtherCluster> {
        None
    }
}

/// The cluster in which an application does not run.
#[derive(Clone, Debug)]
pub struct OtherCluster {
    pub name: String,
    /// What the application's own cluster is called.
    pub own_name: String,
    /// The defaults of the clients that connect to it.
    pub client: ClientConfig,
}

/// The current virtual time and wall time.
#[derive(Clone, Copy)]
pub struct Clock {
    pub now: Instant,
    pub wall: WallTime,
}

/// The time and the settings that the host gives to a process.
#[derive(Clone, Debug)]
pub struct Environment {
    /// The virtual time.
    pub now: Instant,
    /// The wall clock at `now`.
    pub wall: WallTime,
    /// The defaults of the clients. Any addresses in it replace host names that the host cannot resolve.
    pub client: ClientConfig,
    /// Like the addresses in `client`, for `--bootstrap-controller`.
    pub controllers: Vec<(String, u16)>,
    /// Its name is a host name for its brokers.
    pub other_cluster: Option<OtherCluster>,
    /// The standard input and output are a terminal.
    pub is_interactive: bool,
}

/// The disks of a cluster's nodes, which the terminals can read.
pub trait LogDirectories {
    /// The ids of the nodes, each with the paths of its files within its log directory.
    fn list(&self) -> Vec<(i32, Vec<String>)>;

    /// The whole content of a file from [`Self::list`]. `None` if it cannot be read.
    fn read(&self, node: i32, path: &str) -> Option<Bytes>;
}
