//! The Advice tab, and the timeline of a group above the requests of a finding.

use std::rc::Rc;

use shore_base::SmallSort;
use shore_page_model::protocol::Command;
use shore_page_model::state::{Dialog, Msg, RefreshKey, Selection};
use shore_view::message::{Details, Finding, GroupTimeline, HeartbeatLane, LiveStatus, Query, RecordAddress};
use shore_view::text;
use yew::prelude::*;

use super::clock::{time_in_seconds, time_text};
use super::connect::copyable;
use crate::ui::context::{Ui, use_query, use_ui};
use crate::ui::icons::{self, icon};
use crate::ui::router::Link;
use crate::ui::site::Route;

#[derive(PartialEq, Properties)]
pub struct AdviceProps {
    pub live: Rc<LiveStatus>,
}

#[component]
pub fn AdviceList(AdviceProps { live }: &AdviceProps) -> Html {
    let ui = use_ui();
    let node = use_node_ref();
    // A finding must not move away from under the pointer or the focus.
    let order = use_mut_ref(Vec::<u32>::new);
    let mut findings: Vec<&Finding> = live.findings.iter().collect();
    if node.cast::<web_sys::Element>().is_some_and(|list| list.matches(":hover, :focus-within") == Ok(true)) {
        let order = order.borrow();
        findings.small_sort_by_key(|finding| order.iter().position(|id| *id == finding.id).unwrap_or(usize::MAX));
    }
    order.replace(findings.iter().map(|finding| finding.id).collect());
    html! {
        <div class="drawer-list advice" id="drawer-list" ref={node} tabindex="0" role="tabpanel" aria-label="Advice">
            if findings.is_empty() {
                <p class="empty-list">{ "No mistakes were found" }</p>
            } else {
                <header>
                    <span>{ "Finding" }</span><span>{ "Evidence" }</span>
                    <span>{ "What to change" }</span><span>{ "Lesson" }</span>
                </header>
            }
            <>{ for findings.into_iter().map(|finding| row(&ui, finding)) }</>
            <details class="passed small">
                <summary>{ text::count(live.passed_checks.len(), "passed check") }</summary>
                <ul>
                    { for live.passed_checks.iter().map(|check| html! {
                        <li>{ icon(icons::CHECK) }{ check.clone() }</li>
                    }) }
                </ul>
            </details>
        </div>
    }
}

fn row(ui: &Ui, finding: &Finding) -> Html {
    let (class, sign) = match finding {
        Finding { is_resolved: true, .. } => ("resolved", icons::CHECK),
        Finding { is_warning: true, .. } => ("warning", icons::WARNING),
        _ => ("info", icons::INFO),
    };
    let title = format!("Evidence: {}", finding.title);
    let show_requests = ui.on_send(Msg::ShowEvidence(title.into(), finding.requests.clone()));
    let (lesson, lesson_title) = &finding.lesson;
    html! {
        <article key={finding.id} {class}>
            <div class="finding">
                { icon(sign) }
                <h3>
                    { finding.title.clone() }
                    if finding.is_resolved { { " " }<span class="tag">{ "resolved" }</span> }
                </h3>
                <p>{ finding.explanation.clone() }</p>
            </div>
            <div>
                <p>{ finding.evidence.clone() }</p>
                <p class="links row">
                    { record_link(ui, finding) }
                    if let Some((group, record)) = finding.group.clone().zip(finding.record.as_ref()) {
                        <button class="inline-link"
                            onclick={ui.on_open(Dialog::ResetOffsets { group, skipped: finding.record.clone() })}>
                            { format!("Skip offset {}", text::format_number(record.offset)) }
                        </button>
                    }
                    <button class="inline-link" onclick={show_requests}>{ "Show the requests" }</button>
                </p>
            </div>
            <div>
                if !finding.setting.is_empty() { { copyable(&finding.setting, html! { finding.setting.clone() }) } }
                <p>{ finding.note.clone() }</p>
                if !finding.spring_setting.is_empty() {
                    <p class="small muted">{ "With Spring Boot" }</p>
                    { copyable(&finding.spring_setting, html! { finding.spring_setting.clone() }) }
                }
            </div>
            <div><Link to={Route::Lesson { name: lesson.to_string() }}>{ lesson_title.clone() }</Link></div>
            <button class="button plain slim icon" aria-label={format!("Dismiss: {}", finding.title)} title="Dismiss"
                onclick={ui.on_command(Command::Dismiss(finding.id))}>
                { icon(icons::CLOSE) }
            </button>
        </article>
    }
}

/// Nothing unless the finding is about one record.
pub fn record_link(ui: &Ui, finding: &Finding) -> Html {
    let Some(RecordAddress { topic, partition, offset }) = finding.record.clone() else { return Html::default() };
    let onclick = ui.on_select(Selection::Record { topic, partition, offset });
    html! { <button class="inline-link" {onclick}>{ "Show the record" }</button> }
}

#[derive(PartialEq, Properties)]
pub struct TimelineProps {
    pub group: Rc<str>,
    pub refresh: RefreshKey,
}

#[component]
pub fn Timeline(props: &TimelineProps) -> Html {
    let details = use_query(Query::GroupTimeline(props.group.clone()), props.refresh);
    let Some(Details::GroupTimeline(timeline)) = details.as_deref() else { return Html::default() };
    let GroupTimeline { begin_micros: begin, end_micros: end, .. } = **timeline;
    let percent = |micros: u64| micros.saturating_sub(begin) as f64 * 100.0 / end.saturating_sub(begin).max(1) as f64;
    let span = |from: u64, to: u64| format!("left:{:.2}%;width:{:.2}%", percent(from), percent(to) - percent(from));
    let lane = |lane: &HeartbeatLane| {
        let marks: String = lane.heartbeats.iter().map(|at| format!("M{:.2} 0v1", percent(*at))).collect();
        let silence = |&(from, to): &(u64, u64)| {
            let seconds = (to - from + 500_000) / 1_000_000;
            html! { <i class="silence" style={span(from, to)}>{ format!("{seconds} s") }</i> }
        };
        let track = html! {
            <>
                <svg viewBox="0 0 100 1" preserveAspectRatio="none" aria-hidden="true"><path d={marks} /></svg>
                <>{ for lane.silences.iter().map(silence) }</>
            </>
        };
        level(&lane.client, track, &lane.note)
    };
    let ends = timeline.generations.iter().skip(1).map(|(start, _)| *start).chain([end]);
    let generation = |(&(from, number), to): (&(u64, i32), u64)| html! { <i style={span(from, to)}>{ number }</i> };
    let generations = html! { { for timeline.generations.iter().zip(ends).map(generation) } };
    let ticks = html! { <><time>{ time_in_seconds(begin) }</time><time>{ time_in_seconds(end) }</time></> };
    html! {
        <figure class="heartbeats" aria-label={format!("Heartbeats and rebalances of {}", props.group)}>
            <>{ for timeline.lanes.iter().map(lane) }</>
            { level("Generation", generations, "Each change is a rebalance") }
            { level("", ticks, "One mark is one heartbeat") }
            <ol>
                { for timeline.rows.iter().map(|(micros, text)| html! {
                    <li class="group"><time class="mono muted">{ time_text(*micros) }</time>{ text.clone() }</li>
                }) }
            </ol>
        </figure>
    }
}

fn level(name: &str, track: Html, note: &str) -> Html {
    html! { <div class="level"><b>{ name }</b><div>{ track }</div><span class="small muted">{ note }</span></div> }
}
