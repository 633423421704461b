//! Dialogs that create a topic, change its configs, add partitions and reassign replicas.

use std::collections::BTreeMap;
use std::rc::Rc;

use shore_base::Collect;
use shore_sim::{Action, AdminAction};
use shore_view::message::{Details, Query};
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use super::configs::{ConfigRows, Row, next_number, rows};
use super::frame::{Form, Frame, Input, OnSubmit};
use super::{LoadedConfigs, use_preset};
use crate::ui::context::{use_configs, use_query};

#[derive(PartialEq, Properties)]
pub struct NewTopicProps {
    /// The number of brokers.
    pub brokers: usize,
}

/// A name and the config overrides that it stands for.
type Preset = (&'static str, &'static [(&'static str, &'static str)]);

/// The presets with short times show compaction and retention within minutes, or seconds at a higher speed.
const PRESETS: [Preset; 3] = [
    ("Kafka's defaults", &[]),
    (
        "Fast compaction",
        &[
            ("cleanup.policy", "compact"),
            ("segment.ms", "10000"),
            ("min.cleanable.dirty.ratio", "0.8"),
            ("delete.retention.ms", "60000"),
        ],
    ),
    ("Short retention", &[("retention.ms", "120000"), ("segment.ms", "30000")]),
];

/// The values with which the dialog opens.
#[derive(Clone)]
struct TopicFields {
    name: String,
    partitions: i32,
    replicas: Option<usize>,
    config: BTreeMap<String, String>,
}

impl Default for TopicFields {
    fn default() -> Self {
        Self { name: String::new(), partitions: 3, replicas: None, config: BTreeMap::new() }
    }
}

#[component]
pub fn NewTopic(props: &NewTopicProps) -> Html {
    let configs = use_configs(None, ());
    let preset = use_preset(|action| match action {
        Action::Admin(AdminAction::CreateTopic { name, partitions, replication, config, .. }) => {
            Some(TopicFields {
                name: name.clone(),
                partitions: *partitions,
                // An action without a replication factor has -1.
                replicas: usize::try_from(*replication).ok(),
                config: config.clone(),
            })
        }
        _ => None,
    });
    let TopicFields { name, partitions, replicas, config } = (*preset).clone().unwrap_or_default();
    let replicas = replicas.unwrap_or(props.brokers.clamp(1, 3));
    let overrides = use_state(|| rows(0, &config.iter().map(|(name, value)| (&**name, &**value)).collect::<Vec<_>>()));
    let name = use_state(|| name);
    let set_name = {
        let name = name.setter();
        Callback::from(move |event: InputEvent| name.set(event.target_unchecked_into::<HtmlInputElement>().value()))
    };
    let onsubmit = {
        let overrides = overrides.clone();
        OnSubmit::from(move |form: Form| {
            let create = AdminAction::CreateTopic {
                name: form.trimmed("name"),
                partitions: form.text("partitions").parse().unwrap_or(-1),
                replication: form.text("replicas").parse().unwrap_or(-1),
                assignment: Vec::new(),
                config: overrides.iter().map(Row::entry).collect_map(),
            };
            Some(Action::Admin(create).into())
        })
    };
    let onchange = {
        let overrides = overrides.clone();
        Callback::from(move |rows| overrides.set(rows))
    };
    let apply_preset = {
        let overrides = overrides.clone();
        Callback::from(move |event: Event| {
            let index = event.target_unchecked_into::<HtmlSelectElement>().selected_index();
            let preset = PRESETS.get(index as usize).map_or(&[][..], |(_, configs)| configs);
            overrides.set(rows(next_number(&overrides), preset));
        })
    };
    // The broker validates the name too, but the visitor should not have to submit to see the problem.
    let is_allowed = |character: char| character.is_ascii_alphanumeric() || "._-".contains(character);
    let is_invalid = name.trim().len() > 249 || !name.trim().chars().all(is_allowed);
    html! {
        <Frame title="New topic" action="Create" wide=true {onsubmit}>
            <div class="name-and-numbers">
                <label class="field"><span>{ "Name" }</span>
                    <input type="text" name="name" required=true autocomplete="off" spellcheck="false"
                        placeholder="payments" value={(*name).clone()} oninput={set_name}
                        aria-invalid={is_invalid.to_string()} aria-describedby="topic-name-rule" />
                </label>
                <Input label="Partitions" kind="number" name="partitions" value={partitions.to_string()} />
                <Input label="Replicas" kind="number" name="replicas" value={replicas.to_string()} />
            </div>
            <p id="topic-name-rule" class={classes!("small", if is_invalid { "failing" } else { "muted" })}>
                { "A name has up to 249 ASCII letters, digits, dots, underscores and hyphens." }
            </p>
            <label class="field"><span>{ "Preset" }</span>
                <select onchange={apply_preset}>
                    { for PRESETS.iter().enumerate().map(|(index, (name, _))| html! {
                        <option selected={index == 0}>{ *name }</option>
                    }) }
                </select>
            </label>
            <ConfigRows {configs} rows={(*overrides).clone()} {onchange} />
        </Frame>
    }
}

#[derive(PartialEq, Properties)]
pub struct EditConfigsProps {
    pub topic: Rc<str>,
}

#[component]
pub fn EditConfigs(props: &EditConfigsProps) -> Html {
    let topic = props.topic.clone();
    match use_query(Query::Configs { topic: Some(topic.clone()) }, ()).as_deref() {
        // The form would replace a dialog that says "Loading", and take the focus a second time.
        None => Html::default(),
        Some(Details::Configs(configs)) => html! { <ConfigsForm {topic} {configs} /> },
        Some(_) => html! {
            <Frame title={format!("Configs of {topic}")}><p>{ "No running broker knows this topic." }</p></Frame>
        },
    }
}

