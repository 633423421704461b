//! One terminal: reads lines, expands commands, and starts them.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use shore_app::{Environment, Output};
use shore_base::{Instant, Random};

use super::commands::{self, Launch};
use super::files::{self, HOME, View};
use super::pipeline::{self, Stage, Target, Work};
use super::screen::{LineKind, Screen, TerminalView};
use super::syntax::{self, Command, List, Part, Pipeline, Redirection, Stream, SyntaxError, Word};
use super::tutorials::is_shell;
use super::{Context, InputError, ProcessId, ShellOutput, TerminalInput, arithmetic};
use crate::process::{Files, INTERRUPTED, Process, ProcessOutput};
use crate::streaming::kcat;

#[derive(Clone)]
pub(super) struct Terminal {
    pub screen: Screen,
    pub directory: String,
    pub variables: BTreeMap<String, String>,
    /// The terminal is no longer shown, and is removed once its command has ended.
    pub is_closed: bool,
    history: VecDeque<Arc<str>>,
    /// Lines that nothing has read yet. `None` is Ctrl-D.
    typed: VecDeque<Option<String>>,
    /// The lines of a command that is not complete yet.
    unfinished: String,
    /// The rest of the current command line.
    queue: VecDeque<Pipeline>,
    stages: Vec<Stage>,
    /// The first stage gets the typed lines.
    reads_keyboard: bool,
    status: u8,
    /// How many more words and commands the current command line may expand to.
    budget: usize,
}

const MAX_HISTORY: usize = 100;
const MAX_INPUT_BYTES: usize = 1 << 20;
/// Without this limit, nested loops could freeze the page.
const MAX_EXPANSION: usize = 2_000_000;

impl Default for Terminal {
    fn default() -> Self {
        let variables =
            [("HOME", HOME), ("KAFKA_HOME", HOME)].map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        Self {
            screen: Screen::default(),
            directory: HOME.to_owned(),
            variables,
            is_closed: false,
            history: VecDeque::new(),
            typed: VecDeque::new(),
            unfinished: String::new(),
            queue: VecDeque::new(),
            stages: Vec::new(),
            reads_keyboard: false,
            status: 0,
            budget: 0,
        }
    }
}

impl Terminal {
    pub fn stages(&self) -> &[Stage] {
        &self.stages
    }

    pub fn stages_mut(&mut self) -> &mut [Stage] {
        &mut self.stages
    }

    pub fn view(&self, number: u32) -> TerminalView {
        let running = self.stages.iter().find(|stage| !matches!(stage.work, Work::Exited(_)));
        TerminalView {
            number,
            running: running.map(|stage| stage.name.clone()),
            first_line: self.screen.first_line,
            lines: self.screen.lines.iter().cloned().collect(),
            prompt: if running.is_some() {
                String::from_utf8_lossy(&self.screen.partial).into()
            } else {
                self.prompt().to_owned()
            },
            history: self.history.iter().cloned().collect(),
        }
    }

