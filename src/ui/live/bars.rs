//! The address in the header, the buttons of the toolbar, and a time bar that cannot rewind.

use shore_page_model::state::{App, Dialog, Msg, View};
use shore_sim::{Action, AdminAction};
use shore_view::message::LiveStatus;
use shore_view::text;
use yew::prelude::*;

use super::clock::time_in_seconds;
use crate::ui::context::Ui;
use crate::ui::icons;
use crate::ui::time::ActivityChart;
use crate::ui::toolbar::{Menu, MenuItem};

pub fn address(ui: &Ui, live: Option<&LiveStatus>, is_ready: bool) -> Html {
    let (dot, state) = match live {
        None => ("off", "Not connected"),
        Some(_) if is_ready => ("on", "Live"),
        Some(_) => ("off", "Down"),
    };
    html! {
        <button class="button live-address" title="How to connect" onclick={ui.on_send(Msg::ShowView(View::Connect))}>
            <i class={classes!("dot", dot)}></i><b role="status">{ state }</b>
            if let Some(live) = live {
                <code>{ &live.address.bootstrap }</code><span class="small muted">{ &live.address.protocol }</span>
            }
        </button>
    }
}

pub fn actions(ui: &Ui, app: &App, live: &LiveStatus) -> Html {
    let cluster_items = vec![
        MenuItem::new("Spread replicas", icons::SPREAD, ui.on_command(Action::Admin(AdminAction::SpreadPartitions))),
        MenuItem::new("Rolling restart", icons::BROKER, ui.on_open(Dialog::RollingRestart)),
    ];
    let faults = match live.rules.len() {
        0 => "Add a fault".to_owned(),
        rules => format!("{} active", text::count(rules, "fault")),
    };
    html! {
        <div class="group">
            if live.is_counting {
                <span class="small muted" title="Until then, counts and lags can be too high">
                    { "Counting records" }
                </span>
            }
            <button class={classes!("button", (!live.rules.is_empty()).then_some("set"))}
                onclick={ui.on_open(Dialog::NewFault)}>{ faults }</button>
            <button class="button" onclick={ui.on_open(Dialog::NewTopic)}>{ "New topic" }</button>
            <button class="button" onclick={ui.on_open(Dialog::Send { topic: None })}>{ "Send a record" }</button>
            if app.screen.brokers().count() > 1 {
                <Menu label="Cluster" groups={vec![cluster_items]} />
            }
        </div>
    }
}

pub fn time_bar(ui: &Ui, app: &App) -> Html {
    let history = &app.screen.history;
    let duration_micros = history.end_micros.saturating_sub(history.begin_micros).max(1);
    let begin = history.begin_micros;
    let show_time = {
        let ui = ui.clone();
        move |event: MouseEvent| {
            let area = event.target_unchecked_into::<web_sys::Element>().get_bounding_client_rect();
            let ratio = ((f64::from(event.client_x()) - area.left()) / area.width()).clamp(0.0, 1.0);
            ui.send(Msg::ShowTime(begin + (ratio * duration_micros as f64) as u64));
        }
    };
    let rate = history.throughput.last().copied().unwrap_or(0);
    let freeze = if app.is_frozen { "Continue the display" } else { "Freeze the display" };
    html! {
        <section class="time live-time group" aria-label="Time">
            <b class="period">{ format!("Since {}", time_in_seconds(begin)) }</b>
            <div class="scrubber">
                <div class="rail" onclick={show_time}></div>
                <ActivityChart history={history.clone()} {duration_micros} shown_micros={None::<u64>} />
            </div>
            <p>
                <time><b>{ time_in_seconds(app.screen.clock.now_micros) }</b></time>
                <span class="small muted">{ format!("{} records/s", text::format_number(rate.into())) }</span>
            </p>
            <button class="button slim" aria-pressed={app.is_frozen.to_string()}
                title="The broker keeps running" onclick={ui.on_send(Msg::Freeze(!app.is_frozen))}>
                { freeze }
            </button>
        </section>
    }
}
