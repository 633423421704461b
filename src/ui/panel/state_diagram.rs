//! The states of a group or a transaction, with the current state and the last change.

use std::rc::Rc;

use shore_page_model::state::layout::state_diagram::{HALF_BOX, StateBox, StateDiagram};
use shore_view::message::EventEntry;
use yew::prelude::*;

/// `events` are those of the group or transaction, newest first.
pub fn state_diagram(diagram: &StateDiagram, state: &str, events: &[Rc<EventEntry>]) -> Html {
    let is_drawn = |transition: &&(Rc<str>, Rc<str>)| diagram.transitions.contains(&(&*transition.0, &*transition.1));
    let last = events.iter().find_map(|event| Some((event.id, event.transition.as_ref().filter(is_drawn)?)));
    let is_last =
        |from: &str, to: &str| last.is_some_and(|(_, transition)| &*transition.0 == from && &*transition.1 == to);
    let label = match last {
        Some((_, (from, to))) => format!("State {state}, last change from {from} to {to}"),
        None => format!("State {state}"),
    };
    let arrows = diagram.transitions.iter().filter_map(|(from, to)| {
        let line = diagram.line(from, to)?;
        let is_last = is_last(from, to);
        // A new key for each change restarts the animation.
        let key = if is_last { last.map_or(0, |(id, _)| id) } else { 0 };
        Some(html! {
            <path key={format!("{from} {to} {key}")} class={classes!("transition", is_last.then_some("last"))}
                d={format!("M{:.1} {:.1}L{:.1} {:.1}", line.from.0, line.from.1, line.to.0, line.to.1)}
                marker-end={if is_last { "url(#arrow-last)" } else { "url(#arrow)" }} />
        })
    });
    let view_box = format!("0 0 {} {}", diagram.width, diagram.height);
    html! {
        <svg class="state-diagram" viewBox={view_box} role="img" aria-label={label}>
            <defs>{ arrowhead("arrow", "7") }{ arrowhead("arrow-last", "6") }</defs>
            <>{ for arrows }</>
            <>{ for diagram.boxes.iter().map(|state_box| draw_box(state_box, state_box.state == state)) }</>
        </svg>
    }
}

fn arrowhead(id: &'static str, size: &'static str) -> Html {
    html! {
        <marker {id} viewBox="0 0 8 8" refX="7" refY="4" markerWidth={size} markerHeight={size} orient="auto">
            <path d="M1 1l6 3-6 3" />
        </marker>
    }
}

const LINE_HEIGHT: f64 = 13.0;

fn draw_box(state_box: &StateBox, is_current: bool) -> Html {
    let StateBox { state, lines, x, y, note } = *state_box;
    let (half_width, half_height) = HALF_BOX;
    let first_line = y + 4.0 - (lines.len() - 1) as f64 * LINE_HEIGHT / 2.0;
    let is_rare = !note.is_empty();
    html! {
        <g key={state} class={classes!(is_current.then_some("current"), is_rare.then_some("rare"))}>
            <rect x={(x - half_width).to_string()} y={(y - half_height).to_string()}
                width={(half_width * 2.0).to_string()} height={(half_height * 2.0).to_string()} rx="7" />
            { for lines.iter().enumerate().map(|(row, line)| html! {
                <text x={x.to_string()} y={(first_line + row as f64 * LINE_HEIGHT).to_string()}>{ *line }</text>
            }) }
            <text class="note" x={x.to_string()} y={(y + half_height + LINE_HEIGHT).to_string()}>{ note }</text>
        </g>
    }
}
