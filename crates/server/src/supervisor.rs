//! Restarts the node from its store after a panic, and saves the stack trace.

use std::backtrace::Backtrace;
use std::cell::RefCell;
use std::panic::{self, AssertUnwindSafe};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crate::log_line;

/// After this many panics within [`PANIC_WINDOW`], the node is not restarted.
const MAX_PANICS: usize = 3;
const PANIC_WINDOW: Duration = Duration::from_secs(60);

thread_local! {
    static TRACE: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Runs `node` until it returns, and again after each panic. Saves traces in the directory `traces`.
pub fn supervise(traces: &Path, mut node: impl FnMut() -> Result<(), String>) -> Result<(), String> {
    panic::set_hook(Box::new(|info| {
        let trace = format!("{info}\n\n{}", Backtrace::force_capture());
        TRACE.with_borrow_mut(|last| *last = Some(trace));
    }));
    let mut panics: Vec<Instant> = Vec::new();
    loop {
        if let Ok(result) = panic::catch_unwind(AssertUnwindSafe(&mut node)) {
            return result;
        }
        let trace = TRACE.take().unwrap_or_else(|| "no trace".to_owned());
        let trace_location = match save(traces, &trace) {
            Ok(file) => format!("the trace is in {}", file.display()),
            Err(error) => format!("the trace cannot be saved ({error}): {trace}"),
        };
        panics.retain(|time| time.elapsed() < PANIC_WINDOW);
        panics.push(Instant::now());
        let summary = trace.lines().take(2).collect::<Vec<_>>().join(" ");
        if panics.len() >= MAX_PANICS {
            return Err(format!("the node crashed {MAX_PANICS} times in a minute: {summary}; {trace_location}"));
        }
        log_line(format_args!("the node crashed: {summary}; {trace_location}; restarting from the store"));
    }
}

fn save(directory: &Path, trace: &str) -> std::io::Result<PathBuf> {
    for number in 1..1_000 {
        let file = directory.join(format!("shore-fault-{number}.txt"));
        match std::fs::File::create_new(&file) {
            Ok(mut output) => {
                std::io::Write::write_all(&mut output, trace.as_bytes())?;
                return Ok(file);
            }
            Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(error),
        }
    }
    Err(std::io::Error::other("the directory has 999 traces already"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_restarted_after_a_panic_but_not_forever() {
        let directory = std::env::temp_dir().join(format!("shore-supervisor-{}", std::process::id()));
        std::fs::create_dir_all(&directory).unwrap();
        let mut runs = 0;
        let result = supervise(&directory, || {
            runs += 1;
            assert!(runs > 2, "panic in run {runs}");
            Ok(())
        });
        assert_eq!((result, runs), (Ok(()), 3));
        let error = supervise(&directory, || panic!("always")).unwrap_err();
        let traces = std::fs::read_dir(&directory).unwrap().count();
        let first = std::fs::read_to_string(directory.join("shore-fault-1.txt")).unwrap();
        std::fs::remove_dir_all(&directory).unwrap();
        assert!(error.starts_with("the node crashed 3 times in a minute"), "{error}");
        assert_eq!(traces, 5);
        assert!(first.contains("panic in run 1"));
    }
}
