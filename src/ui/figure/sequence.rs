//! A sequence diagram. Time runs downwards, and beside a Produce request stand the batches that it has left in the log.

use shore_page_model::state::{App, Guide, RefreshKey, RequestKind};
use shore_view::message::{Append, AppendedBatch, Arrow, Details, Query, Sequence, SequenceFilter};
use yew::prelude::*;

use super::REFRESH_MILLIS;
use crate::ui::context::{use_query, use_ui};
use crate::ui::live::clock::time_text;

pub fn sequence_diagram(app: &App, filter: SequenceFilter, is_frozen: bool) -> Html {
    let refresh = (!is_frozen).then(|| app.refresh_key(REFRESH_MILLIS));
    html! { <Diagram {filter} {refresh} /> }
}

#[derive(PartialEq, Properties)]
struct Props {
    filter: SequenceFilter,
    refresh: Option<RefreshKey>,
}

#[component]
fn Diagram(props: &Props) -> Html {
    let ui = use_ui();
    let details = use_query(Query::Sequence(props.filter.clone()), props.refresh);
    let Some(Details::Sequence(sequence)) = details.as_deref() else { return Html::default() };
    let Sequence { participants, arrows } = sequence;
    if arrows.is_empty() {
        return html! { <p class="empty-list">{ "No recent requests to draw" }</p> };
    }
    // With more participants, the arrows need the room.
    let shows_log = participants.len() == 2 && arrows.iter().any(|arrow| arrow.append.is_some());
    let rows = (0..arrows.len()).map(|index| row(&ui.guide, sequence, index, shows_log));
    html! {
        <div class={classes!("sequence", "newest-last", shows_log.then_some("with-log"))} tabindex="0" role="group"
            aria-label="Sequence diagram, oldest first" style={format!("--gaps:{}", participants.len().max(2) - 1)}>
            <div>
                <div class="participants" aria-hidden="true">
                    <p>{ for participants.iter().map(|name| html! { <span><b>{ name.clone() }</b></span> }) }</p>
                    if shows_log {
                        <b>{ "In the log" }</b>
                    }
                </div>
                <ol>{ for rows }</ol>
            </div>
        </div>
    }
}

fn row(guide: &Guide, sequence: &Sequence, index: usize, shows_log: bool) -> Html {
    let arrow = &sequence.arrows[index];
    let column = |name| sequence.participants.iter().position(|participant| participant == name).unwrap_or_default();
    let from = column(&arrow.from);
    let to = column(&arrow.to);
    let style = format!("--left:{};--length:{}", from.min(to), from.abs_diff(to));
    let class = classes!(
        "arrow",
        format!("kind-{}", RequestKind::of(arrow.api_key).slug()),
        (to < from).then_some("leftwards"),
        arrow.is_response.then_some("response"),
        arrow.is_lost.then_some("is-lost"),
        arrow.is_error.then_some("is-error"),
    );
    let is_newest = |is_match: fn(&Arrow) -> bool| sequence.arrows.iter().rposition(is_match) == Some(index);
    let is_newest_retry = is_newest(|arrow| arrow.is_retry);
    let is_newest_request = sequence.arrows[index + 1..].iter().all(|later| later.title != arrow.title);
    let part = match arrow {
        _ if is_newest_retry => Some("retry"),
        _ if is_newest(|arrow| arrow.is_lost) => Some("lost"),
        Arrow { is_response: true, .. } => is_newest(|arrow| arrow.is_response).then_some("response"),
        Arrow { title, .. } => is_newest_request.then_some(title.as_str()),
    };
    let anchor = part.map(|part| format!("figure:{part}"));
    let title = if arrow.is_retry { "Retry" } else { &arrow.title };
    let details = guide.explained_parts(&arrow.details).map(|details| format!(": {details}"));
    let loss = (arrow.is_lost && !arrow.is_response).then_some(" (lost)");
    html! {
        <li>
            <time>{ time_text(arrow.at_micros) }</time>
            <div class="lifelines">
                <p {class} {style}>
                    <span class="sr-only">{ format!("From {} to {}: ", arrow.from, arrow.to) }</span>
                    <span data-anchor={anchor}>
                        <b>{ title }</b>{ details }{ loss }
                    </span>
                </p>
            </div>
            { arrow.append.as_ref().filter(|_| shows_log).map(|append| log(append, is_newest_retry)) }
        </li>
    }
}

fn log(append: &Append, is_anchored: bool) -> Html {
    let batch = |batch: &AppendedBatch| {
        html! {
            <span class={classes!(batch.is_duplicate.then_some("is-duplicate"))}>
                <small>{ batch.offset }{ batch.is_duplicate.then_some(" duplicate") }</small>{ " " }{ &batch.text }
            </span>
        }
    };
    html! {
        <div class="appended row well" data-anchor={is_anchored.then_some("figure:log")}>
            <>{ for append.batches.iter().map(batch) }</>
            if !append.is_new {
                <b>{ "Appends nothing" }</b>
            }
        </div>
    }
}
