//! Responses that cover several groups. They wait for the writes in flight of all partitions that hold these groups.

use std::sync::Arc;

use shore_base::SmallMap;
use shore_wire::error::ErrorCode;
use shore_wire::messages::delete_groups_response::DeletableGroupResult;
use shore_wire::messages::offset_fetch_response::OffsetFetchResponseGroup;
use shore_wire::messages::{DeleteGroupsResponse, OffsetFetchResponse};

use super::classic::member::Waiting;
use super::effects::Effects;
use super::fetch::{adapt_fetch_response, fail_group};
use super::input::Caller;
use super::response::GroupResponse;
use super::shard::{FollowUp, response_error};
use super::state_machine::GroupCoordinator;
use crate::request::RequestId;

/// A response that waits for writes of several shards.
#[derive(Clone, Debug)]
pub struct GatheredResponse {
    waiting: Waiting,
    results: GroupResults,
    /// How many shards have not finished their writes.
    shards_left: usize,
}

/// The results, one for each group of the request.
#[derive(Clone, Debug)]
pub enum GroupResults {
    Offsets(Vec<OffsetFetchResponseGroup>),
    Deletions(Vec<DeletableGroupResult>),
}

impl GroupCoordinator {
    /// Responds when the writes in flight of all these shards are finished. `shards` maps each partition to the
    /// positions of its groups in `results`. The caller finishes `other_parts` itself.
    pub(super) fn gather(
        &mut self,
        caller: &Caller<'_>,
        results: GroupResults,
        shards: SmallMap<i32, Vec<usize>>,
        other_parts: usize,
    ) {
        let waiting = Waiting::of(caller);
        let shards_left = shards.len() + other_parts;
        if shards_left == 0 {
            return self.fx.respond_gathered(waiting, results);
        }
        self.fx.shared.gathered.insert(caller.request, GatheredResponse { waiting, results, shards_left });
        for (partition, groups) in shards {
            let Some(shard) = self.shards.get_mut(&partition) else { continue };
            let follow_up = FollowUp::Gather { request: caller.request, groups };
            Arc::make_mut(shard).after_writes(&mut self.fx, follow_up);
        }
    }
}

impl Effects {
    /// Records that the writes of one shard have succeeded or failed. Responds after the last shard.
    pub fn finish_gathered_shard(&mut self, request: RequestId, groups: &[usize], result: Result<(), ErrorCode>) {
        let Some(gathered) = self.shared.gathered.get_mut(&request) else { return };
        if let Err(error) = result {
            gathered.results.fail(groups, response_error(error));
        }
        gathered.shards_left -= 1;
        if gathered.shards_left == 0
            && let Some(done) = self.shared.gathered.remove(&request)
        {
            self.respond_gathered(done.waiting, done.results);
        }
    }

    fn respond_gathered(&mut self, waiting: Waiting, results: GroupResults) {
        let response = match results {
            GroupResults::Offsets(groups) => {
                let mut response = OffsetFetchResponse::default();
                response.groups = groups;
                GroupResponse::OffsetFetch(adapt_fetch_response(response, waiting.version))
            }
            GroupResults::Deletions(results) => {
                let mut response = DeleteGroupsResponse::default();
                response.results = results;
                GroupResponse::DeleteGroups(response)
            }
        };
        self.respond(waiting.request, response);
    }
}

impl GroupResults {
    fn fail(&mut self, groups: &[usize], error: ErrorCode) {
        match self {
            Self::Offsets(results) => {
                let error = match error {
                    // Consumers before 3.9 do not retry COORDINATOR_NOT_AVAILABLE.
                    ErrorCode::CoordinatorNotAvailable => ErrorCode::NotCoordinator,
                    other => other,
                };
                for index in groups {
                    fail_group(&mut results[*index], error);
                }
            }
            Self::Deletions(results) => {
                for index in groups {
                    results[*index].error_code = error.code();
                }
            }
        }
    }
}
