//! How a part of the broker informs the parts above it, which it cannot call.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::Uuid;
use shore_wire::error::ErrorCode;

use super::output::{CoordinatorLoad, LoadFor};
use crate::replica::{PartitionId, Waiter, WriteId};
use crate::request::{RequestContext, RequestId};
use crate::share_state::{Job, Requester, StateResults};

/// The broker passes each notice on as soon as the part that has raised it returns.
#[derive(Clone, Debug)]
pub(crate) enum Notice {
    /// Appended records are as durable as their waiter needs them, or have failed.
    AppendFinished {
        waiter: Waiter,
        result: Result<(), ErrorCode>,
    },
    /// A follower has reported a new log start offset.
    FollowerLogStartMoved,
    /// No log is being recovered any more.
    RecoveryFinished,
    /// The cleaner has replaced the files of a load, so its reader must look up the records again.
    LoadOutdated(LoadFor),
    /// The verification of a request's partitions has ended. `unverified` has the partitions that failed it.
    Verified {
        request: RequestId,
        unverified: Unverified,
    },
    /// A request no longer waits for topics, and runs again.
    RetryRequest {
        ctx: RequestContext,
        body: Bytes,
    },
    /// The high watermark of a partition that share groups read has moved.
    RecordsCommitted(PartitionId),
    /// An internal topic must be created.
    TopicNeeded(&'static str),
    /// A part has work for the share coordinators.
    ShareJob(Job),
    ShareJobDone {
        requester: Requester,
        group: Arc<str>,
        results: StateResults,
    },
    Coordinators(CoordinatorNotice),
}

/// A notice that every coordinator gets.
#[derive(Clone, Debug)]
pub(crate) enum CoordinatorNotice {
    /// This broker has begun a leader epoch, with this high watermark. `was_leader` refers to the previous epoch.
    BecameLeader {
        id: PartitionId,
        was_leader: bool,
        high_watermark: i64,
    },
    StoppedLeading(PartitionId),
    /// A paused load may be able to continue: the high watermark has moved, or its backoff has ended.
    ResumeLoad(PartitionId),
    /// The records that a load needs next are in memory.
    RecordsLoaded(CoordinatorLoad),
    LoadFailed {
        load: CoordinatorLoad,
        error: String,
    },
    WriteFinished {
        topic: &'static str,
        write: WriteId,
        result: Result<(), ErrorCode>,
    },
    TopicDeleted {
        name: Arc<str>,
        id: Uuid,
    },
}

/// Partitions that could not be verified, with the reasons.
pub(crate) type Unverified = BTreeMap<(Arc<str>, i32), ErrorCode>;
