//! The dialog for the configs of a share group.

use std::rc::Rc;

use shore_base::Collect;
use shore_sim::settings::Unit;
use shore_sim::{Action, AdminAction};
use shore_view::message::SharePartition;
use yew::prelude::*;

use super::frame::{Form, Frame, Input, OnSubmit};

#[derive(PartialEq, Properties)]
pub struct ShareGroupProps {
    pub group: Rc<str>,
    /// Any partition of the group, for the current values.
    pub current: SharePartition,
}

#[component]
pub fn ShareGroupConfigs(props: &ShareGroupProps) -> Html {
    let lock = props.current.lock_millis.to_string();
    let limit = props.current.delivery_limit.to_string();
    let fields = [
        ("lock", "share.record.lock.duration.ms", lock.clone()),
        ("limit", "share.delivery.count.limit", limit.clone()),
    ];
    let group = props.group.to_string();
    let onsubmit = OnSubmit::from(move |form: Form| {
        let changed = fields.iter().filter(|(field, _, old)| form.text(field) != *old);
        let config = changed.map(|(field, name, _)| ((*name).to_owned(), form.text(field))).collect_map();
        Some(Action::Admin(AdminAction::ConfigureGroup { group: group.clone(), config, reset: Vec::new() }).into())
    });
    html! {
        <Frame title={format!("Configs of {}", props.group)} action="Change" {onsubmit}>
            <Input label="Lock duration (ms)" unit={Unit::Millis} name="lock" min="1" value={lock}
                hint="share.record.lock.duration.ms: how long a member can hold a record (15 to 60 s)." />
            <Input label="Delivery limit" kind="number" name="limit" min="1" value={limit}
                hint="share.delivery.count.limit: how often a record is delivered at most (2 to 10)." />
        </Frame>
    }
}
