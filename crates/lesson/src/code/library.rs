//! The client libraries for which the course has programs and advice.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Library {
    #[default]
    ConfluentKafka,
    KafkaPython,
    Java,
    Spring,
    KafkaJs,
    FranzGo,
}

impl Library {
    pub const ALL: [Self; 6] =
        [Self::ConfluentKafka, Self::KafkaPython, Self::Java, Self::Spring, Self::KafkaJs, Self::FranzGo];

    /// The name in lesson files and in the browser's storage.
    pub fn id(self) -> &'static str {
        match self {
            Self::ConfluentKafka => "confluent-kafka",
            Self::KafkaPython => "kafka-python",
            Self::Java => "java",
            Self::Spring => "spring",
            Self::KafkaJs => "kafkajs",
            Self::FranzGo => "franz-go",
        }
    }

    pub fn from_id(id: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|library| library.id() == id)
    }

    /// The name in a sentence.
    pub fn name(self) -> &'static str {
        match self {
            Self::Java => "Java",
            Self::Spring => "Spring",
            _ => self.id(),
        }
    }

    /// The name in a list of all libraries.
    pub fn label(self) -> &'static str {
        match self {
            Self::ConfluentKafka => "Python (confluent-kafka)",
            Self::KafkaPython => "Python (kafka-python)",
            Self::Java => "Java",
            Self::Spring => "Spring",
            Self::KafkaJs => "JavaScript (kafkajs)",
            Self::FranzGo => "Go (franz-go)",
        }
    }

    pub fn is_python(self) -> bool {
        matches!(self, Self::ConfluentKafka | Self::KafkaPython)
    }

    /// Whether the editor has an adapter for the library.
    pub fn runs_in_tab(self) -> bool {
        self.is_python() || self == Self::KafkaJs
    }

    pub(crate) fn search_words(self) -> &'static str {
        match self {
            Self::ConfluentKafka => "Python confluent-kafka confluent_kafka librdkafka",
            Self::KafkaPython => "Python kafka-python",
            Self::Java => "Java",
            Self::Spring => "Spring Boot spring-kafka",
            Self::KafkaJs => "JavaScript kafkajs",
            Self::FranzGo => "Golang franz-go",
        }
    }

    pub(super) fn comment_start(self) -> &'static str {
        if self.is_python() { "#" } else { "//" }
    }

    /// The prefix of the library's config names, which `client-settings.md` omits.
    pub fn setting_prefix(self) -> &'static str {
        if self == Self::Spring { "spring.kafka." } else { "" }
    }

    /// `kind` is `producer`, `consumer` or `processor`.
    pub(super) fn file_name(self, kind: &str) -> String {
        match self {
            Self::ConfluentKafka | Self::KafkaPython => format!("{kind}.py"),
            Self::Java | Self::Spring => format!("{}App.java", super::values::capitalize(kind)),
            Self::KafkaJs => format!("{kind}.js"),
            Self::FranzGo => format!("{kind}.go"),
        }
    }
}
