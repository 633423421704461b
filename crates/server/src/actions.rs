//! `--actions`: carries out the lines of standard input one after the other, and prints one line with each result.

use std::io::{BufRead, Write};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, sync_channel};

use mio::Waker;
use shore_sim::{Action, Ticket, World};

pub struct Actions {
    lines: Receiver<Vec<u8>>,
    waker: Arc<Waker>,
    running: Option<Ticket>,
}

impl Actions {
    /// Starts a thread that reads standard input.
    pub fn from_stdin(waker: Arc<Waker>) -> std::io::Result<Self> {
        let (sender, lines) = sync_channel(1);
        let actions = Self { lines, waker: waker.clone(), running: None };
        std::thread::Builder::new().name("actions".to_owned()).spawn(move || {
            let lines = std::io::stdin().lock().split(b'\n').map_while(Result::ok);
            for line in lines.filter(|line| !line.trim_ascii().is_empty()) {
                if sender.send(line).is_err() || waker.wake().is_err() {
                    return;
                }
            }
        })?;
        Ok(actions)
    }

    pub fn is_running(&self) -> bool {
        self.running.is_some()
    }

    /// Begins the next action, unless one is running.
    pub fn start_next(&mut self, world: &mut World) {
        if self.is_running() {
            return;
        }
        let Ok(line) = self.lines.try_recv() else { return };
        let text = str::from_utf8(line.trim_ascii_end()).map_err(|_| "the line is not valid UTF-8".to_owned());
        match text.and_then(|text| text.parse::<Action>().map_err(|error| error.to_string())) {
            Ok(action) => self.running = Some(world.act_and_track(action)),
            Err(error) => self.finish(Err(error)),
        }
    }

    /// Prints the result of the running action if it is done.
    pub fn report(&mut self, world: &mut World) {
        if let Some(result) = self.running.and_then(|ticket| world.take_action_result(ticket)) {
            self.finish(result.map_err(String::from));
        }
    }

    /// Fails the running action, because its world has ended.
    pub fn abandon(&mut self) {
        if self.is_running() {
            self.finish(Err("the cluster stopped before the action was done".to_owned()));
        }
    }

    fn finish(&mut self, result: Result<(), String>) {
        self.running = None;
        let line = match result {
            Ok(()) => "ok\n".to_owned(),
            // An error can quote a line break from the action.
            Err(error) => format!("error: {}\n", error.replace(['\n', '\r'], " ")),
        };
        let _ = std::io::stdout().write_all(line.as_bytes());
        // The next line may be waiting already.
        let _ = self.waker.wake();
    }
}
