//! A partition: its log, producers, segments and files.

use std::rc::Rc;

use shore_page_model::state::layout::segment_bar::{self, SegmentBar};
use shore_page_model::state::{App, Dialog};
use shore_sim::{Action, AdminAction};
use shore_view::message::{
    Cleaning, Details, EventEntry, Partition, PartitionDetails, ProducerState, Query, SegmentDetails, Subject,
};
use shore_view::text;
use yew::prelude::*;

use super::summary::{KeyFigure, folded, key_figures};
use super::{Sheet, events, facts, placeholder};
use crate::ui::context::{Ui, use_query, use_ui};
use crate::ui::elements::table_head;

pub fn partition(app: &App, topic: &Rc<str>, index: i32) -> Html {
    let Some(partition) = app.screen.partition(topic, index) else { return Html::default() };
    html! {
        <PartitionPanel topic={topic.clone()} partition={partition.clone()}
            internal={app.screen.topic(topic).is_some_and(|topic| topic.internal)}
            has_other_brokers={app.screen.brokers().count() > 1}
            events={events::latest(app, &Subject::Partition(topic.clone(), index))} />
    }
}

#[derive(PartialEq, Properties)]
struct PartitionProps {
    topic: Rc<str>,
    partition: Rc<Partition>,
    internal: bool,
    has_other_brokers: bool,
    events: Vec<Rc<EventEntry>>,
}

#[component]
fn PartitionPanel(props: &PartitionProps) -> Html {
    let ui = use_ui();
    let topic = &props.topic;
    let partition = &props.partition;
    let index = partition.index;
    let details = use_query(Query::Partition { topic: topic.clone(), partition: index }, partition.clone());
    let in_sync = partition.replicas.iter().filter(|replica| replica.is_in_sync).count();
    let replicas = partition.replicas.len();
    let (figures, mut rows) = key_figures(vec![
        KeyFigure::new("Replicas in sync", format!("{in_sync} of {replicas}")).warn_if(in_sync < replicas),
        KeyFigure::new("Log start offset", text::format_number(partition.log_start)),
        KeyFigure::new("High watermark", text::format_number(partition.high_watermark)),
        KeyFigure::new("Log end offset", text::format_number(partition.log_end)),
    ]);
    rows.extend([
        ("Last stable offset", text::format_number(partition.last_stable)),
        ("Stored up to", text::format_number(partition.durable_end)),
        ("Leader epoch", partition.leader_epoch.to_string()),
        ("Records", text::format_number(partition.records)),
        ("Size", text::size(partition.bytes)),
    ]);
    let log_details = match details.as_deref() {
        Some(Details::Partition(log_details)) => Some(log_details),
        _ => None,
    };
    html! {
        <Sheet title={text::partition(topic, index)} subtitle="Partition">
            { figures }
            if let Some(log_details) = log_details {
                { log(partition, log_details) }
            }
            if !props.internal {
                { actions(&ui, props) }
            }
            { folded("Details", "", facts(&rows)) }
            if let Some(cleaning) = &partition.cleaning {
                { compaction(cleaning) }
            }
            if let Some(log_details) = log_details {
                { producers(&log_details.producers) }
                { events::list(&props.events) }
                { folded("Segments and files", &text::size(partition.bytes), segments(log_details)) }
            } else {
                { placeholder(details.as_deref()) }
            }
        </Sheet>
    }
}

fn actions(ui: &Ui, props: &PartitionProps) -> Html {
    let topic = &props.topic;
    let partition = &props.partition;
    let index = partition.index;
    let is_empty = partition.high_watermark == partition.log_start;
    let delete = Dialog::DeleteRecords { topic: topic.clone(), partition: index, offset: partition.high_watermark };
    let reassign = Dialog::Reassign { topic: topic.clone(), partition: index };
    let elect = AdminAction::ElectLeader { topic: topic.to_string(), partition: index, unclean: partition.leader < 0 };
    let election = match partition.replicas.first() {
        _ if partition.leader < 0 => {
            Some(("Elect an unclean leader", "Elects any running replica, which can lose records"))
        }
        Some(preferred) if preferred.broker != partition.leader => {
            Some(("Elect the preferred leader", "Makes the first replica the leader, if it is in sync"))
        }
        _ => None,
    };
    html! {
        <div class="actions row">
            <button class="button" disabled={is_empty} onclick={ui.on_open(delete)}>{ "Delete records" }</button>
            if props.has_other_brokers {
                <button class="button" onclick={ui.on_open(reassign)}>{ "Reassign" }</button>
            }
            if let Some((label, title)) = election {
                <button data-anchor="control:elect" class="button" {title}
                    onclick={ui.on_command(Action::Admin(elect))}>
                    { label }
                </button>
            }
        </div>
    }
}

const WIDTH: f64 = 320.0;

