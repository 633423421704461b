//! Dialogs for a second cluster: adding it, its link, and MirrorMaker.

use std::rc::Rc;

use shore_base::Duration;
use shore_page_model::state::Msg;
use shore_page_model::state::mirror_form::{self, MirrorChoices};
use shore_sim::settings::Unit;
use shore_sim::{Action, ClusterAction};
use shore_tools::parse_properties;
use shore_view::message::{Clusters, LinkState, Side};
use yew::prelude::*;

use super::frame::{Form, Frame, Input, OnSubmit};
use super::use_preset;
use crate::ui::context::use_ui;

pub fn add_cluster() -> Html {
    let onsubmit = OnSubmit::from(|form: Form| {
        let brokers = form.text("brokers").parse().ok()?;
        Some(
            Action::Cluster(ClusterAction::Add { name: form.trimmed("name"), first: form.trimmed("first"), brokers })
                .into(),
        )
    });
    html! {
        <Frame title="Add a second cluster" action="Add" {onsubmit}>
            <div class="pair">
                <Input label="This cluster" name="first" value="east" />
                <Input label="New cluster" name="name" value="west" />
            </div>
            <Input label="Its brokers" kind="number" name="brokers" min="1" max={ClusterAction::MAX_BROKERS.to_string()}
                value="3" />
            <p class="small muted">
                { "It has its own topics, groups and clients. MirrorMaker 2 can then copy records to it, and a \
                   failover moves the clients there." }
            </p>
        </Frame>
    }
}

pub fn link(link: LinkState) -> Html {
    let onsubmit = OnSubmit::from(|form: Form| {
        let latency = Duration::from_micros((form.text("latency").parse::<f64>().ok()? * 1_000.0).round() as u64);
        let bandwidth = form.text("bandwidth").parse::<f64>().ok().map(|kilobytes| (kilobytes * 1_000.0) as u64);
        Some(Action::Cluster(ClusterAction::SetLink { latency, bandwidth }).into())
    });
    let millis = (link.latency.as_micros() as f64 / 1_000.0).to_string();
    let kilobytes = link.bandwidth.map(|bytes| (bytes as f64 / 1_000.0).to_string()).unwrap_or_default();
    html! {
        <Frame title="The link between the clusters" action="Change" {onsubmit}>
            <div class="pair">
                <Input label="Latency, one way (ms)" unit={Unit::Millis} name="latency" min="1" max="5000" step="any"
                    value={millis} />
                <Input label="Bandwidth (kB/s)" unit={Unit::Kilobytes} name="bandwidth" min="1" step="any"
                    placeholder="no limit" value={kilobytes} />
            </div>
            <p class="small muted">{ "Each direction has this bandwidth." }</p>
        </Frame>
    }
}

#[derive(PartialEq, Properties)]
pub struct MirrorMakerProps {
    pub clusters: Rc<Clusters>,
}

#[component]
pub fn MirrorMaker(props: &MirrorMakerProps) -> Html {
    let ui = use_ui();
    let preset = use_preset(|action| match action {
        Action::Cluster(ClusterAction::StartMirrorMaker { config }) => Some(config.clone()),
        _ => None,
    });
    let choices = use_state(MirrorChoices::default);
    let running = props.clusters.properties.as_ref();
    let given = preset.as_ref().as_ref().or(running).map(mirror_form::format);
    let has_choices = given.is_none();
    let text = given.unwrap_or_else(|| choices.to_text(Side::BOTH.map(|side| &*props.clusters.site(side).name)));
    let choice = |label: &'static str, field: fn(&mut MirrorChoices) -> &mut bool| {
        let mut toggled = *choices;
        let was_checked = *field(&mut toggled);
        *field(&mut toggled) = !was_checked;
        let setter = choices.setter();
        html! {
            <label class="group small">
                <input type="checkbox" checked={was_checked} onchange={move |_| setter.set(toggled)} />{ label }
            </label>
        }
    };
    let onsubmit = OnSubmit::from(|form: Form| {
        let config = parse_properties(&form.text("properties"));
        Some(Action::Cluster(ClusterAction::StartMirrorMaker { config }).into())
    });
    let stop = ui.on_click(|ui| {
        ui.command(Action::Cluster(ClusterAction::StopMirrorMaker));
        ui.send(Msg::SetDialog(None));
    });
    html! {
        <Frame title="MirrorMaker 2" action={if running.is_some() { "Restart" } else { "Start" }} wide=true {onsubmit}>
            if has_choices {
                <div>
                    { choice("Copy in both directions", |it| &mut it.is_two_way) }
                    { choice("Keep the names of topics, without a prefix", |it| &mut it.keeps_names) }
                    { choice("Leave out the records of aborted transactions", |it| &mut it.skips_aborted) }
                </div>
            }
            // A new key replaces the field, and with it what the visitor has typed.
            <div key={text.clone()}>
                <label class="field connector-config"><span>{ "mm2.properties" }</span>
                    <textarea name="properties" rows="13" spellcheck="false" autocapitalize="off" defaultvalue={text} />
                </label>
            </div>
            <p class="small muted">
                { "You can paste your own file. An alias means the cluster with its name. Otherwise the first alias \
                   is the first cluster." }
            </p>
            if running.is_some() && !ui.guide.is_limited {
                <p><button type="button" class="button slim" onclick={stop}>{ "Stop MirrorMaker" }</button></p>
            }
        </Frame>
    }
}
