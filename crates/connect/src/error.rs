//! Errors, as the exceptions that Kafka Connect would throw.

use std::fmt;

pub(crate) type Result<T, E = Error> = core::result::Result<T, E>;

#[derive(Clone, Debug)]
pub(crate) struct Error {
    pub class: &'static str,
    pub message: String,
    pub is_retriable: bool,
    /// The offset of the record that a sink could not process.
    pub offset: Option<i64>,
    cause: Option<Box<Self>>,
}

impl Error {
    pub fn new(class: &'static str, message: impl Into<String>) -> Self {
        // A message can quote a record, and a trace must fit into one.
        let message = format!("{:.2000}", message.into());
        Self { class, message, is_retriable: false, offset: None, cause: None }
    }

    pub fn connect(message: impl Into<String>) -> Self {
        Self::new("org.apache.kafka.connect.errors.ConnectException", message)
    }

    pub fn data(message: impl Into<String>) -> Self {
        Self::new("org.apache.kafka.connect.errors.DataException", message)
    }

    pub fn serialization(message: impl Into<String>) -> Self {
        Self::new("org.apache.kafka.common.errors.SerializationException", message)
    }

    pub fn kafka(error: impl ToString) -> Self {
        Self::new("org.apache.kafka.common.KafkaException", error.to_string())
    }

    pub fn caused_by(self, cause: Self) -> Self {
        Self { cause: Some(Box::new(cause)), ..self }
    }

    pub fn at_offset(self, offset: i64) -> Self {
        Self { offset: Some(offset), ..self }
    }

    pub fn root_cause(&self) -> &Self {
        self.cause.as_deref().map_or(self, Self::root_cause)
    }

    pub fn retriable_if(self, is_retriable: bool) -> Self {
        Self { is_retriable, ..self }
    }
}

/// A stack trace without its frames.
impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.class, self.message)?;
        match &self.cause {
            Some(cause) => write!(f, "\nCaused by: {cause}"),
            None => Ok(()),
        }
    }
}
