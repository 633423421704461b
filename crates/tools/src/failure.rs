//! Why a tool stops, and how it reports that. Scripts and search engines know the wording of Kafka's tools, including
//! the names of Java's exceptions, so these tools keep it. They print no stack traces.

use shore_client::{ClientError, Outcome};
use shore_wire::error::ErrorCode;
use shore_wire::security::SECRET_NAMES;

use crate::java::join;
use crate::options::Tool;
use crate::process::Io;

#[derive(Clone, Debug)]
pub(crate) enum Stop {
    /// A script waits for responses. This is no error: see [`crate::script`].
    Waiting,
    /// The command line is invalid.
    Usage(String),
    UnknownOption(String),
    Failed(Box<Failure>),
    /// Exits with this status. The tool has already printed its output.
    Exit(u8),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Failure {
    /// The Java exception. Empty if only the message is printed.
    pub class: String,
    pub message: String,
    /// The Kafka error code, if the failure corresponds to one. The tool or its client may have chosen the code.
    pub code: Option<ErrorCode>,
    /// Java's admin client wraps the errors of calls in an `ExecutionException`.
    pub is_wrapped: bool,
    /// Whether the message itself begins with the label `Error`.
    pub has_own_label: bool,
    /// Further lines after the exception.
    pub details: String,
    pub hint: Option<String>,
}

/// The ways in which Kafka's tools print an exception. Some of them use the standard output.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ErrorStyle {
    /// The message, and then the exception.
    Trace,
    /// The same, after `Error: `.
    ErrorAndTrace,
    Exception,
    /// Only the message, after this text.
    Prefix(&'static str),
    Topics,
    Uncaught,
    Configs,
    Acls,
    StreamsReset,
    /// The tools for "consumer" and "share" groups exit with 0 after most errors.
    Groups(&'static str),
}

impl Stop {
    /// Prints the reason, and returns the exit status.
    pub fn report(self, tool: &Tool, words: &[String], io: &mut Io) -> u8 {
        let (text, hint, status) = match self {
            Self::Waiting => unreachable!("a script continues after its responses"),
            Self::Exit(status) => return status,
            Self::Usage(message) => (usage(tool, &message, io), None, 1),
            Self::UnknownOption(name) => {
                let message = format!("{name} is not a recognized option");
                let text = match tool.name {
                    "topics" => format!("{message}\njoptsimple.UnrecognizedOptionException: {message}\n\n"),
                    _ => usage(tool, &message, io),
                };
                (text, tool.hint_for(&name), 1)
            }
            Self::Failed(failure) => {
                let is_success = matches!(tool.errors, ErrorStyle::Groups(_)) && !failure.class.is_empty();
                let (stdout, mut stderr) = failure.format(tool.errors, words);
                if !failure.is_labelled(tool.errors) {
                    io.write(stdout);
                } else if stdout.is_empty() {
                    io.write_labelled_error(core::mem::take(&mut stderr), true);
                } else {
                    io.write_labelled_error(stdout, false);
                }
                (stderr, failure.hint, u8::from(!is_success))
            }
        };
        io.write_error(text);
        if let Some(hint) = hint {
            io.print_hint(&hint);
        }
        status
    }
}

fn usage(tool: &Tool, message: &str, io: &Io) -> String {
    match io.environment.is_interactive {
        // The table would scroll the message out of view.
        true => format!("{}\n{message}\n", tool.option_table()),
        false => format!("{message}\n{}", tool.option_table()),
    }
}

impl Failure {
    pub fn new(class: &str, message: impl Into<String>) -> Self {
        Self { class: class.to_owned(), message: message.into(), ..Self::default() }
    }

    pub fn terse(message: impl Into<String>) -> Self {
        Self::new("", message)
    }

    pub fn illegal_argument(message: impl Into<String>) -> Self {
        Self::new("java.lang.IllegalArgumentException", message)
    }

    pub fn command_failed(message: impl Into<String>) -> Self {
        Self::new("org.apache.kafka.tools.AdminCommandFailedException", message)
    }

    /// The exception of an error code.
    pub fn of_code(code: ErrorCode, message: impl Into<String>) -> Self {
        let name = match code {
            ErrorCode::InvalidConfig => "InvalidConfiguration".to_owned(),
            ErrorCode::UnknownServerError => "UnknownServer".to_owned(),
            ErrorCode::RequestTimedOut => "Timeout".to_owned(),
            ErrorCode::MessageTooLarge => "RecordTooLarge".to_owned(),
            ErrorCode::NonEmptyGroup => "GroupNotEmpty".to_owned(),
            ErrorCode::CorruptMessage => "CorruptRecord".to_owned(),
            ErrorCode::KafkaStorageError => "KafkaStorage".to_owned(),
            ErrorCode::SaslAuthenticationFailed => "SaslAuthentication".to_owned(),
            code => format!("{code:?}").replace("Exception", "").replace("AuthorizationFailed", "Authorization"),
        };
        let hint = security_hint(code).map(str::to_owned);
        Self {
            code: Some(code),
            hint,
            ..Self::new(&format!("org.apache.kafka.common.errors.{name}Exception"), message)
        }
    }

    /// Names the topics of a denial, as Java's producer and consumer do.
    pub fn with_topics(self, topics: &[String]) -> Self {
        match self.code {
            Some(ErrorCode::TopicAuthorizationFailed) if !topics.is_empty() => {
                Self { message: format!("Not authorized to access topics: [{}]", topics.join(", ")), ..self }
            }
            _ => self,
        }
    }

    pub fn wrapped(self) -> Self {
        Self { is_wrapped: true, ..self }
    }

    pub fn with_hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }

    /// Formats the exception as Java's `toString` does.
    pub fn exception(&self) -> String {
        if self.message.is_empty() { self.class.clone() } else { format!("{}: {}", self.class, self.message) }
    }

    /// Whether [`Self::format`] begins with the label `Error`.
    fn is_labelled(&self, style: ErrorStyle) -> bool {
        use ErrorStyle::{Acls, Configs, ErrorAndTrace, Groups, Prefix, Topics};
        let adds_label = matches!(style, ErrorAndTrace | Prefix(_) | Topics | Configs | Acls | Groups(_));
        self.has_own_label || (adds_label && !self.class.is_empty())
    }

    /// Returns the text for the standard output, and that for the standard error.
    fn format(&self, style: ErrorStyle, words: &[String]) -> (String, String) {
        let exception = self.exception();
        let details = &self.details;
        let (message, trace) = match self.is_wrapped {
            true => {
                (&exception, format!("java.util.concurrent.ExecutionException: {exception}\nCaused by: {exception}\n"))
            }
            false => (&self.message, format!("{exception}\n{details}")),
        };
        let on_stdout = |text| (text, String::new());
        let on_stderr = |text| (String::new(), text);
        match style {
            ErrorStyle::ErrorAndTrace if self.class.is_empty() => on_stdout(format!("{}\n", self.message)),
            _ if self.class.is_empty() => on_stderr(format!("{}\n", self.message)),
            ErrorStyle::Trace => on_stderr(format!("{message}\n{trace}\n")),
            ErrorStyle::ErrorAndTrace => on_stdout(format!("Error: {message}\n{trace}\n")),
            ErrorStyle::StreamsReset => on_stderr(format!("ERROR: {exception}\n{trace}")),
            ErrorStyle::Exception => on_stderr(trace),
            ErrorStyle::Prefix(prefix) => on_stderr(format!("{prefix}{}\n", self.message)),
            ErrorStyle::Topics => on_stdout(format!("Error while executing topic command : {}\n", self.message)),
            ErrorStyle::Uncaught => on_stderr(format!("Exception in thread \"main\" {trace}")),
            ErrorStyle::Acls => on_stdout(format!("Error while executing ACL command: {message}\n{trace}\n")),
            ErrorStyle::Configs => {
                let words = join(words.iter().map(|word| hide_secrets(word)), " ");
                on_stderr(format!("Error while executing config command with args '{words}'\n{trace}"))
            }
            ErrorStyle::Groups(kind) => {
                (format!("\nError: Executing {kind} group command failed due to {message}\n"), trace)
            }
        }
    }
}

/// Kafka's tool repeats its arguments with their passwords. This one leaves out the rest of such an argument.
fn hide_secrets(word: &str) -> String {
    let names = SECRET_NAMES.map(|name| format!("{name}="));
    match names.iter().filter_map(|name| Some(word.find(name)? + name.len())).min() {
        Some(end) => format!("{}[hidden]", &word[..end]),
        None => word.to_owned(),
    }
}

fn security_hint(code: ErrorCode) -> Option<&'static str> {
    Some(match code {
        ErrorCode::SaslAuthenticationFailed => {
            "Check the user name and the password. With SCRAM, the user needs a credential for this mechanism."
        }
        ErrorCode::UnsupportedSaslMechanism => "Set sasl.mechanism to one of the enabled mechanisms.",
        ErrorCode::IllegalSaslState => "Set security.protocol to PLAINTEXT or SSL, or use another listener.",
        ErrorCode::TopicAuthorizationFailed => {
            "The user lacks an ACL for the topic. kafka-acls --list --topic NAME --resource-pattern-type match shows \
             who has one."
        }
        ErrorCode::GroupAuthorizationFailed => {
            "The user lacks an ACL for the group. A consumer needs Read on its group, in addition to its topics."
        }
        ErrorCode::TransactionalIdAuthorizationFailed => {
            "The user lacks an ACL for the transactional id. A producer needs Write on it."
        }
        ErrorCode::ClusterAuthorizationFailed => {
            "The user lacks an ACL for the cluster. An idempotent producer also gets this error if it may write to no \
             topic."
        }
        ErrorCode::SecurityDisabled => "This cluster has no ACLs, because authorizer.class.name is not set.",
        _ => return None,
    })
}

