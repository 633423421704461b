//! Failed logins and missing ACLs. The consumer reports them and tries again after a backoff, so that it recovers when
//! the user or the ACL is added.

use shore_wire::error::ErrorCode;

use super::group::Membership;
use super::{Consumer, ConsumerEvent};
use crate::error::ClientError;

const TOPIC_DENIAL: ErrorCode = ErrorCode::TopicAuthorizationFailed;

impl Consumer {
    /// The consumer's topics that it may not describe, according to the last metadata.
    pub fn denied_topics(&self) -> &[String] {
        &self.denied_topics
    }

    /// Reports if the metadata denies a topic that it has not denied before.
    pub(super) fn report_denied_topics(&mut self) {
        let is_own = |name: &String| self.topics.contains(name) || self.partitions.keys().any(|tp| tp.topic == *name);
        let topics = self.network.cluster.topics.iter();
        let denied = topics.filter(|(name, topic)| topic.error == TOPIC_DENIAL.code() && is_own(name));
        let denied: Vec<String> = denied.map(|(name, _)| name.clone()).collect();
        if denied.iter().any(|name| !self.denied_topics.contains(name)) {
            let error = ClientError::Broker(TOPIC_DENIAL);
            self.events.push_back(ConsumerEvent::Failed { what: "fetching metadata", error });
        }
        self.denied_topics = denied;
    }

    pub(super) fn handle_failed_login(&mut self, error: ClientError) {
        self.give_up_commit(&error);
        self.events.push_back(ConsumerEvent::Failed { what: "authenticating", error });
        // A consumer always has work.
        self.network.resume();
    }

    /// The coordinator will remove a member that it denies, so the member gives up its partitions and joins again.
    pub(super) fn handle_denied_member(&mut self, what: &'static str, error: ClientError) {
        if !matches!(self.membership, Membership::Out | Membership::Dormant | Membership::Leaving | Membership::Fatal) {
            self.join_again();
        }
        self.events.push_back(ConsumerEvent::Failed { what, error });
    }
}
