//! The time bar: plays, pauses and steps the cluster, and seeks to any point in its history.

mod activity;

use std::rc::Rc;

use shore_lesson::Control;
use shore_page_model::protocol::Command;
use shore_page_model::state::Dialog;
use shore_sim::{Action, ClockAction, Speed};
use shore_view::message::{Clock, History};
use shore_view::text;
use web_sys::{Element, HtmlSelectElement};
use yew::prelude::*;

pub use self::activity::ActivityChart;
use super::browser;
use super::context::{Ui, use_ui};
use super::icons::{self, icon};
use super::present::PresentControls;

/// Speeds in percent of real time. A device may not reach the highest ones.
const SPEEDS: [(u32, &str); 11] = [
    (5, "0.05×"),
    (10, "0.1×"),
    (25, "0.25×"),
    (50, "0.5×"),
    (100, "1×"),
    (200, "2×"),
    (500, "5×"),
    (1_000, "10×"),
    (2_000, "20×"),
    (10_000, "100×"),
    (100_000, "1000×"),
];

#[derive(PartialEq, Properties)]
pub struct TimeProps {
    pub clock: Clock,
    pub history: Rc<History>,
    #[prop_or_default]
    pub is_paused_by_lesson: bool,
    #[prop_or_default]
    pub is_presenting: bool,
    /// The progress of the history from before a reload.
    #[prop_or_default]
    pub rebuilt_percent: Option<u32>,
}

#[component]
pub fn TimeBar(props: &TimeProps) -> Html {
    let ui = use_ui();
    let Clock { paused, percent, .. } = props.clock;
    let history = &props.history;
    let on_select = |choice: fn(u32) -> Command| {
        let ui = ui.clone();
        Callback::from(move |event: Event| {
            if let Ok(value) = event.target_unchecked_into::<HtmlSelectElement>().value().parse() {
                ui.command(choice(value));
            }
        })
    };
    let is_basic = !ui.guide.shows(Control::Time);
    let actual_speed = use_actual_speed(props.clock);
    // Once the visitor has chosen an option, a `<select>` ignores the attribute `selected`.
    let speed_menu = use_node_ref();
    use_effect_with((percent, speed_menu.clone()), |(percent, menu)| {
        if let Some(menu) = menu.cast::<HtmlSelectElement>() {
            menu.set_value(&percent.to_string());
        }
    });
    let set_speed = on_select(|percent| Action::Clock(ClockAction::SetSpeed { speed: Speed(percent) }).into());
    let show_branch = on_select(Command::ShowBranch);
    html! {
        <section class="time group" aria-label="Time">
            <div class="time-controls">
                { clock_buttons(&ui, paused, is_basic) }
                <p class="clock">
                    <time title="Time since the cluster started">
                        { text::clock_in_tenths(props.clock.now_micros) }
                    </time>
                    if !history.is_at_end {
                        <button class="button plain slim to-end" onclick={ui.on_command(Command::GoToEnd)}
                            title="Go to the end (End)">
                            { "/ " }{ text::clock_in_seconds(history.end_micros) }
                        </button>
                    }
                </p>
                if props.is_paused_by_lesson {
                    <span class="tag lesson-pause" title="Your next action resumes the clock">
                        { "Paused by the lesson" }
                    </span>
                }
            </div>
            <Scrubber clock={props.clock} history={history.clone()} />
            <div class="time-options">
                if let Some(percent) = props.rebuilt_percent {
                    <label class="small muted rebuild">
                        { "Rebuilding the history" }<progress max="100" value={percent.to_string()}></progress>
                    </label>
                }
                if history.branches.len() > 1 && !is_basic {
                    <select aria-label="Run" onchange={show_branch} title="A change to the history starts a new run">
                        { for history.branches.iter().map(|branch| html! {
                            <option value={branch.number.to_string()} selected={branch.number == history.branch}>
                                { format!("Run {}", branch.number) }
                            </option>
                        }) }
                    </select>
                }
                <select aria-label="Speed" ref={speed_menu} onchange={set_speed} title="Speed of the cluster">
                    { for SPEEDS.iter().map(|&(value, label)| html! {
                        <option value={value.to_string()} selected={value == percent}>{ label }</option>
                    }) }
                    // Lessons and scripts can set any speed.
                    if SPEEDS.iter().all(|(value, _)| *value != percent) {
                        <option value={percent.to_string()} selected=true>
                            { f64::from(percent) / 100.0 }{ "×" }
                        </option>
                    }
                </select>
                if let Some(speed) = actual_speed {
                    <span class="small actual-speed" title="This device cannot simulate the cluster faster">
                        { format!("runs at {}\u{d7}", text::speed(speed)) }
                    </span>
                }
                <button class="button slim fork" hidden={is_basic || history.is_at_end}
                    onclick={ui.on_command(Command::Fork)}
                    title="Start a new run at this point in time. The current run is kept." aria-label="Fork from here">
                    { icon(icons::FORK) }<span>{ "Fork from here" }</span>
                </button>
            </div>
            if props.is_presenting { <PresentControls /> }
        </section>
    }
}

