//! Applies the committed metadata to the parts of the broker.

use std::collections::BTreeSet;
use std::sync::Arc;

use shore_base::{Collect, Uuid};

use super::Broker;
use crate::env::{Changes, CoordinatorNotice, Notice};
use crate::event::Event;
use crate::quorum::MetadataReplay;

impl Broker {
    /// Applies the next batches of the metadata log.
    pub(crate) fn apply_metadata(&mut self, bytes: &[u8]) -> Result<(), String> {
        let changes = self.env.metadata.apply(bytes)?;
        self.apply_changes(changes);
        Ok(())
    }

    /// Replaces the image with a snapshot's image, because the log lacks the records before the snapshot.
    pub fn load_snapshot(&mut self, snapshot: &MetadataReplay) {
        let changes = self.env.metadata.load_snapshot(snapshot);
        self.apply_changes(changes);
    }

    fn apply_changes(&mut self, changes: Changes) {
        for (id, name, partitions) in changes.removed {
            self.manager.remove_topic(&mut self.env, id, &name, partitions);
            self.env.notify(Notice::Coordinators(CoordinatorNotice::TopicDeleted { name: name.clone(), id }));
            self.topic_creator.handle_deleted_topic(&self.env, name.clone());
            self.env.emit(|| Event::TopicDeleted { topic: name, id });
            self.handle_notices();
        }
        if changes.all_configs {
            self.apply_image();
        } else {
            self.reconcile_topics(changes.topics);
        }
        if !changes.created.is_empty() {
            self.topic_creator.handle_new_topics(&mut self.env, &changes.created);
        }
        self.parked.deletions.finish_completed(&mut self.env, &self.manager.replicas);
        self.shares.handle_metadata(&mut self.env, &mut self.manager);
        self.continue_catching_up();
        self.handle_notices();
    }

    /// Applies the broker's dynamic configs, and opens and configures all partitions.
    pub(super) fn apply_image(&mut self) {
        let dynamic = self.env.metadata.dynamic_configs(self.env.id());
        self.env.settings = Arc::new(self.env.settings.with_dynamic(dynamic));
        self.reconcile_topics(self.env.metadata.topics.keys().copied().collect_set());
    }

    fn reconcile_topics(&mut self, topics: BTreeSet<Uuid>) {
        if !topics.is_empty() {
            self.manager.configure_throttles(&self.env);
        }
        for topic in topics {
            self.manager.reconcile(&mut self.env, topic);
            self.handle_notices();
        }
    }
}
