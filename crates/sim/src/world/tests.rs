//! Tests of what a world gives to any application: local files, and HTTP over links.

use std::collections::VecDeque;

use bytes::Bytes;
use shore_app::{Application, ClientId, Context, HttpRequest, HttpResponse, Output, RequestId};
use shore_base::{Duration, Instant};
use shore_client::Input;
use shore_tools::shell::LineKind;

use crate::{World, WorldOutput};

/// Counts its requests in a file, which the path `/sync` also syncs.
#[derive(Clone, Default)]
struct Counter {
    outputs: VecDeque<Output>,
    is_stopped: bool,
}

impl Application for Counter {
    fn handle(&mut self, _: Instant, _: ClientId, _: Input) {}

    fn wake(&mut self, _: Instant) {}

    fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn next_wake(&self) -> Option<(Instant, &'static str)> {
        None
    }

    fn stop(&mut self, _: Instant) {
        self.is_stopped = true;
    }

    fn is_done(&self) -> bool {
        self.is_stopped
    }

    fn http_port(&self) -> Option<u16> {
        Some(7000)
    }

    fn serve_http(&mut self, context: &mut Context<'_>, id: RequestId, request: &HttpRequest) {
        let count = context.files.read("count").map_or(0, |content| content[0]) + 1;
        context.files.write("count", Bytes::from(vec![count]));
        if request.path == "/sync" {
            context.files.sync();
        }
        self.outputs.push_back(Output::HttpResponse(id, HttpResponse::json(&count)));
    }
}

/// Runs actions and `curl` commands, one per second, and returns what the terminal has printed.
fn run(steps: &str) -> String {
    let mut world = World::new(1);
    for step in ["start"].into_iter().chain(steps.split("; ")) {
        match step {
            "start" => world.start_app("counter".into(), None, |_| Box::new(Counter::default())),
            "wait" => {}
            _ => {
                let action = if step.starts_with("curl") { format!("type line=\"{step}\"") } else { step.to_owned() };
                world.act(action.parse().unwrap()).unwrap();
            }
        }
        world.advance(world.now() + Duration::from_secs(1));
    }
    let printed = world.shell().lines().filter(|line| line.kind == LineKind::Stdout);
    // Of an error, only the status at its end matters.
    let values = printed.map(|line| line.text.rsplit(':').next().unwrap().trim_end_matches('}'));
    values.collect::<Vec<_>>().join(" ")
}

#[test]
fn a_crash_loses_the_files_that_are_not_synced() {
    let cases = [
        ("curl counter; vanish actor=counter; start; curl counter", "1 1"),
        ("curl counter/sync; curl counter; vanish actor=counter; start; curl counter", "1 2 2"),
        ("curl counter; stop actor=counter; start; curl counter", "1 2"),
    ];
    for (steps, expected) in cases {
        assert_eq!(run(steps), expected, "{steps}");
    }
}

#[test]
fn http_requests_find_their_service_and_cross_its_link() {
    let cases = [
        ("curl counter; curl localhost:7000; curl elsewhere/nothing", "1 2 404"),
        ("cut-link from=terminal to=counter; curl counter", ""),
        ("cut-link from=terminal to=counter; curl counter; heal-link from=terminal to=counter", "1"),
        ("cut-link from=counter to=terminal oneway=true; curl counter; vanish actor=counter", "503"),
        ("isolate of=rest; curl counter; curl rest/nothing", "1"),
        ("isolate of=rest; curl rest/nothing; reconnect of=rest", "404"),
        ("isolate of=terminal; curl counter; drop-connections from=terminal", "503"),
        ("drop-connections from=terminal responses=1; curl counter", "503"),
        ("set-latency of=counter latency=700ms; curl counter", ""),
        (
            "cut-link from=terminal to=counter; heal-link from=terminal to=counter; set-latency latency=700ms; curl counter",
            "",
        ),
        ("set-latency of=counter latency=700ms; curl counter; wait", "1"),
        ("drop-connections from=terminal to=counter responses=1; curl counter; curl counter", "503 2"),
    ];
    for (steps, expected) in cases {
        assert_eq!(run(steps), expected, "{steps}");
    }
}

#[test]
fn a_cancelled_request_does_not_wait_for_its_link() {
    for fault in ["isolate of=rest", "isolate of=outside", "cut-link from=rest to=outside oneway=true"] {
        let mut world = World::new(1);
        world.act(fault.parse().unwrap()).unwrap();
        world.request_http(
            7,
            HttpRequest { method: "GET".into(), path: "/nothing".into(), headers: Vec::new(), body: Bytes::new() },
        );
        world.advance(Instant::from_millis(1_000));
        assert!(world.poll().is_none(), "{fault}");
        world.cancel_http(7);
        assert!(matches!(world.poll(), Some(WorldOutput::Http { number: 7, .. })), "{fault}");
    }
}
