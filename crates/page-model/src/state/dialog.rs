//! The open dialog, and the command that it waits for.

use std::fmt;
use std::rc::Rc;

use shore_view::message::{ConnectorNode, RecordAddress, SchemaDraft, TableRows};

use super::record_tools::RecordSet;

/// Which dialog is open, and for what. The dialog's component keeps the content of its form.
#[derive(Clone, Debug, PartialEq)]
pub enum Dialog {
    NewTopic,
    DeleteTopic {
        topic: Rc<str>,
    },
    AlterConfigs {
        topic: Rc<str>,
    },
    CreatePartitions {
        topic: Rc<str>,
    },
    /// `offset` is the initial value.
    DeleteRecords {
        topic: Rc<str>,
        partition: i32,
        offset: i64,
    },
    Reassign {
        topic: Rc<str>,
        partition: i32,
    },
    NewSchema(SchemaDraft),
    NewAcl,
    NewUser,
    NewQuota,
    /// Creates a connector, or changes this one.
    Connector(Option<Rc<ConnectorNode>>),
    DeleteConnector(String),
    Sql,
    InsertRow(Rc<TableRows>),
    NewProducer,
    NewConsumer,
    NewProcessor,
    /// Changes the settings of a client.
    ClientSettings {
        name: Rc<str>,
    },
    /// Shows a client as a program. Without a name, it is the client of the lesson.
    Code(Option<Rc<str>>),
    /// Changes all simulated consumers of a group.
    GroupSettings {
        group: Rc<str>,
    },
    ResetOffsets {
        group: Rc<str>,
        /// The record that the dialog proposes to skip.
        skipped: Option<RecordAddress>,
    },
    ShareGroupConfigs {
        group: Rc<str>,
    },
    Send {
        topic: Option<Rc<str>>,
    },
    /// Sends a changed copy of one record.
    EditRecord(RecordSet),
    Resend(RecordSet),
    ExportRecords(RecordSet),
    ImportRecords {
        topic: Rc<str>,
    },
    StackTrace(Rc<str>),
    StreamsConfigs {
        application: Rc<str>,
    },
    /// A rule for the requests of real clients.
    NewFault,
    ClusterSettings,
    ZoneLatency,
    AddCluster,
    ClusterLink,
    MirrorMaker,
    RollingRestart,
    RunUntil,
    Share,
    /// Shares the stored run with this number.
    ShareRun(u32),
    Examples,
    Projects,
    RenameProject,
    Import,
    Step(StepChoice),
    ShareComparison,
    /// Names this variant of the comparison, or else the comparison.
    NameComparison(Option<usize>),
    Confirm(Question),
    Help,
}

/// The row of a scenario that a dialog edits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepChoice {
    New,
    At(usize),
    /// The data that the brokers hold at the start.
    Start,
    End,
}

impl Dialog {
    pub(super) fn changes_settings(&self) -> bool {
        matches!(self, Self::ClientSettings { .. } | Self::GroupSettings { .. } | Self::StreamsConfigs { .. })
    }

    /// The topic that the dialog needs.
    pub(super) fn topic(&self) -> Option<&Rc<str>> {
        match self {
            Self::DeleteTopic { topic }
            | Self::AlterConfigs { topic }
            | Self::CreatePartitions { topic }
            | Self::ImportRecords { topic }
            | Self::Reassign { topic, .. }
            | Self::DeleteRecords { topic, .. } => Some(topic),
            _ => None,
        }
    }
}

/// A dialog's command that is pending or has failed.
#[derive(Clone, Debug, PartialEq)]
pub struct SentCommand {
    /// The id that its result will have.
    pub id: u32,
    /// Why the command failed.
    pub error: Option<Rc<str>>,
}

/// Asks before the page itself discards the visitor's work.
#[derive(Clone)]
pub struct Question {
    pub title: &'static str,
    pub text: &'static str,
    /// The label of the button that calls `on_confirm`.
    pub action: &'static str,
    pub on_confirm: Rc<dyn Fn()>,
}

impl PartialEq for Question {
    fn eq(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.on_confirm, &other.on_confirm)
    }
}

impl fmt::Debug for Question {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.title)
    }
}