    fn prompt(&self) -> &'static str {
        if self.unfinished.is_empty() { "$ " } else { "> " }
    }

    pub fn handle_input(
        &mut self,
        now: Instant,
        input: TerminalInput,
        outputs: &mut VecDeque<ShellOutput>,
    ) -> Result<(), InputError> {
        match input {
            TerminalInput::Line(text) => {
                if text.len() + self.unfinished.len() + self.typed.iter().flatten().map(String::len).sum::<usize>()
                    > MAX_INPUT_BYTES
                {
                    return Err(InputError::TooLong);
                }
                // Typing into a closed terminal opens it again.
                self.is_closed = false;
                self.typed.extend(text.split('\n').map(|line| Some(line.trim_end_matches('\r').to_owned())));
            }
            TerminalInput::EndOfInput => self.typed.push_back(None),
            TerminalInput::Interrupt | TerminalInput::Close => {
                self.is_closed |= matches!(input, TerminalInput::Close);
                let prompt = if self.stages.is_empty() { self.prompt() } else { "" };
                self.screen.print(LineKind::Input, &format!("{prompt}^C"));
                self.typed.clear();
                self.unfinished.clear();
                self.queue.clear();
                self.status = INTERRUPTED;
                for stage in &mut self.stages {
                    stage.interrupt(now, outputs);
                }
            }
        }
        Ok(())
    }

    /// Runs until the terminal waits. Returns false once it has ended.
    pub fn run(&mut self, context: &mut Context) -> bool {
        loop {
            if !self.stages.is_empty() {
                match pipeline::run(&mut self.stages, &mut self.screen, context) {
                    Some(status) => {
                        self.status = status;
                        self.stages.clear();
                        self.screen.finish_line();
                    }
                    None if self.pass_typed_line(context.host.environment.now) => {}
                    None => return true,
                }
            } else if let Some(pipeline) = self.queue.pop_front() {
                if let Err(message) = self.start(pipeline, context) {
                    self.screen.print(LineKind::Stderr, &format!("sh: {message}"));
                    self.stages.clear();
                    self.queue.clear();
                    self.status = 1;
                }
            } else if let Some(typed) = self.typed.pop_front() {
                if let Some(line) = typed {
                    self.read_command_line(&line);
                }
            } else {
                return !self.is_closed;
            }
        }
    }

    /// Returns whether the running command has taken a line.
    fn pass_typed_line(&mut self, now: Instant) -> bool {
        let reader = self.stages[0].process_mut().filter(|process| self.reads_keyboard && process.reads_input());
        let Some(process) = reader else { return false };
        match self.typed.pop_front() {
            None => return false,
            Some(None) => process.close_input(now),
            Some(Some(line)) => {
                self.screen.print(LineKind::Input, &line);
                process.write_input(now, format!("{line}\n").as_bytes());
            }
        }
        true
    }

    fn read_command_line(&mut self, line: &str) {
        // Commands are often copied together with their prompt.
        let without_prompt = ["$ ", "> ", "% "].iter().find_map(|prompt| line.trim_start().strip_prefix(prompt));
        let line = without_prompt.filter(|_| self.unfinished.is_empty()).unwrap_or(line);
        self.screen.print(LineKind::Command, &[self.prompt(), line].concat());
        // Web pages often have spaces after the backslash that continues a line.
        self.unfinished += if line.trim_end().ends_with(" \\") { line.trim_end() } else { line };
        self.unfinished.push('\n');
        match syntax::parse(&self.unfinished) {
            Err(SyntaxError::Incomplete) => return,
            Err(SyntaxError::Invalid(message)) => {
                self.screen.print(LineKind::Stderr, &format!("sh: {message}"));
                // The rest of a pasted loop would run as commands, or become the input of one.
                if !core::mem::take(&mut self.typed).is_empty() {
                    self.screen.print(LineKind::Stderr, "sh: the lines after it were not run");
                }
                self.status = 2;
            }
            Ok(list) => self.queue = list.into(),
        }
        self.budget = MAX_EXPANSION;
        let command: Arc<str> = core::mem::take(&mut self.unfinished).trim().into();
        if !command.is_empty() && self.history.back() != Some(&command) {
            self.history.push_back(command);
            self.history.drain(..self.history.len().saturating_sub(MAX_HISTORY));
        }
    }

    fn start(&mut self, pipeline: Pipeline, context: &mut Context) -> Result<(), String> {
        if pipeline.needs_success.is_some_and(|needs_success| needs_success != (self.status == 0)) {
            return Ok(());
        }
        if let Some(list) = self.inline_script(&pipeline, context)? {
            for pipeline in list.into_iter().rev() {
                self.queue.push_front(pipeline);
            }
            return Ok(());
        }
        if let [Command { words, redirections, for_loop: Some((name, body)) }] = &pipeline.commands[..]
            && redirections.is_empty()
        {
            // The body may run tools, so its pipelines are queued like any other pipeline.
            for value in self.expand_all(words, context)?.into_iter().rev() {
                self.spend(1_000 * body.len())?;
                let words = vec![vec![(Part::Text(format!("{name}=")), false), (Part::Text(value), true)]];
                let assignment =
                    Pipeline { commands: vec![Command { words, ..Command::default() }], ..Pipeline::default() };
                for pipeline in body.iter().rev().cloned().chain([assignment]) {
                    self.queue.push_front(pipeline);
                }
            }
            return Ok(());
        }
        let mut outputs = Vec::new();
        for (index, command) in pipeline.commands.iter().enumerate() {
            let stage =
                self.start_stage(command, index == 0, index + 1 == pipeline.commands.len(), &mut outputs, context)?;
            if pipeline.is_background && !matches!(stage.work, Work::Finished) {
                return Err(
                    "commands cannot run in the background; leave out the & and open another terminal".to_owned()
                );
            }
            self.stages.push(stage);
        }
        context.outputs.extend(outputs);
        Ok(())
    }

    /// Replaces the first `bash -c SCRIPT` of a pipeline by the commands of its script. Returns `None` if the pipeline
    /// has no such command.
    fn inline_script(&mut self, pipeline: &Pipeline, context: &mut Context) -> Result<Option<List>, String> {
        let script_of = |command: &Command| match &command.words[..] {
            [.., shell, option, script] => match (&shell[..], &option[..]) {
                ([(Part::Text(shell), _)], [(Part::Text(option), _)])
                    if is_shell(shell) && ["-c", "-lc"].contains(&&**option) =>
                {
                    Some(script.clone())
                }
                _ => None,
            },
            _ => None,
        };
        let found = pipeline.commands.iter().enumerate().find_map(|(at, command)| Some((at, script_of(command)?)));
        let Some((at, script)) = found else { return Ok(None) };
        // This also ends a script that runs itself.
        self.spend(10_000)?;
        let mut list = syntax::parse(&self.expand(&script, false, context)?.concat()).map_err(|error| match error {
            SyntaxError::Incomplete => "the script after -c is incomplete".to_owned(),
            SyntaxError::Invalid(message) => message,
        })?;
        let redirections = &pipeline.commands[at].redirections;
        match &mut list[..] {
            [Pipeline { commands, .. }] => {
                for redirection in redirections {
                    let is_input = matches!(redirection.0, Redirection::InputFile | Redirection::InputText);
                    let index = if is_input { 0 } else { commands.len() - 1 };
                    commands[index].redirections.push(redirection.clone());
                }
                *commands = [&pipeline.commands[..at], commands, &pipeline.commands[at + 1..]].concat();
            }
            _ if pipeline.commands.len() == 1 && redirections.is_empty() => {}
            _ => {
                return Err(
                    "a script with several commands cannot be redirected here; type its commands directly".to_owned()
                );
            }
        }
        Ok(Some(list))
    }

    fn start_stage(
        &mut self,
        command: &Command,
        is_first: bool,
        is_last: bool,
        outputs: &mut Vec<ShellOutput>,
        context: &mut Context,
    ) -> Result<Stage, String> {
        *context.last_process += 1;
        let mut stage = Stage {
            id: ProcessId(*context.last_process),
            name: String::new(),
            work: Work::Finished,
            outputs: VecDeque::new(),
            stdout: if is_last { Target::Screen(LineKind::Stdout) } else { Target::NextStage },
            stderr: Target::Screen(LineKind::Stderr),
        };
        let mut input = self.redirect(command, &mut stage, context)?;
        let is_interactive = is_first && input.is_none() && matches!(stage.stdout, Target::Screen(_));
        let mut environment = Environment { is_interactive, ..context.host.environment.clone() };
        environment.client.seed = Random::stream(environment.client.seed, &stage.id.0.to_string()).next_u64();
        let now = environment.now;
        let (name, launch) = self.launch(command, context)?;
        stage.name = name;
        match launch {
            Launch::Text { stdout, stderr, status } => {
                stage.outputs.extend([ProcessOutput::Stdout(stdout.into()), ProcessOutput::Stderr(stderr.into())]);
                stage.finish(status);
            }
            Launch::Tool(tool, arguments) => {
                stage.work =
                    Work::Process(Box::new(Process::start(tool, &arguments, environment, &self.files(context))))
            }
            Launch::Kcat(arguments) => {
                let reads_keyboard = is_first && input.is_none();
                let process = kcat::start(&arguments, reads_keyboard, environment, &self.files(context));
                stage.work = Work::Process(Box::new(process));
            }
            Launch::Job(job, files) => {
                input = files.or(input);
                stage.work = Work::Process(Box::new(Process::launch(environment, |_| Ok(job))));
            }
            Launch::Application(spec) => {
                stage.work = Work::Application;
                outputs.push(ShellOutput::Host(Output::StartApplication(stage.id.0, Box::new(spec))));
            }
            Launch::Program(file) => {
                stage.work = Work::Program;
                outputs.push(ShellOutput::Host(Output::StartProgram(stage.id.0, file)));
            }
        }
        if is_first {
            self.reads_keyboard = input.is_none();
        }
        if let Some((process, input)) = stage.process_mut().zip(input) {
            process.write_input(now, &input);
            process.close_input(now);
        }
        Ok(stage)
    }

    /// Sets the targets of a stage, and returns its redirected input.
    fn redirect(
        &mut self,
        command: &Command,
        stage: &mut Stage,
        context: &mut Context,
    ) -> Result<Option<Bytes>, String> {
        let mut input = None;
        for (redirection, word) in &command.redirections {
            let text = self.expand(word, false, context)?.concat();
            let failed = |reason| format!("{text}: {reason}");
            match *redirection {
                Redirection::InputText => input = Some(text.clone().into()),
                Redirection::InputFile => {
                    input = Some(self.files(context).read(&text).map_err(|error| failed(error.0))?)
                }
                Redirection::Duplicate(Stream::Stderr) => stage.stderr = stage.stdout.clone(),
                Redirection::Duplicate(Stream::Stdout) => stage.stdout = stage.stderr.clone(),
                Redirection::Output { stream, appends } => {
                    if self.files(context).list(&text).is_some() {
                        return Err(failed("Is a directory".to_owned()));
                    }
                    let path = self.files(context).absolute(&text);
                    files::write(&mut context.external.files, &path, &[], appends).map_err(failed)?;
                    *(if stream == Stream::Stdout { &mut stage.stdout } else { &mut stage.stderr }) =
                        Target::File(path);
                }
            }
        }
        Ok(input)
    }

    /// Expands a command, and runs it if it is built in. Also returns its name.
    fn launch(&mut self, command: &Command, context: &mut Context) -> Result<(String, Launch), String> {
        if let Some((name, body)) = &command.for_loop {
            let mut stdout = String::new();
            for value in self.expand_all(&command.words, context)? {
                self.variables.insert(name.clone(), value);
                stdout += &self.capture(body, context)?;
            }
            return Ok(("for".to_owned(), Launch::print(stdout)));
        }
        let is_assignment = |word: &Word| match word.first() {
            Some((Part::Text(text), false)) => text
                .split_once('=')
                .is_some_and(|(name, _)| !name.is_empty() && name.chars().all(syntax::is_name_character)),
            _ => false,
        };
        let is_export = command.words.first().is_some_and(|word| *word == [(Part::Text("export".to_owned()), false)]);
        let words = &command.words[usize::from(is_export)..];
        let (assignments, words) = words.split_at(words.iter().take_while(|word| is_assignment(word)).count());
        for word in assignments {
            let text = self.expand(word, false, context)?.concat();
            self.variables.extend(text.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned())));
        }
        let words = if is_export { Vec::new() } else { self.expand_all(words, context)? };
        Ok(commands::launch(self, &words, context))
    }

    /// Runs commands that end at once, and returns their output.
    fn capture(&mut self, list: &List, context: &mut Context) -> Result<String, String> {
        let mut captured = String::new();
        for pipeline in list {
            if let Some(list) = self.inline_script(pipeline, context)? {
                captured += &self.capture(&list, context)?;
                continue;
            }
            let unsupported =
                "only commands such as echo and seq can run in $(...), or in a loop whose output is redirected";
            let [command] = &pipeline.commands[..] else { return Err(unsupported.to_owned()) };
            match self.launch(command, context)?.1 {
                Launch::Text { stderr, status: 1.., .. } => return Err(stderr.trim().to_owned()),
                Launch::Text { stdout, .. } if command.redirections.is_empty() => {
                    self.spend(stdout.len() / 8 + 1)?;
                    captured += &stdout;
                }
                _ => return Err(unsupported.to_owned()),
            }
        }
        Ok(captured)
    }

    fn expand_all(&mut self, words: &[Word], context: &mut Context) -> Result<Vec<String>, String> {
        let mut all = Vec::new();
        for word in words {
            match &word[..] {
                [(Part::Text(text), false)] if let Some((first, last)) = parse_range(text) => {
                    self.spend(last.saturating_sub(first) as usize)?;
                    all.extend((first..=last).map(|number| number.to_string()));
                }
                _ if word.iter().any(|part| matches!(part, (Part::Text(text), false) if text.contains('*'))) => {
                    for pattern in self.expand(word, true, context)? {
                        all.extend(self.files(context).glob(&pattern)?);
                    }
                }
                _ => all.append(&mut self.expand(word, true, context)?),
            }
        }
        Ok(all)
    }

    /// With `splits`, the spaces in unquoted variables and substitutions separate words.
    fn expand(&mut self, word: &Word, splits: bool, context: &mut Context) -> Result<Vec<String>, String> {
        let mut words = Vec::new();
        let mut current = None::<String>;
        for (part, is_quoted) in word {
            let text = match part {
                Part::Text(text) => text.clone(),
                Part::Variable(name) if name == "?" => self.status.to_string(),
                Part::Variable(name) if name == "PWD" => self.directory.clone(),
                Part::Variable(name) if name == "RANDOM" => self.random(context).below(32_768).to_string(),
                Part::Variable(name) => self.variables.get(name).cloned().unwrap_or_default(),
                Part::Arithmetic(text) => {
                    let text = text.replace("RANDOM", &self.random(context).below(32_768).to_string());
                    arithmetic::evaluate(&text, &self.variables)?.to_string()
                }
                Part::Substitution(list) => self.capture(list, context)?.trim_end_matches('\n').to_owned(),
            };
            self.spend(text.len() / 8 + 1)?;
            if *is_quoted || !splits {
                *current.get_or_insert_default() += &text;
                continue;
            }
            for character in text.chars() {
                if character.is_whitespace() {
                    words.extend(current.take())
                } else {
                    current.get_or_insert_default().push(character)
                }
            }
        }
        words.extend(current);
        Ok(words)
    }

    fn spend(&mut self, amount: usize) -> Result<(), String> {
        self.budget =
            self.budget.checked_sub(amount).ok_or("the command expands to more than this terminal can hold")?;
        Ok(())
    }

    pub fn random(&self, context: &Context) -> Random {
        Random::stream(context.host.environment.client.seed, &format!("{} {}", context.last_process, self.budget))
    }

    pub fn files<'a>(&'a self, context: &'a Context) -> View<'a> {
        View { files: &context.external.files, logs: context.host.logs, directory: &self.directory }
    }
}

/// `{1..10}`
fn parse_range(text: &str) -> Option<(u32, u32)> {
    let (first, last) = text.strip_prefix('{')?.strip_suffix('}')?.split_once("..")?;
    first.parse().ok().zip(last.parse().ok())
}
