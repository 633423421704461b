//! The producer id and epoch, with which brokers detect duplicates.

use bytes::Bytes;
use shore_base::Instant;
use shore_wire::error::ErrorCode;
use shore_wire::messages::{InitProducerIdRequest, InitProducerIdResponse};

use super::{Producer, Purpose};
use crate::error::ClientError;
use crate::network::decode;

/// The state of the producer id: None -> Requested -> Known. Goes back to None when all epochs are used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ProducerIdentity {
    None,
    Requested {
        attempts: u32,
    },
    /// The last request failed, and is repeated at `until`.
    Waiting {
        until: Instant,
        attempts: u32,
    },
    Known {
        producer_id: i64,
        epoch: i16,
    },
}

impl ProducerIdentity {
    pub fn known(&self) -> Option<(i64, i16)> {
        match *self {
            Self::Known { producer_id, epoch } => Some((producer_id, epoch)),
            _ => None,
        }
    }

    /// Switches to the next epoch, so that new batches cannot collide with old ones that may be in the log.
    fn bump(&mut self) {
        *self = match *self {
            Self::Known { producer_id, epoch } if epoch < i16::MAX => Self::Known { producer_id, epoch: epoch + 1 },
            _ => Self::None,
        };
    }
}

impl Producer {
    /// Starts a new epoch if partitions need one. Their sequence numbers restart at 0. Other partitions stay in the old
    /// epoch until all their batches have a result.
    pub(super) fn begin_epoch(&mut self) {
        if self.needs_new_epoch.is_empty() {
            return;
        }
        if self.identity.known().is_some() {
            self.identity.bump();
        }
        let identity = self.identity.known();
        for tp in core::mem::take(&mut self.needs_new_epoch) {
            self.queue(&tp).reset_sequences(identity);
        }
    }

    pub(super) fn request_producer_id(&mut self) {
        let attempts = match self.identity {
            ProducerIdentity::Requested { .. } | ProducerIdentity::Known { .. } => return,
            ProducerIdentity::Waiting { until, .. } if until > self.now => return,
            ProducerIdentity::Waiting { attempts, .. } => attempts,
            ProducerIdentity::None => 0,
        };
        let Some(target) = self.network.any_ready_target(self.now) else { return };
        let Some(version) = self.network.version::<InitProducerIdRequest>(target, 5) else { return };
        let mut request = InitProducerIdRequest::default();
        // The schema's default is an empty transactional id, which brokers reject.
        request.transactional_id = None;
        request.transaction_timeout_ms = i32::MAX;
        if version >= 3 {
            request.producer_id = -1;
            request.producer_epoch = -1;
        }
        if self.network.send(self.now, target, version, &request, Purpose::InitProducerId).is_ok() {
            self.identity = ProducerIdentity::Requested { attempts };
        }
    }

    pub(super) fn handle_producer_id(&mut self, version: i16, frame: Bytes) {
        match decode::<InitProducerIdResponse>(version, frame) {
            Ok(response) if response.error_code == 0 => {
                let producer_id = response.producer_id;
                let epoch = response.producer_epoch;
                self.identity = ProducerIdentity::Known { producer_id, epoch };
            }
            Ok(response) if response.error_code == ErrorCode::ClusterAuthorizationFailed.code() => {
                self.give_up(Some(&ClientError::from_code(response.error_code)));
                self.retry_producer_id();
            }
            _ => self.retry_producer_id(),
        }
    }

    pub(super) fn retry_producer_id(&mut self) {
        let attempts = match self.identity {
            ProducerIdentity::Requested { attempts } | ProducerIdentity::Waiting { attempts, .. } => attempts + 1,
            _ => 1,
        };
        self.identity = ProducerIdentity::Waiting { until: self.now + self.network.backoff(attempts), attempts };
    }
}