#[derive(PartialEq, Properties)]
struct ConfigsProps {
    topic: Rc<str>,
    configs: LoadedConfigs,
}

/// Starts with the overrides that the topic had when the dialog opened.
#[component]
fn ConfigsForm(props: &ConfigsProps) -> Html {
    let initial = use_memo((), |()| {
        let configs = props.configs.iter().flat_map(|configs| configs.iter());
        configs
            .filter(|config| config.is_override)
            .map(|config| (config.name.clone(), config.value.clone()))
            .collect::<Vec<_>>()
    });
    let preset = use_preset(|action| match action {
        Action::Admin(AdminAction::AlterConfigs { topic, config, .. }) if **topic == *props.topic => {
            Some(config.clone())
        }
        _ => None,
    });
    let overrides = use_state(|| {
        let mut all: BTreeMap<&str, &str> = initial.iter().map(|(name, value)| (&**name, &**value)).collect_map();
        all.extend(preset.iter().flatten().map(|(name, value)| (&**name, &**value)));
        rows(0, &Vec::from_iter(all))
    });
    let onchange = {
        let overrides = overrides.clone();
        Callback::from(move |rows| overrides.set(rows))
    };
    let onsubmit = {
        let topic = props.topic.clone();
        let overrides = overrides.clone();
        OnSubmit::from(move |_| {
            let reset = initial.iter().filter(|(name, _)| !overrides.iter().any(|row| row.name == *name));
            let alter = AdminAction::AlterConfigs {
                topic: topic.to_string(),
                config: overrides.iter().map(Row::entry).collect_map(),
                reset: reset.map(|(name, _)| name.to_string()).collect(),
            };
            Some(Action::Admin(alter).into())
        })
    };
    html! {
        <Frame title={format!("Configs of {}", props.topic)} action="Change" wide=true {onsubmit}>
            if overrides.is_empty() {
                <p class="small muted">{ "No overrides. The broker's defaults apply." }</p>
            }
            <ConfigRows configs={props.configs.clone()} rows={(*overrides).clone()} {onchange} />
        </Frame>
    }
}

#[derive(PartialEq, Properties)]
pub struct PartitionsProps {
    pub topic: Rc<str>,
    pub current: i32,
}

#[component]
pub fn AddPartitions(props: &PartitionsProps) -> Html {
    let onsubmit = {
        let topic = props.topic.clone();
        OnSubmit::from(move |form: Form| {
            let total = form.text("total").parse().ok()?;
            Some(Action::Admin(AdminAction::CreatePartitions { topic: topic.to_string(), total }).into())
        })
    };
    html! {
        <Frame title={format!("Add partitions to {}", props.topic)} action="Add" {onsubmit}>
            <Input label="Total partitions" kind="number" name="total" value={(props.current + 1).to_string()}
                hint={format!("Now {}. Partitions cannot be removed.", props.current)} />
            <p class="small muted">
                { "New records may go to another partition than older records with the same key." }
            </p>
        </Frame>
    }
}

#[derive(PartialEq, Properties)]
pub struct ReassignProps {
    pub topic: Rc<str>,
    pub partition: i32,
    /// The current replicas, the preferred leader first.
    pub replicas: Vec<i32>,
    /// The id and the rack of each broker.
    pub brokers: Vec<(i32, Option<Rc<str>>)>,
}

#[component]
pub fn Reassign(props: &ReassignProps) -> Html {
    let replicas = use_state(|| props.replicas.clone());
    let onsubmit = {
        let topic = props.topic.clone();
        let partition = props.partition;
        let replicas = replicas.clone();
        OnSubmit::from(move |_| {
            let action = AdminAction::Reassign { topic: topic.to_string(), partition, replicas: (*replicas).clone() };
            (!replicas.is_empty()).then(|| Action::Admin(action).into())
        })
    };
    let checkbox = |&(broker, ref rack): &(i32, Option<Rc<str>>)| {
        let rack = rack.as_ref().map(|rack| format!(" ({rack})")).unwrap_or_default();
        let label = format!("Broker {broker}{rack}");
        let checked = replicas.contains(&broker);
        let replicas = replicas.clone();
        let onchange = Callback::from(move |_| {
            let others = replicas.iter().copied().filter(|other| *other != broker);
            replicas.set(others.chain((!checked).then_some(broker)).collect());
        });
        html! {
            <label key={broker}><input type="checkbox" {checked} {onchange} />{ label }</label>
        }
    };
    let prefer = {
        let replicas = replicas.clone();
        Callback::from(move |event: Event| {
            let first = event.target_unchecked_into::<HtmlSelectElement>().value().parse().ok();
            let others = replicas.iter().copied().filter(|other| Some(*other) != first);
            replicas.set(first.into_iter().chain(others).collect());
        })
    };
    html! {
        <Frame title={format!("Reassign {}-{}", props.topic, props.partition)} action="Reassign" {onsubmit}>
            <fieldset class="faults stack card">
                <legend>{ "Replicas" }</legend><>{ for props.brokers.iter().map(checkbox) }</>
            </fieldset>
            <label class="field"><span>{ "Preferred leader" }</span>
                <select required=true onchange={prefer}>
                    { for replicas.iter().enumerate().map(|(index, broker)| html! {
                        <option key={*broker} value={broker.to_string()} selected={index == 0}>
                            { format!("Broker {broker}") }
                        </option>
                    }) }
                </select>
                <small>
                    { "New replicas copy the log before the old ones are removed. The leader only changes if it is \
                       removed, or with an election." }
                </small>
            </label>
        </Frame>
    }
}