/// A basic time bar has only Play and Pause.
fn clock_buttons(ui: &Ui, paused: bool, is_basic: bool) -> Html {
    let (label, path, action) =
        if paused { ("Play", icons::PLAY, ClockAction::Resume) } else { ("Pause", icons::PAUSE, ClockAction::Pause) };
    html! {
        <div class="transport card" role="group" aria-label="Clock">
            <button class="button plain icon" hidden={is_basic} onclick={ui.on_command(Command::StepBack)}
                aria-label="Step back" title="Back to the last event (,)">
                { icon(icons::STEP_BACK) }
            </button>
            <button class="button plain play" data-anchor="control:play" onclick={ui.on_command(Action::Clock(action))}
                aria-label={label} title={format!("{label} (space)")}>
                { icon(path) }<span>{ label }</span>
            </button>
            <button class="button plain icon" hidden={is_basic} disabled={!paused}
                onclick={ui.on_command(Command::Step)} aria-label="Step" title="Run to the next event (.)">
                { icon(icons::STEP) }
            </button>
            <button class="button plain icon" hidden={is_basic} onclick={ui.on_open(Dialog::RunUntil)}
                aria-label="Run until" title="Run until a condition holds (u)">
                { icon(icons::RUN_UNTIL) }
            </button>
        </div>
    }
}

/// The speed as a multiple of real time, if the cluster is clearly slower than the visitor has chosen.
#[hook]
fn use_actual_speed(clock: Clock) -> Option<f64> {
    const MEASUREMENT_MILLIS: f64 = 1_500.0;
    let now = browser::now_millis();
    // The real time and the clock at the start of the measurement.
    let start = use_mut_ref(|| (now, clock));
    let result = use_mut_ref(|| None);
    let (since, old) = *start.borrow();
    let was_interrupted =
        clock.paused || old.paused || clock.percent != old.percent || clock.now_micros < old.now_micros;
    if was_interrupted {
        start.replace((now, clock));
        result.replace(None);
    } else if now - since >= MEASUREMENT_MILLIS {
        let speed = (clock.now_micros - old.now_micros) as f64 / 1_000.0 / (now - since);
        let is_too_slow = speed * 100.0 < 0.7 * f64::from(clock.percent);
        start.replace((now, clock));
        result.replace(is_too_slow.then_some(speed));
    }
    *result.borrow()
}

/// A pointer this close to a mark chooses the mark's time.
const SNAP_PIXELS: f64 = 4.0;

/// A point in time that the visitor has chosen and the worker has not reached yet.
#[derive(Clone, Copy, PartialEq)]
struct SeekRequest {
    micros: u64,
    is_dragging: bool,
}

