//! The data in a worker's JoinGroup and SyncGroup requests: version 1 of Connect's protocol (KIP-415).

use bytes::Bytes;
use shore_base::SmallSort;
use shore_wire::codec::{DecodeError, Reader, Writer};

use super::assignor::Assignment;
use super::state::Job;
use crate::task::TaskId;

pub(super) const NAME: &str = "compatible";
const VERSION: i16 = 1;
const CONNECTOR_TASK_NUMBER: i32 = -1;

/// The worker that writes a message.
pub(super) struct Sender<'a> {
    pub worker: &'a str,
    pub member_id: &'a str,
    pub config_offset: i64,
}

pub(super) fn encode_subscription(sender: &Sender<'_>, owned: &[Job]) -> Bytes {
    let mut w = Writer::new();
    w.i16(VERSION);
    write_sender(&mut w, sender);
    w.bytes(&encode_assignment(sender, &Assignment { assigned: owned.to_vec(), revoked: Vec::new() }));
    w.into_bytes()
}

/// Returns the jobs that the worker owns.
pub(super) fn decode_subscription(bytes: &[u8]) -> Result<Vec<Job>, DecodeError> {
    let mut r = Reader::new(bytes);
    let _version = r.i16()?;
    let _url = r.string()?;
    let _config_offset = r.i64()?;
    let (_leader, owned) = decode_assignment(r.bytes()?)?;
    Ok(owned.assigned)
}

pub(super) fn encode_assignment(leader: &Sender<'_>, assignment: &Assignment) -> Bytes {
    let mut w = Writer::new();
    w.i16(VERSION);
    // No error.
    w.i16(0);
    w.string(leader.member_id);
    write_sender(&mut w, leader);
    write_jobs(&mut w, &assignment.assigned);
    write_jobs(&mut w, &assignment.revoked);
    // No scheduled delay.
    w.i32(0);
    w.into_bytes()
}

/// Also returns the id of the leader.
pub(super) fn decode_assignment(bytes: &[u8]) -> Result<(String, Assignment), DecodeError> {
    let mut r = Reader::new(bytes);
    let _version = r.i16()?;
    let _error = r.i16()?;
    let _leader_member = r.string()?;
    let leader = r.string()?.trim_start_matches("http://").trim_end_matches('/');
    let _config_offset = r.i64()?;
    Ok((leader.to_owned(), Assignment { assigned: read_jobs(&mut r)?, revoked: read_jobs(&mut r)? }))
}

fn write_sender(w: &mut Writer, sender: &Sender<'_>) {
    w.string(&format!("http://{}/", sender.worker));
    w.i64(sender.config_offset);
}

fn write_jobs(w: &mut Writer, jobs: &[Job]) {
    let mut jobs: Vec<&Job> = jobs.iter().collect();
    jobs.small_sort_by_key(|job| job.connector());
    let by_connector: Vec<_> = jobs.chunk_by(|one, other| one.connector() == other.connector()).collect();
    w.array(&by_connector, |w, jobs| {
        w.string(jobs[0].connector());
        w.array(jobs, |w, job| {
            w.i32(if let Job::Task(task) = job { task.number as i32 } else { CONNECTOR_TASK_NUMBER })
        });
    });
}

fn read_jobs(r: &mut Reader<'_>) -> Result<Vec<Job>, DecodeError> {
    let by_connector = r.nullable_array(|r| {
        let name = r.string()?;
        r.array(|r| {
            Ok(match u32::try_from(r.i32()?) {
                Ok(number) => Job::Task(TaskId { connector: name.to_owned(), number }),
                Err(_) => Job::Connector(name.to_owned()),
            })
        })
    })?;
    Ok(by_connector.unwrap_or_default().concat())
}
