//! Makes some clients speak older versions of the protocol, as older client libraries do.

use shore_sim::{Action, ClientAction, ClientSpec};
use shore_wire::api::ApiKey;
use shore_wire::messages::API_DESCRIPTORS;

use super::Plan;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ClientKind {
    Producer,
    Consumer,
    StaticMember,
    TransactionalProducer,
    Processor,
    Admin,
}

const COMMON_APIS: &[ApiKey] = &[ApiKey::ApiVersions, ApiKey::Metadata];
const PRODUCER_APIS: &[ApiKey] = &[ApiKey::Produce, ApiKey::InitProducerId];
const CONSUMER_APIS: &[ApiKey] = &[
    ApiKey::FindCoordinator,
    ApiKey::Fetch,
    ApiKey::ListOffsets,
    ApiKey::OffsetCommit,
    ApiKey::OffsetFetch,
    ApiKey::JoinGroup,
    ApiKey::SyncGroup,
    ApiKey::Heartbeat,
    ApiKey::LeaveGroup,
];
const TRANSACTION_APIS: &[ApiKey] = &[
    ApiKey::FindCoordinator,
    ApiKey::AddPartitionsToTxn,
    ApiKey::AddOffsetsToTxn,
    ApiKey::TxnOffsetCommit,
    ApiKey::EndTxn,
];
const ADMIN_APIS: &[ApiKey] = &[
    ApiKey::CreateTopics,
    ApiKey::DeleteTopics,
    ApiKey::CreatePartitions,
    ApiKey::DeleteRecords,
    ApiKey::IncrementalAlterConfigs,
];

impl ClientKind {
    pub fn of(client: &ClientSpec) -> Self {
        match client {
            ClientSpec::Producer(spec) if spec.transactions.is_some() => Self::TransactionalProducer,
            ClientSpec::Producer(_) => Self::Producer,
            ClientSpec::Consumer(spec) if spec.instance_id.is_some() => Self::StaticMember,
            ClientSpec::Consumer(_) => Self::Consumer,
            ClientSpec::Processor(_) => Self::Processor,
            _ => unimplemented!("no workload has {client:?}"),
        }
    }

    fn apis(self) -> [&'static [ApiKey]; 4] {
        match self {
            Self::Producer => [COMMON_APIS, PRODUCER_APIS, &[], &[]],
            Self::Consumer | Self::StaticMember => [COMMON_APIS, CONSUMER_APIS, &[], &[]],
            Self::TransactionalProducer => [COMMON_APIS, PRODUCER_APIS, TRANSACTION_APIS, &[]],
            Self::Processor => [COMMON_APIS, PRODUCER_APIS, TRANSACTION_APIS, CONSUMER_APIS],
            Self::Admin => [COMMON_APIS, ADMIN_APIS, &[], &[]],
        }
    }

    fn is_transactional(self) -> bool {
        matches!(self, Self::TransactionalProducer | Self::Processor)
    }

    /// The oldest version of an API that has the features this client needs.
    fn oldest_version(self, api: ApiKey) -> i16 {
        match api {
            // Older versions use message sets instead of batches.
            ApiKey::Produce => 3,
            ApiKey::Fetch => 4,
            // With an older version, a processor would not notice that a transaction with offsets is still open, and
            // would process its records again.
            ApiKey::OffsetFetch if self == Self::Processor => 7,
            ApiKey::ListOffsets | ApiKey::OffsetFetch => 1,
            ApiKey::FindCoordinator if self.is_transactional() => 1,
            ApiKey::JoinGroup if self == Self::StaticMember => 5,
            ApiKey::SyncGroup | ApiKey::Heartbeat if self == Self::StaticMember => 3,
            ApiKey::OffsetCommit if self == Self::StaticMember => 7,
            _ => 0,
        }
    }
}

/// The first version of an API that belongs to `transaction.version` 2. Clients learn that the cluster supports it from
/// ApiVersions 3.
fn first_version_for_transactions_v2(api: ApiKey) -> Option<i16> {
    match api {
        ApiKey::ApiVersions => Some(3),
        ApiKey::Produce => Some(12),
        ApiKey::EndTxn | ApiKey::TxnOffsetCommit => Some(5),
        _ => None,
    }
}

/// Limits the versions that a quarter of the clients speak.
pub(super) fn limit_versions(plan: &mut Plan<'_>, client: &str, kind: ClientKind) {
    if !plan.percent(25) {
        return;
    }
    // A transactional client speaks all versions that `transaction.version` 2 needs, or does not use that feature.
    let uses_transactions_v2 = plan.percent(50);
    let limited_percent = plan.one_of(&[20, 50, 90]);
    for api in kind.apis().into_iter().flatten().copied() {
        let for_transactions_v2 = first_version_for_transactions_v2(api).filter(|_| kind.is_transactional());
        let must_limit = api == ApiKey::ApiVersions && kind.is_transactional() && !uses_transactions_v2;
        if !must_limit && !plan.percent(limited_percent) {
            continue;
        }
        let descriptor = API_DESCRIPTORS.iter().find(|descriptor| descriptor.api_key.value() == api.key());
        let versions = descriptor.expect("every API of the clients has messages").supported_versions;
        let with_topic_ids = if api == ApiKey::Metadata && plan.needs_topic_ids { 10 } else { 0 };
        let mut oldest = kind.oldest_version(api).max(with_topic_ids).max(versions.min().value());
        let mut newest = versions.max().value();
        match for_transactions_v2 {
            Some(version) if uses_transactions_v2 => oldest = version,
            Some(version) => newest = version - 1,
            // Only brokers use the later versions.
            None if api == ApiKey::AddPartitionsToTxn => newest = 3,
            None => {}
        }
        let newest = oldest + plan.below(u64::from((newest - oldest).unsigned_abs()).max(1)) as i16;
        plan.at_start(Action::Client(client.to_owned(), ClientAction::LimitVersion { api, newest }));
    }
}
