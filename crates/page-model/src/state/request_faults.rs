//! The choices of "Make this fail" for a request.

use core::time::Duration;

use shore_sim::{HOST_CLIENT_ID, Rule, RuleEffect, Times};
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;

use shore_view::message::Exchange;

const TRANSPORT_FAULTS: [(&str, RuleEffect); 4] = [
    ("The connection breaks before the response", RuleEffect::Close { is_applied: true }),
    ("The response is lost", RuleEffect::DropResponse),
    ("The request is lost", RuleEffect::DropRequest),
    ("The request takes 5 seconds", RuleEffect::Delay(Duration::from_secs(5))),
];

/// The requests in the dialog "Add a fault".
pub const APIS: [ApiKey; 7] = {
    use ApiKey::*;
    [Produce, Fetch, OffsetCommit, Heartbeat, JoinGroup, EndTxn, Metadata]
};

/// The effects in that dialog.
pub const EFFECTS: [&str; 5] = {
    let [(first, _), (second, _), (third, _), (fourth, _)] = TRANSPORT_FAULTS;
    [first, second, third, fourth, "The broker responds with a retriable error"]
};

/// The rule for the choices of "Add a fault".
pub fn rule(api: &str, effect: &str, client: Option<String>, times: u64) -> Option<Rule> {
    let api = APIS.into_iter().find(|other| other.name() == api)?;
    let effect = match TRANSPORT_FAULTS.into_iter().find(|(label, _)| *label == effect) {
        Some((_, effect)) => effect,
        None => RuleEffect::Error { error: *typical_errors(api).first()?, is_applied: false },
    };
    Some(Rule { api: Some(api), client, times: Times(Some(times)), ..Rule::new(effect) })
}

/// Labels and rules for the client's next request of the same API. Empty if rules do not apply to its sender.
pub fn choices(exchange: &Exchange) -> Vec<(String, Rule)> {
    let is_exempt = exchange.is_from_node || &*exchange.client == HOST_CLIENT_ID;
    let Some(api) = ApiKey::from_key(exchange.api_key).filter(|_| !is_exempt) else { return Vec::new() };
    let error = |&error: &ErrorCode| (error.name().to_owned(), RuleEffect::Error { error, is_applied: false });
    let effects =
        typical_errors(api).iter().map(error).chain(TRANSPORT_FAULTS.map(|(label, effect)| (label.to_owned(), effect)));
    let client = Some(exchange.client.to_string());
    effects
        .map(|(label, effect)| (label, Rule { api: Some(api), client: client.clone(), ..Rule::new(effect) }))
        .collect()
}

/// A rule that fails the next request of a producer with a retriable error.
pub fn reject_next_produce(client: &str) -> Rule {
    let effect = RuleEffect::Error { error: ErrorCode::NotEnoughReplicas, is_applied: false };
    Rule { api: Some(ApiKey::Produce), client: Some(client.to_owned()), ..Rule::new(effect) }
}

fn typical_errors(api: ApiKey) -> &'static [ErrorCode] {
    use ErrorCode::*;
    match api {
        _ if !Rule::supports_errors(api) => &[],
        ApiKey::Produce => &[NotLeaderOrFollower, NotEnoughReplicas, MessageTooLarge],
        ApiKey::Fetch => &[NotLeaderOrFollower, OffsetOutOfRange],
        ApiKey::ListOffsets | ApiKey::DeleteRecords => &[NotLeaderOrFollower],
        ApiKey::Metadata => &[LeaderNotAvailable],
        ApiKey::FindCoordinator | ApiKey::ListGroups => &[CoordinatorNotAvailable],
        ApiKey::Heartbeat | ApiKey::SyncGroup | ApiKey::OffsetCommit => {
            &[RebalanceInProgress, UnknownMemberId, NotCoordinator]
        }
        ApiKey::CreateTopics | ApiKey::DeleteTopics | ApiKey::CreatePartitions => &[PolicyViolation],
        _ => &[NotCoordinator],
    }
}
