//! The application of a consumer in a share group. It works on its records, and then acknowledges each of them.

use shore_app::{ActorEvent, Clock};
use shore_base::{Duration, Instant};
use shore_client::{Acknowledgement, ConsumedRecord, GroupProtocol, Records, TopicPartition};
use shore_engine::action::ActionError;

use super::ConsumerApp;
use super::spec::OnError;

/// Shorter than the shortest lock that a group can have by default.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(12);

/// A record that the application has polled and not acknowledged yet.
#[derive(Clone)]
pub(super) struct Job {
    at: TopicPartition,
    record: ConsumedRecord,
}

impl ConsumerApp {
    pub(super) fn run_shared(&mut self, clock: Clock) {
        if self.next_renewal().is_some_and(|at| at <= clock.now) {
            self.locked_at = clock.now;
            for Job { at, record } in &self.jobs {
                self.consumer.acknowledge(clock.now, at, record.offset, Acknowledgement::Renew);
            }
        }
        while self.busy_until <= clock.now && !self.consumer.is_closed() {
            for job in std::mem::take(&mut self.jobs) {
                let acknowledgement = self.outcome_of(clock, &job);
                self.finish(clock.now, job, acknowledgement);
            }
            let Some(polled) = self.consumer.poll_records(clock.now) else { return };
            for Records { tp, records } in polled {
                self.jobs.extend(records.into_iter().map(|record| Job { at: tp.clone(), record }));
            }
            self.locked_at = clock.now;
            let work = self.spec.processing_time(self.jobs.len() as u64);
            self.busy_until = if self.spec.is_manual { Instant::MAX } else { clock.now + work };
        }
    }

    pub(super) fn next_renewal(&self) -> Option<Instant> {
        (self.spec.renews && !self.jobs.is_empty()).then(|| self.locked_at + RENEWAL_INTERVAL)
    }

    /// Acknowledges the record that the application is working on, for the action `acknowledge`.
    pub fn acknowledge(&mut self, now: Instant, acknowledgement: Acknowledgement) -> Result<(), ActionError> {
        let name = &self.spec.name;
        if self.spec.protocol != GroupProtocol::Share {
            return Err(format!("{name} is not in a share group, so it commits offsets instead").into());
        }
        let job = self.jobs.pop_front().ok_or_else(|| format!("{name} has no record; wait until it gets one"))?;
        if acknowledgement == Acknowledgement::Renew {
            self.jobs.push_front(job.clone());
        }
        self.finish(now, job, acknowledgement);
        if self.jobs.is_empty() {
            self.busy_until = now;
        }
        Ok(())
    }

    fn outcome_of(&mut self, clock: Clock, Job { at, record }: &Job) -> Acknowledgement {
        if !self.fails_on(record) && !self.random.percent(self.spec.fail_percent) {
            return Acknowledgement::Accept;
        }
        self.report_failure(at, record);
        if self.spec.on_error == OnError::DeadLetter {
            self.send_dead_letter(clock, at, record.clone());
        }
        if self.spec.on_error == OnError::Retry { Acknowledgement::Release } else { Acknowledgement::Reject }
    }

    /// A record counts as consumed when the application accepts it.
    fn finish(&mut self, now: Instant, Job { at, record }: Job, acknowledgement: Acknowledgement) {
        self.consumer.acknowledge(now, &at, record.offset, acknowledgement);
        if acknowledgement == Acknowledgement::Accept {
            self.consumed += 1;
            let records = vec![(record.offset, record.value)];
            self.events.push_back(ActorEvent::Consumed { topic: at.topic, partition: at.partition, records });
        }
    }
}
