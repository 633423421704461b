//! The brokers as rows, and the partitions as columns. All replicas of a partition share one axis of offsets, so a
//! replica that is behind is shorter.

mod brokers;
mod footer;
mod heads;
mod internal;
mod layout;
mod records;

use std::rc::Rc;

use shore_lesson::Control;
use shore_page_model::state::Selection;
use shore_page_model::state::summary::zones;
use shore_sim::{Action, RestartAction};
use shore_view::message::{Outage, Screen};
use yew::prelude::*;

use self::brokers::site_rows;
use self::footer::{high_watermarks, lag_bars};
use self::heads::heads;
use self::internal::InternalTopics;
use self::layout::MatrixLayout;
pub use self::records::has_partition_rows;
use self::records::{brokers_with_rows, partition_row};
use crate::ui::browser;
use crate::ui::context::{Ui, use_ui};
use crate::ui::learn::TermButton;
use crate::ui::measure::use_size;
use crate::ui::stage::zone::SIDE_WIDTHS;

#[derive(PartialEq, Properties)]
pub struct ClusterProps {
    pub screen: Screen,
    pub selection: Option<Selection>,
    pub show_internal: bool,
    pub running: bool,
    /// The key of the selected record. The row whose tape has that record sets it.
    pub selected_key: UseStateHandle<Option<Rc<str>>>,
    /// The choice in the list of topics, if there is one. `screen` then lacks most other topics.
    pub listed_topic: Option<Rc<str>>,
    /// Changes when the clock jumps.
    pub jumps: u32,
    /// Each zone is a band that also has its clients.
    pub has_bands: bool,
}

#[component]
pub fn ClusterMatrix(props: &ClusterProps) -> Html {
    let ui = use_ui();
    let container = use_node_ref();
    let (full_width, _) = use_size(&container);
    let width = if props.has_bands { full_width - SIDE_WIDTHS } else { full_width };
    let screen = &props.screen;
    let (internal, topics): (Vec<_>, Vec<_>) = screen.topics.iter().cloned().partition(|topic| topic.internal);
    let layout = MatrixLayout::new(&ui, props, &topics, width);
    let is_busy = use_is_busy(screen);
    let has_rows = has_partition_rows(screen, &ui.guide);
    let selected = props.selection.as_ref().and_then(Selection::partition).or_else(|| first_shared(screen));
    let selected = selected.and_then(|(topic, index)| Some((screen.topic(topic)?, screen.partition(topic, index)?)));
    let is_too_wide = !has_rows && !layout.is_stacked && layout.width() > width;
    html! {
        <section class="cluster" aria-label="Brokers">
            if has_rows { <header>{ heading() }</header> }
            <div ref={container} class={classes!(is_too_wide.then_some("scrolls"))}>
                if has_rows {
                    { brokers_with_rows(&ui, props, &topics, width) }
                } else {
                    { matrix(&ui, props, &layout, is_busy) }
                    if let Some((topic, partition)) = selected.filter(|(topic, _)| !topic.internal) {
                        <div class="card selected-partition">
                            { partition_row(props, topic, partition, full_width, true) }
                        </div>
                    }
                }
            </div>
            if !props.running {
                <p class="empty-state" role="status">{ not_running_message(&ui, screen) }</p>
            } else if topics.is_empty() {
                <p class="empty-state">{ "No topics yet. Add one to see its partitions here." }</p>
            }
            if !internal.is_empty() && ui.guide.shows(Control::InternalTopics) {
                <InternalTopics topics={internal} shown={props.show_internal} />
            }
        </section>
    }
}

fn heading() -> Html {
    html! { <h2><TermButton term="Broker" label="Brokers" /></h2> }
}

/// The first partition of a share group. The matrix cannot show record states, so this row is open by default.
fn first_shared(screen: &Screen) -> Option<(&Rc<str>, i32)> {
    let shared = screen.groups.iter().find_map(|group| group.share_partitions.first())?;
    Some((&shared.topic, shared.partition))
}

pub fn rolling_restart(ui: &Ui, status: &Rc<str>) -> Html {
    html! {
        <p class="rolling-restart small tinted group apart" role="status">
            <span><b>{ "Rolling restart: " }</b>{ status.clone() }</span>
            <button class="button plain slim" onclick={ui.on_command(Action::RollingRestart(RestartAction::Cancel))}>
                { "Cancel" }
            </button>
        </p>
    }
}

/// The grid of brokers and partitions. While the cluster `is_busy`, batches do not slide.
fn matrix(ui: &Ui, props: &ClusterProps, layout: &MatrixLayout<'_>, is_busy: bool) -> Html {
    let MatrixLayout { is_stacked, has_many_brokers, .. } = *layout;
    let class = classes!(
        "matrix",
        is_stacked.then_some("stacked"),
        is_busy.then_some("busy"),
        has_many_brokers.then_some("dense"),
        layout.is_narrow.then_some("narrow")
    );
    let sites = zones::sites(&props.screen);
    html! {
        <div {class} style={(!is_stacked).then(|| layout.grid_style())}>
            { heads(ui, props, &layout.topics) }
            <>{ for sites.iter().map(|site| site_rows(ui, props, site, &layout.topics, is_busy)) }</>
            if !is_stacked && ui.guide.explains("high watermark") {
                { high_watermarks(&layout.topics) }
            }
            if !is_stacked && has_many_brokers {
                { lag_bars(props, &layout.topics) }
            }
        </div>
    }
}

/// With more new records than this in a second, batches do not slide.
const MAX_SLIDING_RECORDS: f64 = 12.0;

/// Whether records arrive too fast to animate.
#[hook]
fn use_is_busy(screen: &Screen) -> bool {
    struct Sample {
        at_millis: f64,
        records: i64,
        is_busy: bool,
    }
    let last = use_mut_ref(|| Sample { at_millis: 0.0, records: i64::MAX, is_busy: false });
    let mut last = last.borrow_mut();
    let elapsed = browser::now_millis() - last.at_millis;
    if elapsed > 1_000.0 {
        let partitions = screen.topics.iter().flat_map(|topic| &topic.partitions);
        let records: i64 = partitions.map(|partition| partition.log_end).sum();
        let arrived = records.saturating_sub(last.records) as f64;
        let is_busy = arrived > MAX_SLIDING_RECORDS * elapsed / 1_000.0;
        *last = Sample { at_millis: browser::now_millis(), records, is_busy };
    }
    last.is_busy
}

fn not_running_message(ui: &Ui, screen: &Screen) -> &'static str {
    match screen.outage().unwrap_or(Outage::Starting) {
        Outage::Starting if !ui.guide.explains("controller") => "The cluster is starting.",
        outage => outage.text(),
    }
}
