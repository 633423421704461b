//! What the broker asks of its node.

use shore_base::{ConnId, Duration, Instant};
use shore_log::storage::{FileName, ReadRange, StoreOp};
use shore_wire::frame::Frame;

use crate::channels::Outgoing;
use crate::event::Event;
use crate::outgoing::Purpose;
use crate::replica::PartitionId;
use crate::request::RequestId;
use crate::security::authorizer::Check;

/// The pause after the store has failed to load something that no request waits for.
pub(crate) const LOAD_BACKOFF: Duration = Duration::from_secs(1);

#[derive(Clone, Debug)]
pub(crate) enum BrokerOutput {
    Respond {
        request: RequestId,
        frame: Frame,
    },
    Close {
        request: RequestId,
        reason: String,
    },
    /// The request has no response.
    NoResponse {
        request: RequestId,
    },
    /// Whether the requests behind this one on its connection have to wait.
    Block {
        request: RequestId,
        is_blocking: bool,
    },
    /// Serve no further request of this connection before `until`.
    Mute {
        conn: ConnId,
        until: Instant,
    },
    Load {
        purpose: LoadFor,
        reads: Vec<ReadRange>,
    },
    /// List the files of a partition, once the earlier [`BrokerOutput::Store`] ops on them have succeeded.
    List {
        id: PartitionId,
        directory: FileName,
    },
    Store(StoreOp),
    /// The cleaner's writes. The node passes `call` back when they complete.
    Clean {
        ops: Vec<StoreOp>,
        call: u64,
    },
    /// A request to another node, or to this one.
    Send(Outgoing<Purpose>),
    /// Send a request again: the node that received it does not lead the quorum.
    Retry(Outgoing<Purpose>),
    Event(Event),
    Log(String),
    Access(Check),
    /// The broker cannot be part of the cluster, for this reason.
    Fail(String),
    Ready,
    /// The broker can stop. After a clean shutdown, `clean_epoch` is the epoch of its registration.
    ShutDown {
        clean_epoch: Option<i64>,
    },
}

/// The purpose of a load, which decides how the loaded bytes are used.
#[derive(Clone, Debug)]
pub(crate) enum LoadFor {
    Cleaner {
        call: u64,
    },
    Recovery(Vec<(PartitionId, usize)>),
    /// The files of a log that is being truncated. The store lists them.
    Reopening(PartitionId),
    /// The topic ids in the directories with these names.
    StrayDirectories(Vec<String>),
    /// A search in the kept files of a partition.
    Salvage {
        id: PartitionId,
        range: ReadRange,
    },
    /// A parked request that needs ranges of these partitions.
    Request {
        request: RequestId,
        ranges: Vec<(PartitionId, ReadRange)>,
    },
    Coordinator {
        load: CoordinatorLoad,
        ranges: Vec<ReadRange>,
    },
}

/// A partition of a coordinator's topic whose records are being replayed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CoordinatorLoad {
    pub id: PartitionId,
    /// The leader epoch of this broker. The load is dropped if a later epoch begins.
    pub epoch: i32,
    pub next_offset: i64,
    /// The end of the log when the epoch began.
    pub end: i64,
}