/// The whole log as a bar of segments. Their widths show their sizes.
fn log(partition: &Partition, log_details: &PartitionDetails) -> Html {
    let bar = segment_bar::lay_out(&log_details.segments, log_details.cleaning.as_ref(), WIDTH);
    let marks = [
        ("start", "log start offset", partition.log_start),
        ("stable", "last stable offset", partition.last_stable),
        ("watermark", "high watermark", partition.high_watermark),
    ];
    // Usually the last stable offset is the high watermark.
    let marks: Vec<_> =
        marks.iter().filter(|(slug, _, offset)| *slug != "stable" || *offset < partition.high_watermark).collect();
    let label = format!(
        "Log of {} segments, offsets {} to {}",
        log_details.segments.len(),
        partition.log_start,
        partition.log_end
    );
    html! {
        <figure class="segment-bar">
            <svg viewBox={format!("-5 0 {} 44", WIDTH + 10.0)} role="img" aria-label={label}>
                { segment_bar(&bar) }
                <>{ for marks.iter().map(|(slug, name, offset)| {
                    let x = bar.x_of(*offset);
                    html! {
                        <g key={*slug} class={format!("at {slug}")}>
                            <title>{ format!("{name} {offset}") }</title>
                            <path d={format!("M{x:.1} 2v34M{:.1} 42l4-6 4 6z", x - 4.0)} />
                        </g>
                    }
                }) }</>
            </svg>
            <figcaption class="small row">
                { for bar.states().iter().map(|state| legend_entry("segment", state.slug(), state.label())) }
                { for marks.iter().map(|(slug, name, _)| legend_entry("at", slug, name)) }
            </figcaption>
        </figure>
    }
}

fn legend_entry(class_prefix: &str, slug: &str, label: &'static str) -> Html {
    html! { <span key={slug}><i class={format!("swatch {class_prefix}-{slug}")}></i>{ label }</span> }
}

fn segment_bar(bar: &SegmentBar) -> Html {
    let rectangles = bar.segments.iter().map(|segment| {
        let title = format!("Segment {} to {}, {}", segment.base_offset, segment.end_offset, segment.state.label());
        html! {
            <rect key={segment.base_offset} class={format!("segment-{}", segment.state.slug())}
                x={format!("{:.1}", segment.x)} y="6" width={format!("{:.1}", segment.width)} height="24" rx="2">
                <title>{ title }</title>
            </rect>
        }
    });
    html! { { for rectangles } }
}

fn compaction(cleaning: &Cleaning) -> Html {
    let rows = [
        ("Log cleaner", if cleaning.is_running { "running" } else { "waiting" }.to_owned()),
        ("Clean", text::size(cleaning.clean_bytes)),
        ("Dirty", format!("{}, {} %", text::size(cleaning.dirty_bytes), cleaning.dirty_percent())),
        ("First dirty offset", text::format_number(cleaning.first_dirty)),
        ("Can be cleaned up to", text::format_number(cleaning.first_uncleanable)),
    ];
    folded("Compaction", &format!("{} % dirty", cleaning.dirty_percent()), facts(&rows))
}

fn producers(producers: &[ProducerState]) -> Html {
    if producers.is_empty() {
        return Html::default();
    }
    let content = html! {
        <table class="table">
            { table_head(&["Producer", "Epoch", "Sequence", "Offset", "Open since"]) }
            <tbody>
                { for producers.iter().map(|producer| html! {
                    <tr key={producer.id}>
                        <td>{ producer.id }</td>
                        <td>{ producer.epoch }</td>
                        <td>{ format_optional(i64::from(producer.last_sequence)) }</td>
                        <td>{ format_optional(producer.last_offset) }</td>
                        <td>{ producer.transaction_start.map_or("none".into(), text::format_number) }</td>
                    </tr>
                }) }
            </tbody>
        </table>
    };
    folded("Last batch of each producer", "", content)
}

/// Formats a number, with a dash for Kafka's -1 (none).
fn format_optional(number: i64) -> String {
    if number < 0 { "\u{2013}".into() } else { text::format_number(number) }
}

fn segments(log_details: &PartitionDetails) -> Html {
    html! {
        <>
            <p class="small muted"><code>{ log_details.directory.clone() }</code></p>
            <ul class="records stack">{ for log_details.segments.iter().rev().map(segment) }</ul>
        </>
    }
}

fn segment(segment: &SegmentDetails) -> Html {
    let base_offset = text::format_number(segment.base_offset);
    let end_offset = text::format_number(segment.end_offset);
    html! {
        <li class="record card" key={segment.base_offset}>
            <header class="apart muted">
                <b>{ format!("{base_offset} to {end_offset}") }</b>
                <span>{ text::size(segment.bytes) }{ if segment.active { ", active" } else { "" } }</span>
            </header>
            if let Some(newest) = segment.newest_millis {
                <p class="small muted">{ "Newest record " }<time>{ text::timestamp(newest) }</time></p>
            }
            <>{ for segment.files.iter().map(|file| html! { <p class="small"><code>{ file.clone() }</code></p> }) }</>
        </li>
    }
}
