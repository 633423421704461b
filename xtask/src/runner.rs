//! Runs other programs in the root of the repository, and prints their command lines.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::log;

/// The result of a command. The first line of an error says what failed; some errors have details below it.
pub type Outcome<T = ()> = Result<T, String>;

/// The root of the repository.
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().map(Path::to_path_buf).unwrap_or_default()
}

/// The directory with everything that Cargo builds.
pub fn target_directory() -> PathBuf {
    std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| root().join("target"), |directory| root().join(directory))
}

/// How the page and the npm package are built.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Profile {
    /// Compiles fast, and checks for integer overflow.
    Dev,
    /// Small and fast at run time.
    Release,
}

/// A program to run. It finds our own tools first in its PATH.
pub struct Run {
    command: Command,
    text: String,
}

impl Run {
    pub fn new(program: &str) -> Self {
        let mut command = Command::new(program);
        command.current_dir(root()).env("PATH", crate::setup::search_path());
        Self { command, text: program.to_owned() }
    }

    /// A command line. Its arguments must not contain spaces.
    pub fn line(line: &str) -> Self {
        let mut words = line.split_whitespace();
        Self::new(words.next().unwrap_or_default()).args(words)
    }

    pub fn args<S: AsRef<OsStr>>(mut self, arguments: impl IntoIterator<Item = S>) -> Self {
        for argument in arguments {
            self.text.push(' ');
            self.text.push_str(&argument.as_ref().to_string_lossy());
            self.command.arg(argument);
        }
        self
    }

    pub fn env(mut self, name: &str, value: impl AsRef<OsStr>) -> Self {
        self.command.env(name, value);
        self
    }

    /// Runs the program in a directory of the repository.
    pub fn within(mut self, directory: &str) -> Self {
        self.command.current_dir(root().join(directory));
        self.text = format!("({directory}) {}", self.text);
        self
    }

    /// Prints the command line, runs the program and shows its output.
    pub fn go(self) -> Outcome {
        let step = format!("> {}", self.text);
        self.step(&step)
    }

    /// Like `go`, but prints `what` instead of the command line: what the program does, and how long it usually takes.
    pub fn step(self, what: &str) -> Outcome {
        // On stderr, so that stdout has only the output of the program.
        eprintln!("{what}");
        self.show()
    }

    /// Runs the program and shows its output. During a test run, the output goes to the [`log`] instead.
    pub fn show(mut self) -> Outcome {
        let finished = match log::current() {
            Some(log) => log::capture(self.command, log),
            None => self.command.status().map(|status| (status, String::new())),
        };
        let (status, tail) = finished.map_err(|error| format!("cannot run `{}`: {error}", self.text))?;
        if status.success() {
            return Ok(());
        }
        Err(format!("`{}` failed with {status}\n{tail}", self.text).trim_end().to_owned())
    }

    /// Like `go`, but returns stdout instead of showing it.
    pub fn stdout(mut self) -> Outcome<String> {
        eprintln!("> {}", self.text);
        self.command.stderr(Stdio::inherit());
        self.output()
    }

    /// Runs the program silently. Returns stdout, or stderr in the error.
    pub fn output(mut self) -> Outcome<String> {
        let output = self
            .command
            .stdin(Stdio::null())
            .output()
            .map_err(|error| format!("cannot run `{}`: {error}", self.text))?;
        if output.status.success() {
            Ok(String::from_utf8_lossy(&output.stdout).into_owned())
        } else {
            let stderr = String::from_utf8_lossy(&output.stderr);
            Err(format!("`{}` failed with {}: {}", self.text, output.status, stderr.trim()))
        }
    }

    /// Prints `what`, and runs the program silently. If the program fails, the error has all of its output.
    pub fn quiet_step(mut self, what: &str) -> Outcome {
        eprintln!("{what}");
        let output = self.command.stdin(Stdio::null()).output();
        let output = output.map_err(|error| format!("cannot run `{}`: {error}", self.text))?;
        if output.status.success() {
            return Ok(());
        }
        let printed = [output.stderr, output.stdout].concat();
        Err(format!("`{}` failed with {}\n{}", self.text, output.status, String::from_utf8_lossy(&printed).trim_end()))
    }

    /// Runs the program silently. Returns whether it succeeds.
    pub fn succeeds(mut self) -> bool {
        let quiet = self.command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        quiet.status().is_ok_and(|status| status.success())
    }
}
