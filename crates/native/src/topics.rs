//! Creates the topics of `--topic` with a CreateTopics request, like a client.

use shore_base::{ConnId, NodeId};
use shore_sim::World;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{self, Frame};
use shore_wire::messages::create_topics_request::CreatableTopic;
use shore_wire::messages::{CreateTopicsRequest, CreateTopicsResponse, StrBytes};

const VERSION: i16 = 7;

pub struct TopicCreator {
    topics: Vec<(String, u32)>,
    conn: Option<ConnId>,
}

impl TopicCreator {
    pub fn new(topics: Vec<(String, u32)>) -> Self {
        Self { topics, conn: None }
    }

    pub fn start(&mut self, world: &mut World, node: NodeId) {
        if self.topics.is_empty() || self.conn.is_some() {
            return;
        }
        let mut request = CreateTopicsRequest::default();
        request.timeout_ms = 30_000;
        for (name, partitions) in &self.topics {
            let mut topic = CreatableTopic::default();
            topic.name = StrBytes::from(name.clone());
            topic.num_partitions = *partitions as i32;
            topic.replication_factor = -1;
            request.topics.push(topic);
        }
        let request = frame::encode_request(0, Some("shore"), VERSION, &request).expect("version 7 has all fields");
        let conn = world.connect(node);
        self.conn = Some(conn);
        world.receive(conn, request.body());
    }

    pub fn has_connection(&self, conn: ConnId) -> bool {
        self.conn == Some(conn)
    }

    /// Handles the response. A topic that already exists is not an error.
    pub fn handle_response(&mut self, world: &mut World, frame: &Frame) -> Result<(), String> {
        let failed = |reason: String| format!("cannot create the topics of --topic: {reason}");
        let (_, response) = frame::decode_response::<CreateTopicsResponse>(frame.body(), VERSION)
            .map_err(|error| failed(error.to_string()))?;
        for topic in &response.topics {
            let expected = [ErrorCode::None.code(), ErrorCode::TopicAlreadyExists.code()];
            if !expected.contains(&topic.error_code) {
                let name = ErrorCode::from_code(topic.error_code).map_or("unknown error", ErrorCode::name);
                let message = topic.error_message.as_ref().map_or("", |message| message.as_str());
                return Err(failed(format!("{}: {name}: {message}", topic.name.as_str())));
            }
        }
        self.topics.clear();
        world.disconnect(self.conn.take().expect("this is the response to the request"));
        Ok(())
    }

    pub fn are_created(&self) -> bool {
        self.topics.is_empty()
    }
}
