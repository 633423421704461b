//! Programs that run apart from their cluster, like those of the page's Code tab.
//!
//! The clients of such a program live in a world without nodes (`uplink`). In the world of the cluster, each of them has a
//! stand-in: an actor that repeats what the client reports (`stand_in`). The two worlds take turns. The cluster sends a
//! [`Tick`], and the program answers with [`Reports`].

mod codec;
mod stand_in;
#[cfg(test)]
mod tests;
mod uplink;

use bytes::Bytes;

pub use self::codec::Message;
use self::codec::{message_enum, message_struct};
pub(crate) use self::stand_in::StandIn;
pub(crate) use self::uplink::Uplink;

/// Identifies one run of a program. The host uses no number twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProgramId(pub u32);

message_struct! {
    /// The time of the cluster, and what has reached the clients of a program since the last tick.
    pub struct Tick {
        now_micros: u64,
        wall_millis: i64,
        brokers: Vec<(String, u16)>,
        arrivals: Vec<(u32, Arrival)>,
    }
}

message_enum! {
    /// What reaches a client on one of its connections.
    pub enum Arrival {
        0 => Connected { conn: u64 },
        1 => Response { conn: u64, frame: Bytes },
        2 => Closed { conn: u64 },
    }
}

/// What the clients of a program have done, each with the program's number for the client. A program can forge all of it.
pub type Reports = Vec<(u32, Report)>;

/// The most reports in one answer. It limits the work of the cluster for one tick.
const MAX_REPORTS: usize = 256;
/// The most records in one report.
const MAX_RECORDS: usize = 1_000;

message_enum! {
    pub enum Report {
        0 => Opened { client_id: String, status: Status },
        1 => Changed { status: Status },
        2 => Closed {},
        3 => Dial { conn: u64, host: String, port: u16 },
        4 => Send { conn: u64, frame: Bytes },
        5 => Hangup { conn: u64 },
        6 => Acknowledged { topic: String, partition: i32, base_offset: i64, numbers: Vec<u64> },
        7 => Failed { topic: String, partition: i32, error: String, numbers: Vec<u64> },
        8 => Consumed { topic: String, partition: i32, offsets: Vec<i64> },
        9 => Assigned { generation: i32, partitions: Vec<(String, i32)> },
        10 => Revoked { partitions: Vec<(String, i32)> },
    }
}

message_enum! {
    /// The state of a client that its card shows.
    pub enum Status {
        0 => Admin {},
        1 => Producer { unfinished: u32 },
        2 => Consumer { group: String, member_id: String, is_stable: bool, partitions: Vec<Reading> },
    }
}

message_struct! {
    /// A partition that is assigned to a consumer. Position and lag are negative until the consumer knows them.
    pub struct Reading {
        topic: String,
        partition: i32,
        position: i64,
        lag: i64,
        is_paused: bool,
    }
}
