//! Decodes the binary keys and values that Kafka Streams applications write, such as counts.

use std::sync::Arc;

use shore_base::SmallMap;
use shore_sim::World;
use shore_streams::topology::TopicKind;
use shore_streams::{Serde, Serdes};

use crate::message::Content;

/// The serdes of each topic, as the last application has used them. They stay known when it stops.
#[derive(Clone, Debug, Default)]
pub(super) struct TopicSerdes(SmallMap<Arc<str>, Serdes>);

impl TopicSerdes {
    pub fn update(&mut self, world: &World) {
        for topic in world.streams_instances().flat_map(|instance| &instance.topology.topics) {
            // Such a record has an old and a new value.
            if !matches!(topic.kind, TopicKind::Repartition { has_changes: true, .. }) {
                self.0.insert(topic.name.clone(), topic.serdes.clone());
            }
        }
    }

    pub fn decode(&self, topic: &str, key: Option<&mut Content>, value: Option<&mut Content>) {
        let Some(serdes) = self.0.get(topic) else { return };
        for (serde, content) in [(&serdes.key, key), (&serdes.value, value)] {
            let Some(content) = content.filter(|content| !content.is_truncated()) else { continue };
            let is_binary = !matches!(serde, Serde::String | Serde::ByteArray | Serde::Json(_));
            if is_binary && let Ok(decoded) = serde.deserialize(Some(&content.bytes)) {
                content.decoded = Some(Box::new(Content::new(decoded.to_string().as_bytes(), usize::MAX)));
            }
        }
    }
}
