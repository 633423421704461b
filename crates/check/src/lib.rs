//! Simulated runs that find bugs in the broker and the clients. For development only.
//!
//! A kind and a seed determine a run ([`RunSpec`]): its nodes, clients, topics and faults. After a while all faults
//! are repaired. Then the cluster must become idle, and everything in its logs is read and compared with what the
//! clients saw. There is one run loop (`run`) and one scenario (`cluster`), which draws its faults as a swarm. Its runs
//! are of these kinds:
//!
//! - A *single-node* run has many kinds of clients and topics (`cluster/workloads`), and some clients speak old
//!   versions of the protocol. The node crashes at any disk call, even while it starts.
//! - A *cluster* run has several brokers, and compares the nodes with each other all the time. At the end, all replicas
//!   are in sync and equal.
//! - A *pipeline* run adds a Kafka Streams application to a cluster run. A *registry run* adds clients of the schema
//!   registry, and a *connect run* adds workers of Kafka Connect.
//!
//! A *failover run* (`failover`) has two clusters and MirrorMaker, with a swarm and invariants of its own.
//!
//! `cargo xtask bugs` tests the invariants: it injects the bugs of `bugs.txt` one at a time, and expects each to be
//! caught.
//!
//! # Invariants
//!
//! The checker watches the whole run. The numbers are those that its messages contain.
//!
//! | invariant | |
//! |---|---|
//! | 1 | Log start <= last stable offset <= high watermark <= log end |
//! | 2 | Offsets have no gaps, and each is used once |
//! | 3 | A leader epoch has one leader |
//! | 4 | Leader epochs never fall |
//! | 6 | Acknowledged records are kept, and committed ones never change |
//! | 7 | Each in-sync replica and each eligible leader replica holds the committed records |
//! | 8 | Records that were read never change |
//! | 10 | `acks=all` waits until the records are committed |
//! | 11 | An error response tells whether the records are in the log |
//! | 12 | The leader is in the ISR, and the ISR consists of replicas |
//! | 17 | Each batch has the leader epoch of its offset |
//! | 18 | Clients with a stale leader epoch get no records |
//! | 20 | An epoch has one controller, and the epochs of a node never fall |
//! | 23 | The same metadata log gives the same metadata |
//! | 24 | Broker epochs rise |
//! | 26 | Records with the same key are in the same partition |
//! | 27 | Records of idempotent producers are written once |
//! | 28 | Records of a producer are in order |
//! | 29 | Producer ids are unique |
//! | 30 | A partition has one owner in each group |
//! | 31 | Generations rise by one, and members join the newest |
//! | 32 | Assignments are complete and even |
//! | 33 | A partition is given up before another member gets it |
//! | 34 | Silent members are removed, others are not |
//! | 35 | Only current members commit offsets |
//! | 36 | A group gets back the offsets that it committed |
//! | 37 | Offsets are kept for their retention, then they expire |
//! | 38 | Consumers get records in order, without gaps |
//! | 39 | Consumers get every acknowledged record, and processors write each record once |
//! | 40 | A transaction changes its state only as Apache Kafka allows |
//! | 41 | All records of a transaction are committed, or none |
//! | 42 | Consumers with `read_committed` get committed records only |
//! | 43 | The last stable offset is the start of the first open transaction |
//! | 44 | Fetch responses list the aborted transactions |
//! | 45 | Fenced producers are rejected |
//! | 46 | No transaction stays open |
//! | 47 | Retention deletes only committed records, oldest first |
//! | 48 | Compaction keeps the last record of each key, and the memory ceiling does too |
//! | 49 | Deleted records stay deleted, and no fetch returns them |
//! | 51 | A client without the permission writes nothing |
//! | 53 | Kafka Streams loses no input, and with exactly-once counts each one once |
//! | 54 | The same seed gives the same run |
//! | 55 | The cluster becomes idle after all faults are repaired |
//! | 56 | A repair never removes the last intact copy of a batch |
//! | 57 | A new transaction or share coordinator waits until its state is committed |
//! | 58 | The registry keeps each acknowledged version, and no id names two schemas |
//! | 59 | Change data capture loses no change, and the bucket has each offset once |
//! | 60 | After a failover, a translated offset never skips a copied record |
//! | 61 | MirrorMaker copies every record |
//!
//! Other invariants have no number: producers give up only if they must, and ListOffsets returns the ends of the log.
//! Missing numbers are reserved, for example 50 and 52 for quotas and share groups.
//!
//! # What the invariants do not cover
//!
//! - All invariants end with a loss that Apache Kafka's design allows in these runs: an unclean election after the last
//!   leader has lost its files, or the loss of the disk with the last intact copy of a flipped batch. The run counts
//!   it, and then only requires that the replicas become equal.
//! - Bits flip only in batches, and in a leader epoch only if both neighbouring batches have the same epoch.
//!   `crates/sim/tests/it/damage.rs` tests other damage.
//! - No member subscribes with a regular expression. The transcripts in `tests/oracle` cover those.
//! - Requests between nodes are not checked, only their effects.
//! - 11 skips transactional requests, which may wait before they append.
//! - 18 skips partitions that a request takes from its fetch session.
//! - 24: the broker's own tests cover requests with a stale broker epoch, which never leave the node.
//! - 32 allows partitions without an owner after a new client replaced a static member of a cooperative group. Apache
//!   Kafka 4.3.1 has them too, until the next rebalance (see `tests/it/cooperative.rs`). A run that would stay in this
//!   state adds another member.
//! - 27 and 28 skip a partition that rejected a sequence number after a restart or a truncation.
//! - 36 accepts the offsets of aborted transactions. 36 and 45 skip coordinators that do not know of their successor.
//! - 28, 39 and 41 skip the transactions and processors of topics from which the memory ceiling has deleted records.
//! - 44 skips logs that were not read completely, and accepts lists that are longer than necessary.
//! - 49 allows deleted records to return after a crash, and with a new leader that has been fenced.
//! - 45 skips AddPartitionsToTxn and AddOffsetsToTxn. The coordinator's own tests cover them.

mod auditor;
pub mod checker;
mod cluster;
mod counts;
mod failover;
mod idle;
mod report;
mod run;
mod spec;
mod supervisor;

pub use checker::{Checker, ReadRecords, Violation};
pub use counts::Counts;
pub use idle::GroupTopics;
pub use report::RunReport;
pub use spec::RunSpec;
