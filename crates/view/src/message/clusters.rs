//! Two clusters, and what MirrorMaker has copied between them.

use std::collections::BTreeMap;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
pub use shore_sim::{LinkState, Side};

use super::{RecordId, RecordText};

/// The overview of both clusters. The rest of the screen shows one of them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Clusters {
    /// The cluster that the rest of the screen shows, and that actions apply to.
    pub shown: Side,
    /// In the order of [`Side`].
    pub sites: [Site; 2],
    pub link: LinkState,
    /// The `mm2.properties`. `None` unless MirrorMaker runs.
    pub properties: Option<BTreeMap<String, String>>,
    pub connectors: Vec<MirrorConnector>,
    pub warnings: Vec<String>,
    pub topics: Vec<MirroredTopic>,
    pub unmirrored: Vec<UnmirroredTopic>,
    pub failover: Option<FailoverReport>,
}

/// One cluster in the overview.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Site {
    pub name: Rc<str>,
    pub brokers: usize,
    pub running_brokers: usize,
    pub topics: Vec<SiteTopic>,
    pub clients: Vec<SiteClient>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SiteTopic {
    pub name: Rc<str>,
    /// MirrorMaker writes to it.
    pub is_copy: bool,
    pub partitions: usize,
    /// The newest records of its first partitions, oldest first.
    pub lanes: Vec<Vec<SiteRecord>>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SiteRecord {
    pub id: RecordId,
    pub offset: i64,
    pub text: RecordText,
    pub is_aborted: bool,
    pub awaits_copy: bool,
}

/// A producer, or a group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SiteClient {
    pub name: Rc<str>,
    pub is_group: bool,
    pub is_running: bool,
    /// What it does, or where it has gone.
    pub status: String,
}

/// The connector that copies records, or the one that translates offsets.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MirrorConnector {
    pub name: Rc<str>,
    pub source: Side,
    pub problem: Option<String>,
    pub status: String,
}

/// A topic that is copied to the other cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MirroredTopic {
    pub source: Side,
    pub name: Rc<str>,
    pub copy: Rc<str>,
    pub partitions: Vec<MirroredPartition>,
    /// The age of the oldest record that is not copied yet.
    pub lag_micros: Option<u64>,
    /// The groups that read it in the source. Empty while the target is down, because their offsets there are unknown.
    pub groups: Vec<MirroredGroup>,
    /// False if the source is down, or was so before the failover.
    pub knows_commits: bool,
}

/// A topic of a simulated producer that is not copied. A failover leaves all its records behind.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct UnmirroredTopic {
    pub source: Side,
    pub name: Rc<str>,
    pub records: i64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MirroredPartition {
    pub index: i32,
    /// The high watermarks.
    pub source_end: i64,
    pub copy_end: i64,
    pub uncopied: Tally,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MirroredGroup {
    pub id: Rc<str>,
    /// Its consumers have failed over, so the figures are results and not forecasts.
    pub has_moved: bool,
    /// In the order of the topic's partitions.
    pub partitions: Vec<GroupProgress>,
}

/// What a failover means for a group in one partition.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct GroupProgress {
    /// In the source.
    pub committed: Option<i64>,
    /// The group's offset in the copy. Without one, `auto.offset.reset` decides.
    pub translated: Option<i64>,
    /// The records that the group has handled in the source, and handles in the copy too.
    pub repeated: Tally,
    /// The copied records that it has not handled in the source, and that are before its start in the copy.
    pub skipped: Tally,
}

/// A number of records of the source.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Tally {
    pub count: i64,
    /// The oldest of them, if it has a history.
    pub first: Option<RecordId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct FailoverReport {
    pub from: Side,
    pub at_micros: u64,
    /// The failed cluster has no running broker.
    pub is_down: bool,
    pub uncopied: i64,
    pub handled_twice: i64,
    pub skipped: i64,
}

impl Clusters {
    pub fn site(&self, side: Side) -> &Site {
        &self.sites[side as usize]
    }

    /// Whether the records that are not copied yet exist only in a cluster that has failed.
    pub fn is_lost(&self, side: Side) -> bool {
        self.failover.is_some_and(|failover| failover.from == side && failover.is_down)
    }
}

impl MirroredTopic {
    pub fn uncopied(&self) -> i64 {
        self.partitions.iter().map(|partition| partition.uncopied.count).sum()
    }
}

impl MirroredGroup {
    pub fn repeated(&self) -> i64 {
        self.partitions.iter().map(|partition| partition.repeated.count).sum()
    }

    pub fn skipped(&self) -> i64 {
        self.partitions.iter().map(|partition| partition.skipped.count).sum()
    }
}
