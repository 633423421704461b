//! Programs that run outside their cluster's thread, like those of the page's editor.
//!
//! The clients of such a program live in a world without nodes (`uplink`). In the cluster's world, each client has a
//! proxy: an actor that replays what the client reports (`proxy`). The two worlds alternate: the cluster sends a
//! [`Tick`], and the program replies with [`Reports`].
//!
//! The host limits a program's memory by counting the bytes that it sends. Numbers in lists therefore have a fixed
//! width: as varints, they would take up to eight times more space in memory than in the message.

mod codec;
mod proxy;
mod uplink;

use bytes::Bytes;
use postcard::fixint;
use serde::{Deserialize, Serialize};

pub use self::codec::Message;
use self::codec::{frame, short_string};
pub(crate) use self::proxy::Proxy;
pub(crate) use self::uplink::Uplink;

/// Identifies one execution of a program. The host never reuses an id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProgramId(pub u32);

/// The cluster's time, and the network events for a program's clients since the last tick.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tick {
    pub now_micros: u64,
    pub wall_millis: i64,
    /// The host and the port of each bootstrap broker.
    pub brokers: Vec<(String, u16)>,
    /// The listener of the bootstrap brokers. `None` if it is PLAINTEXT.
    pub secured_listener: Option<SecuredListener>,
    /// Each event with the id of its client.
    pub arrivals: Vec<(u32, Arrival)>,
}

/// The security protocol and the SASL mechanisms of the listener that a program connects to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecuredListener {
    pub name: String,
    pub protocol: String,
    /// Empty without SASL.
    pub mechanisms: Vec<String>,
}

/// A network event on one of a client's connections.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Arrival {
    Connected {
        conn: u64,
    },
    Response {
        conn: u64,
        #[serde(with = "frame")]
        frame: Bytes,
    },
    Closed {
        conn: u64,
    },
    /// The response to a [`Report::Http`] with the same number.
    Http {
        status: u16,
        body: String,
    },
}

/// What a program's clients have done, as pairs of client id and report. A program can forge all of it.
pub type Reports = Vec<(u32, Report)>;

/// The maximum number of reports in one reply. It limits the cluster's work per tick.
pub const MAX_REPORTS: usize = 256;
/// The maximum number of offsets in a [`Report::Consumed`].
const MAX_RECORDS: usize = 1_000;

/// What a program's client has done. Its proxy in the cluster's world does the same.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Report {
    Opened {
        #[serde(with = "short_string")]
        client_id: String,
        status: Status,
    },
    Changed {
        status: Status,
    },
    Closed,
    Dial {
        conn: u64,
        #[serde(with = "short_string")]
        host: String,
        port: u16,
    },
    Send {
        conn: u64,
        #[serde(with = "frame")]
        frame: Bytes,
    },
    Disconnect {
        conn: u64,
    },
    /// The program has sent records. The cluster reads their keys and values from the requests.
    Queued {
        #[serde(with = "short_string")]
        topic: String,
        numbers: Vec<RecordNumber>,
    },
    /// The request with this correlation id contains a batch of these records.
    Transmitted {
        partition: Partition,
        numbers: Vec<RecordNumber>,
        correlation_id: i32,
        acks: i16,
    },
    Acknowledged {
        #[serde(with = "short_string")]
        topic: String,
        partition: i32,
        /// -1 if the broker did not return it.
        base_offset: i64,
        numbers: Vec<RecordNumber>,
    },
    Failed {
        #[serde(with = "short_string")]
        topic: String,
        partition: i32,
        #[serde(with = "short_string")]
        error: String,
        numbers: Vec<RecordNumber>,
    },
    Consumed {
        #[serde(with = "short_string")]
        topic: String,
        partition: i32,
        offsets: Vec<Offset>,
    },
    Assigned {
        generation: i32,
        partitions: Vec<Partition>,
    },
    Revoked {
        partitions: Vec<Partition>,
    },
    /// A request for the REST proxy. It comes with its own number instead of a client id.
    Http {
        #[serde(with = "short_string")]
        method: String,
        path: String,
        /// One `name:value` in each line.
        headers: String,
        #[serde(with = "frame")]
        body: Bytes,
    },
}

/// The number that a producer gave to a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordNumber(#[serde(with = "fixint::le")] pub u64);

/// A record's offset, encoded with a fixed size.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Offset(#[serde(with = "fixint::le")] pub i64);

/// A topic-partition in a [`Report`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partition {
    #[serde(with = "short_string")]
    pub topic: String,
    #[serde(with = "fixint::le")]
    pub partition: i32,
}

/// The client state that the page shows on the client's card.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Status {
    Admin,
    Producer {
        /// The number of records that are neither acknowledged nor failed.
        unfinished: u32,
    },
    Consumer {
        #[serde(with = "short_string")]
        group: String,
        #[serde(with = "short_string")]
        member_id: String,
        is_stable: bool,
        partitions: Vec<PartitionStatus>,
    },
}

/// A partition that is assigned to a consumer. Position and lag are negative until the consumer knows them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionStatus {
    #[serde(with = "short_string")]
    pub topic: String,
    #[serde(with = "fixint::le")]
    pub partition: i32,
    #[serde(with = "fixint::le")]
    pub position: i64,
    #[serde(with = "fixint::le")]
    pub lag: i64,
    pub is_paused: bool,
}