impl From<&Outcome> for Failure {
    fn from(outcome: &Outcome) -> Self {
        Self::of_code(ErrorCode::from_code(outcome.code).unwrap_or(ErrorCode::UnknownServerError), outcome.text())
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Broker(code @ ErrorCode::MismatchedEndpointType) => Self::of_code(
                code,
                "The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER",
            )
            .with_hint("This address belongs to a broker. Use --bootstrap-server."),
            ClientError::Broker(code) => Self::of_code(code, code.message()),
            ClientError::Authentication { code: Some(code), message } => {
                Self::of_code(ErrorCode::from_code(code).unwrap_or(ErrorCode::SaslAuthenticationFailed), message)
            }
            ClientError::Authentication { code: None, .. } => {
                Self::new("org.apache.kafka.common.errors.SslAuthenticationException", error.to_string())
                    .with_hint("Check that the listener uses TLS, and check the ssl.* configs.")
            }
            ClientError::Timeout(what) => Self::of_code(ErrorCode::RequestTimedOut, format!("Timed out ({what}).")),
            ClientError::Unsupported(_) => Self::of_code(ErrorCode::UnsupportedVersion, error.to_string())
                .with_hint("This node lacks the feature. kafka-broker-api-versions lists what a broker supports."),
            _ => Self::new("org.apache.kafka.common.KafkaException", error.to_string()),
        }
    }
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Self {
        Self::Failed(Box::new(failure))
    }
}
