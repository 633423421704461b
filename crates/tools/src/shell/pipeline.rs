//! Runs the commands of a pipeline, and carries their output to the next command, to files or to the screen.

use std::collections::VecDeque;

use bytes::Bytes;
use shore_app::Output;
use shore_app::external::External;
use shore_base::Instant;

use super::screen::{LineKind, Screen};
use super::{Context, ProcessId, ShellOutput, files};
use crate::process::{HINT_LABEL, INTERRUPTED, Process, ProcessOutput};

/// One command of a running pipeline.
#[derive(Clone)]
pub(super) struct Stage {
    pub id: ProcessId,
    pub name: String,
    pub work: Work,
    /// The output of work that is not a process.
    pub outputs: VecDeque<ProcessOutput>,
    pub stdout: Target,
    pub stderr: Target,
}

#[derive(Clone)]
pub(super) enum Work {
    Process(Box<Process>),
    /// A file of the editor.
    Program,
    /// An application of the host. It ends only when it has left its group.
    Application,
    /// All output is in [`Stage::outputs`].
    Finished,
    Exited(u8),
}

#[derive(Clone, PartialEq)]
pub(super) enum Target {
    Screen(LineKind),
    NextStage,
    /// An absolute path.
    File(String),
}

impl Stage {
    pub fn process(&self) -> Option<&Process> {
        if let Work::Process(process) = &self.work { Some(process) } else { None }
    }

    pub fn process_mut(&mut self) -> Option<&mut Process> {
        if let Work::Process(process) = &mut self.work { Some(process) } else { None }
    }

    pub fn handle_program_output(&mut self, line: Option<&str>, is_error: bool, status: Option<u8>) {
        if matches!(self.work, Work::Program | Work::Application) {
            // Programs run outside the world, and their output arrives as plain text.
            let stream = match line {
                Some(line) if is_error && line.starts_with(HINT_LABEL) => ProcessOutput::Hint,
                _ if is_error => ProcessOutput::Stderr,
                _ => ProcessOutput::Stdout,
            };
            self.outputs.extend(line.map(|line| stream(format!("{line}\n").into())));
            if let Some(status) = status {
                self.finish(status);
            }
        }
    }

    pub fn interrupt(&mut self, now: Instant, outputs: &mut VecDeque<ShellOutput>) {
        match &mut self.work {
            Work::Process(process) => process.interrupt(now),
            Work::Program => {
                outputs.push_back(ShellOutput::Host(Output::StopProgram(self.id.0)));
                self.finish(INTERRUPTED);
            }
            Work::Application => outputs.push_back(ShellOutput::Host(Output::StopProgram(self.id.0))),
            Work::Finished | Work::Exited(_) => {}
        }
    }

    fn close_output(&mut self, now: Instant, outputs: &mut VecDeque<ShellOutput>) {
        match self.process_mut() {
            Some(process) => process.close_output(now),
            None => self.interrupt(now, outputs),
        }
    }

    pub fn finish(&mut self, status: u8) {
        self.work = Work::Finished;
        self.outputs.push_back(ProcessOutput::Exit(status));
    }

    fn poll(&mut self, external: &mut External) -> Option<ProcessOutput> {
        if let Some(process) = self.process_mut() {
            process.use_external(external);
        }
        self.outputs.pop_front().or_else(|| self.process_mut()?.poll())
    }
}

/// Runs the stages until they all wait. Returns the status of the last one once all have exited.
pub(super) fn run(stages: &mut [Stage], screen: &mut Screen, context: &mut Context) -> Option<u8> {
    let now = context.host.environment.now;
    // Later stages come first, so that a pipe holds only one piece of output at a time.
    while let Some((index, output)) =
        stages.iter_mut().enumerate().rev().find_map(|(index, stage)| Some((index, stage.poll(context.external)?)))
    {
        let (earlier, rest) = stages.split_at_mut(index);
        let (stage, later) = rest.split_first_mut().expect("the stage exists");
        let next = later.first_mut().and_then(Stage::process_mut);
        let (target, own_kind, bytes): (_, _, Bytes) = match output {
            ProcessOutput::Stdout(bytes) => (&stage.stdout, None, bytes),
            ProcessOutput::Stderr(bytes) => (&stage.stderr, None, bytes),
            ProcessOutput::Hint(bytes) => (&stage.stderr, Some(LineKind::Hint), bytes),
            ProcessOutput::Error { bytes, is_stderr: false } => (&stage.stdout, Some(LineKind::Error), bytes),
            ProcessOutput::Error { bytes, is_stderr: true } => (&stage.stderr, Some(LineKind::Error), bytes),
            ProcessOutput::Client(output) => {
                context.outputs.push_back(ShellOutput::Client(stage.id, output));
                continue;
            }
            ProcessOutput::Exit(status) => {
                if stage.process().is_some() {
                    context.outputs.push_back(ShellOutput::Host(Output::CancelHttp(stage.id.0)));
                }
                stage.work = Work::Exited(status);
                if let Some(next) = next {
                    next.close_input(now);
                }
                if let Some(previous) = earlier.last_mut() {
                    previous.close_output(now, context.outputs);
                }
                continue;
            }
        };
        match target {
            Target::Screen(kind) => screen.write(own_kind.unwrap_or(*kind), &bytes),
            Target::NextStage => {
                if let Some(next) = next {
                    next.write_input(now, &bytes);
                }
            }
            Target::File(path) => {
                if let Err(reason) = files::write(&mut context.external.files, path, &bytes, true) {
                    screen.print(LineKind::Stderr, &format!("{path}: {reason}"));
                    stage.close_output(now, context.outputs);
                }
            }
        }
    }
    for stage in &mut *stages {
        if let Some(request) = stage.process_mut().and_then(Process::next_request) {
            context.outputs.push_back(ShellOutput::Host(Output::HttpRequest(stage.id.0, request)));
        }
    }
    stages.iter().try_fold(0, |_, stage| if let Work::Exited(status) = stage.work { Some(status) } else { None })
}
