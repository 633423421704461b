//! AllocateProducerIds: gives each broker blocks of unique producer ids.

use shore_wire::error::ErrorCode;
use shore_wire::messages::{AllocateProducerIdsRequest, AllocateProducerIdsResponse};
use shore_wire::records::metadata::MetadataRecord;

use super::{Controller, STORAGE_ERROR};
use crate::reply::ReplyTo;

const BLOCK_SIZE: i32 = 1000;

impl Controller {
    pub(super) fn allocate_producer_ids(&mut self, to: ReplyTo, request: AllocateProducerIdsRequest) {
        let mut response = AllocateProducerIdsResponse::default();
        let registration = self.image.brokers.get(&request.broker_id);
        if registration.is_none_or(|broker| broker.epoch != request.broker_epoch) {
            response.error_code = ErrorCode::StaleBrokerEpoch.code();
            return self.respond(to, &response);
        }
        let start = self.image.next_producer_id;
        self.propose(&[MetadataRecord::ProducerIds {
            broker_id: request.broker_id,
            broker_epoch: request.broker_epoch,
            next_producer_id: start + i64::from(BLOCK_SIZE),
        }]);
        response.producer_id_start = start;
        response.producer_id_len = BLOCK_SIZE;
        let mut failed = AllocateProducerIdsResponse::default();
        failed.error_code = STORAGE_ERROR.code();
        self.respond_when_committed(to, &response, &failed);
    }
}
