//! The states of a group or a transaction, with the current state and the last change.

use std::rc::Rc;

use shore_view::message::EventEntry;
use shore_view::state::layout::state_diagram::{HALF_BOX, StateDiagram};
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
    html! {
        <svg class="state-diagram" viewBox={format!("0 0 {} {}", diagram.width, diagram.height)} role="img" aria-label={label}>
            <defs>
                <marker id="arrow" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="7" markerHeight="7" orient="auto"><path d="M1 1l6 3-6 3" /></marker>
                <marker id="arrow-last" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="6" markerHeight="6" orient="auto"><path d="M1 1l6 3-6 3" /></marker>
            </defs>
            <>{ for diagram.transitions.iter().filter_map(|(from, to)| {
                let line = diagram.line(from, to)?;
                let is_last = is_last(from, to);
                // A new key for each change restarts the animation.
                let key = if is_last { last.map_or(0, |(id, _)| id) } else { 0 };
                Some(html! {
                    <path key={format!("{from} {to} {key}")} class={classes!("transition", is_last.then_some("last"))}
                        d={format!("M{:.1} {:.1}L{:.1} {:.1}", line.from.0, line.from.1, line.to.0, line.to.1)}
                        marker-end={if is_last { "url(#arrow-last)" } else { "url(#arrow)" }} />
                })
            }) }</>
            <>{ for diagram.boxes.iter().map(|state_box| {
                let first_line = state_box.y + 4.0 - (state_box.lines.len() - 1) as f64 * 6.5;
                html! {
                    <g key={state_box.state} class={classes!((state_box.state == state).then_some("current"), (!state_box.note.is_empty()).then_some("rare"))}>
                        <rect x={(state_box.x - HALF_BOX.0).to_string()} y={(state_box.y - HALF_BOX.1).to_string()} width={(HALF_BOX.0 * 2.0).to_string()} height={(HALF_BOX.1 * 2.0).to_string()} rx="7" />
                        { for state_box.lines.iter().enumerate().map(|(row, line)| html! {
                            <text x={state_box.x.to_string()} y={(first_line + row as f64 * 13.0).to_string()}>{ *line }</text>
                        }) }
                        <text class="note" x={state_box.x.to_string()} y={(state_box.y + HALF_BOX.1 + 13.0).to_string()}>{ state_box.note }</text>
                    </g>
                }
            }) }</>
        </svg>
    }
}