#[component]
fn Scrubber(props: &TimeProps) -> Html {
    let ui = use_ui();
    let node = use_node_ref();
    let pending_seek = use_state_eq(|| None::<SeekRequest>);
    let now_micros = props.clock.now_micros;
    use_effect_with(now_micros, {
        let pending_seek = pending_seek.clone();
        move |_| {
            if pending_seek.is_some_and(|seek| !seek.is_dragging) {
                pending_seek.set(None);
            }
        }
    });
    let history = &props.history;
    let begin = history.begin_micros;
    let end = if history.is_at_end { history.end_micros.max(now_micros) } else { history.end_micros };
    let bar_end = history.bar_end(end);
    let fraction = |micros: u64| (micros.clamp(begin, bar_end) - begin) as f64 / (bar_end - begin) as f64;
    let go_to = {
        let ui = ui.clone();
        let pending_seek = pending_seek.clone();
        move |micros: u64, is_dragging: bool| {
            pending_seek.set(Some(SeekRequest { micros, is_dragging }));
            ui.command(if micros >= end { Command::GoToEnd } else { Command::GoTo { micros } });
        }
    };
    let go_to_pointer = {
        let node = node.clone();
        let go_to = go_to.clone();
        let history = history.clone();
        move |event: &PointerEvent| {
            let Some(track) = node.cast::<Element>() else { return };
            let area = track.get_bounding_client_rect();
            let ratio = ((f64::from(event.client_x()) - area.left()) / area.width()).clamp(0.0, 1.0);
            let length = (bar_end - begin) as f64;
            let micros = begin + (ratio * length) as u64;
            let reach = (SNAP_PIXELS / area.width() * length) as u64;
            go_to(if micros < end { history.snap_to_mark(micros, reach) } else { end }, true);
        }
    };
    let on_down = {
        let node = node.clone();
        let go_to_pointer = go_to_pointer.clone();
        Callback::from(move |event: PointerEvent| {
            if event.button() == 0 {
                // Keep `defer_during_clicks` from seeing the press: the page must update during a drag.
                event.stop_propagation();
                if let Some(track) = node.cast::<Element>() {
                    let _ = track.set_pointer_capture(event.pointer_id());
                }
                go_to_pointer(&event);
            }
        })
    };
    let is_dragging = pending_seek.is_some_and(|seek| seek.is_dragging);
    let on_move = Callback::from(move |event: PointerEvent| {
        if is_dragging {
            go_to_pointer(&event);
        }
    });
    let on_up = {
        let pending_seek = pending_seek.clone();
        Callback::from(move |_: PointerEvent| {
            pending_seek.set(pending_seek.map(|seek| SeekRequest { is_dragging: false, ..seek }));
        })
    };
    let shown = pending_seek.map_or(now_micros, |seek| seek.micros).min(end);
    let on_key = Callback::from(move |event: KeyboardEvent| {
        let Some(micros) = key_target(&event.key(), shown, begin, end) else { return };
        event.prevent_default();
        event.stop_propagation();
        go_to(micros, false);
    });
    let percent = fraction(shown) * 100.0;
    html! {
        <div class="scrubber" ref={node} onpointerdown={on_down} onpointermove={on_move} onpointerup={on_up.clone()}
            onpointercancel={on_up}>
            <ActivityChart history={history.clone()} duration_micros={bar_end - begin}
                shown_micros={(!history.is_at_end).then_some(now_micros)} />
            <div class="rail" style={format!("right:{:.2}%", 100.0 - fraction(end) * 100.0)}></div>
            <div class="rail elapsed" style={format!("width:{percent:.2}%")}></div>
            <i class="knob" role="slider" tabindex="0" aria-label="Time" style={format!("left:{percent:.2}%")}
                onkeydown={on_key} aria-valuemin={(begin / 1_000_000).to_string()}
                aria-valuemax={(end / 1_000_000).to_string()} aria-valuenow={(shown / 1_000_000).to_string()}
                aria-valuetext={text::clock_in_seconds(shown)}></i>
        </div>
    }
}

/// The point in time to which a key moves the knob from `shown`. `None` for other keys.
fn key_target(key: &str, shown: u64, begin: u64, end: u64) -> Option<u64> {
    let step = |seconds: i64| shown.saturating_add_signed(seconds * 1_000_000).clamp(begin, end);
    Some(match key {
        "ArrowLeft" | "ArrowDown" => step(-1),
        "ArrowRight" | "ArrowUp" => step(1),
        "PageDown" => step(-10),
        "PageUp" => step(10),
        "Home" => begin,
        "End" => end,
        _ => return None,
    })
}
