//! The members of a large group, with one small square for each.

use std::rc::Rc;

use shore_page_model::state::Selection;
use shore_view::message::{Group, Member};
use shore_view::text;
use yew::prelude::*;

use crate::ui::context::Ui;
use crate::ui::elements::select_button;

/// From this many members on, a group has a grid instead of cards.
pub const MIN_MEMBERS: usize = 9;
/// A member that keeps up has a smaller lag, even with a high load.
const NOTABLE_LAG: i64 = 100;

#[derive(Clone, Copy, PartialEq)]
enum Condition {
    Reading,
    Behind,
    Idle,
    Gone,
}

pub fn member_grid(ui: &Ui, group: &Group) -> Html {
    let conditions: Vec<Condition> = group.members.iter().map(|member| condition_of(member)).collect();
    let labels = [
        (Condition::Reading, format!("with a lag below {NOTABLE_LAG}")),
        (Condition::Behind, "further behind".to_owned()),
        (Condition::Idle, "without partitions".to_owned()),
        (Condition::Gone, "not responding".to_owned()),
    ];
    let count = |(condition, label): (Condition, String)| {
        let count = conditions.iter().filter(|other| **other == condition).count();
        (count > 0).then(|| format!("{count} {label}"))
    };
    let summary = labels.into_iter().filter_map(count).collect::<Vec<_>>().join(", ");
    let square = |condition: &Condition| {
        let class = match condition {
            Condition::Reading => None,
            Condition::Behind => Some("behind"),
            Condition::Idle => Some("idle"),
            Condition::Gone => Some("gone"),
        };
        html! { <i {class}></i> }
    };
    let last = group.members.iter().max_by_key(|member| lag_of(member)).filter(|member| lag_of(member) >= NOTABLE_LAG);
    html! {
        <>
            <div class="member-grid" aria-hidden="true">{ for conditions.iter().map(square) }</div>
            <p class="small muted">{ summary }</p>
            { last.map(|member| furthest_behind(ui, group, member)) }
        </>
    }
}

fn furthest_behind(ui: &Ui, group: &Group, member: &Rc<Member>) -> Html {
    let selection = Selection::Member { group: group.id.clone(), name: member.name().clone() };
    let partition = member.assignment.iter().max_by_key(|assigned| assigned.lag);
    html! {
        <p class="furthest-behind small row apart text-warn">
            { select_button(ui, member.client_id.clone(), selection) }
            <b>{ format!("lag {}", text::format_number(lag_of(member))) }</b>
            <code>{ partition.map(|assigned| text::partition(&assigned.topic, assigned.partition)) }</code>
        </p>
    }
}

fn condition_of(member: &Member) -> Condition {
    if member.silence.is_some() || member.is_removed {
        Condition::Gone
    } else if member.assignment.is_empty() {
        Condition::Idle
    } else if lag_of(member) >= NOTABLE_LAG {
        Condition::Behind
    } else {
        Condition::Reading
    }
}

fn lag_of(member: &Member) -> i64 {
    member.assignment.iter().filter_map(|assigned| assigned.lag).fold(0, i64::saturating_add)
}
