//! The command line of `shore serve` and `npx kafka-shore`: its options, help and errors. The hosts do the printing.

mod access;
mod client_settings;
mod listeners;
mod options;
mod security;
#[cfg(test)]
mod tests;
mod values;

use clap::error::{ContextKind, ContextValue};
use clap::{CommandFactory, FromArgMatches};
use shore_tools::TOOLS;

pub use access::DataDirectory;
pub use clap::error::{Error, ErrorKind};
pub use client_settings::{ClientFiles, ClientSettings, Pem};
pub use options::{ServeArgs, ServeOptions};
pub use security::TlsFiles;

/// The program that serves the cluster. Each rejects the few options that it cannot support.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Host {
    /// `shore serve`
    Native,
    /// `npx kafka-shore`
    Npm,
}

const AFTER_HELP: &str = "\
Once clients can connect, the program prints `shore ready: HOST:PORT cluster=ID data=memory` (or the
directory). With several brokers, the line has their addresses, separated by commas.
Further listeners follow as `listener.NAME=HOST:PORT`.
Ctrl-C and SIGTERM stop the cluster cleanly; a second signal ends the process at once.

Exit codes:
  0    stopped cleanly
  1    a node cannot start, has crashed or has not stopped cleanly
  2    invalid command line
  3    cannot listen
  4    cannot use the directory
  5    another process uses the directory
  130  ended by a second signal";

impl Host {
    /// Parses the arguments after the command's name. clap also returns `--help` and `--version` as errors.
    pub fn parse(self, args: &[String]) -> Result<ServeOptions, Error> {
        let matches = self.command().no_binary_name(true).try_get_matches_from(args);
        let matches = matches.map_err(|error| hide_password(error, args))?;
        self.validate(ServeArgs::from_arg_matches(&matches)?)
    }

    /// The second half of [`Self::parse`], for a program that has [`ServeArgs`] as a subcommand.
    pub fn validate(self, args: ServeArgs) -> Result<ServeOptions, Error> {
        args.into_options(self).map_err(|message| self.command().error(ErrorKind::ArgumentConflict, message))
    }

    /// The end of the program's help: Kafka's tools, the ready line and the exit codes.
    pub fn after_help(self) -> String {
        let program = match self {
            Self::Native => "shore",
            Self::Npm => "kafka-shore",
        };
        let example = format!("{program} topics --bootstrap-server localhost:9092 --list");
        let tools: String = TOOLS.iter().map(|tool| format!("  {:27}{}\n", tool.name, tool.about)).collect();
        let own = match self {
            Self::Native => "",
            Self::Npm => "`kafka-shore open FILE` shows a run that explore() has recorded.\n\n",
        };
        format!("Kafka's tools, for any cluster, as in `{example}`:\n{tools}\n{own}{AFTER_HELP}")
    }

    fn command(self) -> clap::Command {
        let command = ServeArgs::command();
        match self {
            Self::Native => command.name("shore serve"),
            Self::Npm => command.name("kafka-shore").version(env!("CARGO_PKG_VERSION")).after_help(self.after_help()),
        }
    }
}

/// Removes an unexpected argument from an error if it may be a password, as in `--user alice secret`.
pub fn hide_password(mut error: Error, args: &[String]) -> Error {
    let has_password =
        args.iter().any(|arg| ["--user", "--http-auth", "--config"].iter().any(|name| arg.starts_with(name)));
    let is_value = error.get(ContextKind::InvalidArg).is_some_and(|arg| !arg.to_string().starts_with('-'));
    if error.kind() == ErrorKind::UnknownArgument && has_password && is_value {
        error.insert(ContextKind::InvalidArg, ContextValue::String("[hidden, as it may be a password]".to_owned()));
    }
    error
}
