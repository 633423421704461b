//! Draws the edges between the places that the browser has given to the nodes.

use std::collections::BTreeMap;
use std::rc::Rc;

use gloo::timers::callback::Timeout;
use gloo::utils::document;
use shore_base::Collect;
use shore_page_model::state::FlowState;
use shore_page_model::state::layout::flow::{Area, back_edge_path, edge_path, edge_path_around};
use shore_view::message::{Edge, EdgeKind};
use web_sys::Element;
use yew::prelude::*;

use super::topic::mark_full_lanes;
use super::viewport::Arrangement;
use crate::ui::browser::{self, query_all};
use crate::ui::measure::use_size;

/// As in flow.css.
const TRAVEL_MILLIS: u32 = 520;

#[hook]
pub fn use_edges(board: &NodeRef, state: &Rc<FlowState>, arrangement: Arrangement) -> Html {
    let size = use_size(board);
    let paths = use_state_eq(Vec::<String>::new);
    let previous = use_mut_ref(Vec::<Edge>::new);
    let dots = use_node_ref();
    use_effect_with((state.clone(), size, arrangement), {
        let elements = [board.clone(), dots.clone()];
        let paths = paths.setter();
        move |(state, ..)| {
            let ([Some(board), Some(dots)], Some(flow)) = (elements.map(|it| it.cast::<Element>()), &state.graph)
            else {
                return;
            };
            let measured = measure(&board, &flow.edges, arrangement);
            mark_full_lanes(&board);
            let previous = previous.replace(flow.edges.clone());
            let is_animated = !flow.is_busy && !browser::prefers_reduced_motion();
            for (edge, path) in flow.edges.iter().zip(&measured).filter(|_| is_animated) {
                if previous.iter().any(|old| old.path == edge.path && old.count < edge.count) && !path.is_empty() {
                    send_dot(&dots, path);
                }
            }
            paths.set(measured);
        }
    });
    html! {
        <div class="edges" aria-hidden="true">
            <svg>
                <marker id="edge-end" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="6" markerHeight="6"
                    orient="auto">
                    <path d="M0 0L8 4L0 8z" />
                </marker>
                <g marker-end="url(#edge-end)">{ for paths.iter().map(|path| html! { <path d={path.clone()} /> }) }</g>
            </svg>
            <div ref={dots}></div>
        </div>
    }
}

fn measure(board: &Element, edges: &[Edge], arrangement: Arrangement) -> Vec<String> {
    let origin = board.get_bounding_client_rect();
    let anchors = query_all(board, "[data-anchor]:not(button.lane-record)");
    let nodes: BTreeMap<_, _> =
        anchors.iter().filter_map(|it| Some((it.get_attribute("data-anchor")?, it))).collect_map();
    let axis = usize::from(arrangement.runs_down);
    let bounds = |node: &Element| -> Area {
        let rect = node.get_bounding_client_rect();
        [[rect.left(), rect.right()].map(|x| x - origin.left()), [rect.top(), rect.bottom()].map(|y| y - origin.top())]
    };
    let inner_nodes: Vec<Area> =
        query_all(board, ".application :is(.operator, .flow-node)").iter().map(|node| bounds(node)).collect();
    let area = |id: &str, kind| -> Option<Area> {
        let node: &Element = nodes.get(id)?;
        // From above, an edge to an operator would cross the others.
        let is_from_above = axis == 1 && kind != EdgeKind::Inner;
        // The small zoom levels hide the operators.
        let is_hidden = node.client_width() == 0;
        if is_hidden && kind == EdgeKind::Inner {
            return None;
        }
        let owner = node.closest(".application").ok()?.filter(|_| is_from_above || is_hidden);
        Some(bounds(owner.as_ref().unwrap_or(node)))
    };
    let outside = [origin.height(), origin.width()][axis] - 6.0;
    let path = |edge: &Edge| {
        let areas: Vec<Area> = edge.path.iter().filter_map(|id| area(id, edge.kind)).collect();
        let enters_from_side = ["store:", "result "].iter().any(|kind| edge.path[1].starts_with(kind));
        match (edge.kind, &areas[..]) {
            (EdgeKind::Back, [from, to]) => back_edge_path(*from, *to, axis, outside),
            (EdgeKind::Inner, _) if enters_from_side => edge_path(&areas, 0),
            (EdgeKind::Inner, _) => edge_path(&areas, 1),
            _ if axis == 0 => edge_path_around(&areas, &inner_nodes),
            _ => edge_path(&areas, axis),
        }
    };
    edges.iter().map(path).collect()
}

fn send_dot(parent: &Element, path: &str) -> Option<()> {
    let dot = document().create_element("i").ok()?;
    dot.set_attribute("style", &format!("offset-path: path('{path}')")).ok()?;
    parent.append_child(&dot).ok()?;
    Timeout::new(TRAVEL_MILLIS, move || dot.remove()).forget();
    Some(())
}
