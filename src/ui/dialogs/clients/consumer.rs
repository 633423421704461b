//! The dialogs that add a consumer or change a group, and the fields of a consumer's settings.

use std::rc::Rc;

use shore_base::Duration;
use shore_lesson::Control;
use shore_page_model::state::App;
use shore_sim::settings::Unit;
use shore_sim::{Action, Assignor, ClientSpec, CommitTime, ConsumerSpec, GroupAction, GroupProtocol, Isolation, Value};
use shore_view::demo;
use shore_view::message::{Group, GroupType, SchemaFormat};
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use super::settings::{read_settings, remaining_fields, setting_field};
use super::{locked_fields_in_group, select_field};
use crate::ui::context::use_ui;
use crate::ui::dialogs::frame::{Form, Frame, Input, NOT_BLANK, OnSubmit, expert_settings};
use crate::ui::dialogs::records::TopicField;
use crate::ui::dialogs::schemas::schema_field;
use crate::ui::dialogs::security::{LoginFields, read_login};
use crate::ui::dialogs::use_preset;
use crate::ui::elements::suggestion;

#[derive(PartialEq, Properties)]
pub struct ConsumerProps {
    pub topics: Vec<Rc<str>>,
    pub groups: Vec<ExistingGroup>,
    pub has_kafka_timeouts: bool,
}

/// What a new member has to know about a group.
#[derive(PartialEq)]
pub struct ExistingGroup {
    id: Rc<str>,
    is_share_group: bool,
    /// The first simulated consumer. A new member gets its settings.
    model: Option<ConsumerSpec>,
    /// False if only other kinds of clients are members, such as Kafka Streams, whose assignors a consumer lacks.
    accepts_consumers: bool,
    assignor_choices: Vec<&'static str>,
    locked_fields: &'static [&'static str],
}

impl ExistingGroup {
    pub fn of(group: &Group, app: &App) -> Self {
        let consumers = app.screen.consumers_of(group);
        let is_common = |assignor| consumers.iter().all(|spec| spec.assignors.contains(&assignor));
        let can_join_with = |names: &&str| names.split(',').filter_map(Assignor::from_name).any(is_common);
        let model = consumers.first().cloned();
        Self {
            id: group.id.clone(),
            is_share_group: group.kind == GroupType::Share,
            accepts_consumers: model.is_some() || group.members.is_empty(),
            assignor_choices: ASSIGNORS.into_iter().filter(can_join_with).collect(),
            model,
            locked_fields: locked_fields_in_group(&group.id, app),
        }
    }

    fn fits(&self, protocol: GroupProtocol) -> bool {
        self.is_share_group == (protocol == GroupProtocol::Share)
    }
}

/// The first group that a consumer with this protocol can join, or else a new one.
fn suggest_group(groups: &[ExistingGroup], protocol: Option<GroupProtocol>) -> String {
    let can_join = |group: &&ExistingGroup| group.accepts_consumers && protocol.is_none_or(|chosen| group.fits(chosen));
    if let Some(group) = groups.iter().find(can_join) {
        return group.id.to_string();
    }
    let base = if protocol == Some(GroupProtocol::Share) { "workers" } else { "readers" };
    let mut names = [base.to_owned()].into_iter().chain((2..).map(|number| format!("{base}-{number}")));
    names.find(|name| groups.iter().all(|group| *group.id != **name)).unwrap_or_default()
}

/// Values of `partition.assignment.strategy`, Kafka's default first.
pub(super) const ASSIGNORS: [&str; 5] =
    ["range,cooperative-sticky", "range", "roundrobin", "sticky", "cooperative-sticky"];

#[component]
pub fn AddConsumer(props: &ConsumerProps) -> Html {
    let preset = use_preset(|action| match action {
        Action::Add(ClientSpec::Consumer(spec)) => Some(spec.clone()),
        _ => None,
    });
    let ui = use_ui();
    let chosen_protocol = use_state_eq(|| None);
    let typed_group = use_state_eq(|| None::<String>);
    let inherits_from = use_mut_ref(Rc::<str>::default);
    let suggested = || {
        let group = suggest_group(&props.groups, *chosen_protocol);
        if props.has_kafka_timeouts { ConsumerSpec::new("", &group, "") } else { demo::consumer("", &group, "") }
    };
    let mut defaults = (*preset).clone().unwrap_or_else(suggested);
    let group = (*typed_group).clone().unwrap_or_else(|| defaults.group.clone());
    let follows_lesson = preset.is_some() && group == defaults.group;
    let existing = props.groups.iter().find(|existing| *existing.id == *group.trim());
    match existing.filter(|_| !follows_lesson) {
        Some(ExistingGroup { model: Some(model), .. }) => {
            defaults = ConsumerSpec { instance_id: None, ..model.for_member("") };
        }
        Some(ExistingGroup { is_share_group: true, .. }) => defaults.protocol = GroupProtocol::Share,
        _ => {}
    }
    let is_wrong_kind = existing.is_some_and(|existing| !existing.fits(chosen_protocol.unwrap_or(defaults.protocol)));
    let locked = existing.filter(|_| follows_lesson).map_or(&[][..], |existing| existing.locked_fields);
    let assignors = existing.filter(|_| !follows_lesson).map_or(&ASSIGNORS[..], |existing| &existing.assignor_choices);
    let is_joining = existing.is_some();
    let oninput =
        move |event: InputEvent| typed_group.set(Some(event.target_unchecked_into::<HtmlInputElement>().value()));
    let onchange = move |event: Event| {
        chosen_protocol.set(GroupProtocol::parse(&event.target_unchecked_into::<HtmlSelectElement>().value()).ok());
    };
    let onsubmit = {
        let defaults = defaults.clone();
        OnSubmit::from(move |form: Form| {
            let group = form.trimmed("group");
            let topic = form.text("topic");
            let fits_name = group == defaults.group || defaults.name.starts_with(&format!("{group}-"));
            let base = ConsumerSpec {
                name: if fits_name { defaults.name.clone() } else { String::new() },
                group,
                // The field has one topic, but the subscription that the members share can have several.
                topics: if defaults.topics.contains(&topic) && is_joining {
                    defaults.topics.clone()
                } else {
                    vec![topic]
                },
                ..defaults.clone()
            };
            let consumer = read_consumer(&form, &base)?;
            let action = match form.text("members").parse() {
                Ok(members @ 2..) => set_group(members, consumer),
                _ => Action::add(consumer),
            };
            (!is_wrong_kind).then(|| action.into())
        })
    };
    let topic = defaults.topics.first().map(|topic| Rc::from(&**topic));
    // The name of a new group keeps what the visitor has entered so far.
    if let Some(existing) = existing.filter(|existing| !follows_lesson && existing.model.is_some()) {
        *inherits_from.borrow_mut() = existing.id.clone();
    }
    let inherits_from = inherits_from.borrow().clone();
    let has_lesson_setting = follows_lesson && defaults.isolation == Isolation::ReadCommitted;
    html! {
        <Frame title="Add a consumer" action="Add" {onsubmit} {locked}>
            <label class="field"><span>{ "Group" }</span>
                <input type="text" name="group" required=true autocomplete="off" list="groups" pattern={NOT_BLANK}
                    value={group} {oninput} />
                <datalist id="groups">{ for props.groups.iter().map(|group| suggestion(&group.id)) }</datalist>
                <small>{ "The members of a group share the partitions. Enter a new name for a new group." }</small>
            </label>
            // A field keeps its first value, so another group needs new fields.
            <div class="group-fields">{ for [html! {
                <div class="group-fields" key={inherits_from}>
                    <TopicField topics={props.topics.clone()} selected={topic} />
                    if is_joining && defaults.topics.len() > 1 {
                        <p class="small muted">{ format!("The group reads {}.", defaults.topics.join(", ")) }</p>
                    }
                    if !ui.guide.is_lesson && existing.is_none_or(|existing| existing.model.is_none()) {
                        { members_field(1, "1") }
                    }
                    <ProtocolField protocol={defaults.protocol} onchange={Callback::from(onchange)} />
                    { common_consumer_fields(&defaults) }
                    { expert_settings(has_lesson_setting, other_consumer_fields(&defaults, assignors)) }
                </div>
            }] }</div>
            if is_wrong_kind {
                <p class="form-error tinted tone-bad" role="alert">
                    { "Share consumers and other consumers cannot be in the same group. Enter another group." }
                </p>
            }
        </Frame>
    }
}

fn members_field(members: usize, min: &'static str) -> Html {
    html! {
        <Input label="Members" kind="number" name="members" min={min.to_owned()}
            max={GroupAction::MAX_MEMBERS.to_string()} value={members.to_string()} />
    }
}

fn set_group(members: u32, settings: ConsumerSpec) -> Action {
    Action::Group(GroupAction::Set { members, settings: Box::new(ConsumerSpec { name: String::new(), ..settings }) })
}

#[derive(PartialEq, Properties)]
pub struct GroupSettingsProps {
    /// The simulated consumers of the group.
    pub members: Vec<ConsumerSpec>,
}

/// Changes the size of a group, and the settings of all its members.
#[component]
pub fn GroupSettings(props: &GroupSettingsProps) -> Html {
    // Members come and go while the dialog is open.
    let first = use_memo((), |()| props.members.first().cloned());
    let Some(spec) = &*first else { return Html::default() };
    let onsubmit = {
        let old = spec.clone();
        OnSubmit::from(move |form: Form| {
            Some(set_group(form.text("members").parse().ok()?, read_consumer(&form, &old)?).into())
        })
    };
    let has_differences = props.members.iter().any(|member| member.for_member("") != spec.for_member(""));
    html! {
        <Frame title={format!("Settings of the group {}", spec.group)} action="Change" {onsubmit}>
            if let Some(other) = props.members.iter().find(|member| member.topics != spec.topics) {
                <p class="form-error tinted tone-bad" role="alert">
                    { format!("{} subscribes to {}. ", other.name, other.topics.join(", ")) }
                    { format!("After Apply, it subscribes to {}. ", spec.topics.join(", ")) }
                    { "To keep its topics, change the settings of each member instead." }
                </p>
            }
            { members_field(props.members.len(), "0") }
            <ProtocolField protocol={spec.protocol} keeps_group=true />
            { common_consumer_fields(spec) }
            { expert_settings(false, other_consumer_fields(spec, &ASSIGNORS)) }
            <p class="small muted">
                if has_differences { { format!("The members differ now. These are the settings of {}. ", spec.name) } }
                { "All members get these settings. Those whose settings change restart. With an instance id, each \
                   member is static, and has its name as its id unless it had one before." }
            </p>
        </Frame>
    }
}

const AT_INTERVALS: &str = "intervals";
const MANUALLY: &str = "manually";
const BEFORE: &str = "before";
const AFTER: &str = "after";
const NEVER: &str = "never";

/// Kafka's default of `auto.commit.interval.ms`.
const DEFAULT_COMMIT_SECONDS: f64 = 5.0;

const PROTOCOLS: [(&str, GroupProtocol, &str); 3] = [
    ("classic", GroupProtocol::Classic, "classic"),
    ("consumer", GroupProtocol::Consumer, "consumer (KIP-848)"),
    ("share", GroupProtocol::Share, "share (a queue)"),
];

/// The style sheet hides each element whose `data-protocols` lacks the chosen protocol.
#[derive(PartialEq, Properties)]
pub(super) struct ProtocolProps {
    pub protocol: GroupProtocol,
    /// A restart keeps the group, which is either a share group or not.
    #[prop_or_default]
    pub keeps_group: bool,
    #[prop_or_default]
    pub onchange: Callback<Event>,
}

/// The text of most lessons holds for one protocol only. The hidden field still selects the other fields.
#[component]
pub(super) fn ProtocolField(props: &ProtocolProps) -> Html {
    let ui = use_ui();
    let is_hidden = !ui.guide.shows(Control::Protocol);
    let is_share = |protocol| protocol == GroupProtocol::Share;
    let possible =
        PROTOCOLS.iter().filter(|(_, other, _)| !props.keeps_group || is_share(*other) == is_share(props.protocol));
    let choices: Vec<_> = possible.map(|(name, _, text)| (*name, *text)).collect();
    let field = select_field("protocol", "Protocol", &choices, &props.protocol.to_string());
    html! { <div hidden={is_hidden} onchange={props.onchange.clone()}>{ field }</div> }
}

/// The settings that every application has to choose.
pub(super) fn common_consumer_fields(spec: &ConsumerSpec) -> Html {
    let commits = [
        (AT_INTERVALS, "automatically, at intervals"),
        (MANUALLY, "manually, at intervals"),
        (BEFORE, "before the work of each poll"),
        (AFTER, "after the work of each poll"),
        (NEVER, "never"),
    ];
    let commit = match (spec.commit, spec.auto_commit) {
        (Some(CommitTime::Before), _) => BEFORE,
        (Some(CommitTime::After), _) => AFTER,
        (None, _) if spec.commit_every.is_some() => MANUALLY,
        (None, Some(_)) => AT_INTERVALS,
        (None, None) => NEVER,
    };
    let commit_seconds =
        spec.commit_every.or(spec.auto_commit).map_or(DEFAULT_COMMIT_SECONDS, |interval| interval.as_secs_f64());
    html! {
        <>
            { setting_field(&spec.clone().into(), "time.per.record.ms") }
            <div class="pair" data-protocols="classic consumer">
                { select_field("commit", "Commits offsets", &commits, commit) }
                <label class="field commit-interval"><span>{ "Time between commits (s)" }</span>
                    <Input unit={Unit::Seconds} name="every" min="0.001" max="3600" step="any"
                        value={commit_seconds.to_string()} />
                </label>
            </div>
        </>
    }
}

/// The remaining settings of a consumer, except for its name, its group and its topic.
pub(super) fn other_consumer_fields(spec: &ConsumerSpec, assignor_choices: &[&'static str]) -> Html {
    let assignor_choices: Vec<_> = assignor_choices.iter().map(|name| (*name, *name)).collect();
    let placed = [
        "group.protocol",
        "group.id",
        "time.per.record.ms",
        "auto.commit.interval.ms",
        "partition.assignment.strategy",
    ];
    let assignors = spec.assignors.iter().map(|assignor| assignor.name()).collect::<Vec<_>>().join(",");
    let schema = spec.schema.as_deref().map(|text| SchemaFormat::Avro.indent(text));
    let schema = html! {
        <div data-protocols="classic consumer">
            { schema_field("Reader schema", schema.unwrap_or_default(), Some("none: values are not decoded")) }
        </div>
    };
    html! {
        <>
            <LoginFields login={spec.login.clone()} />
            // An empty schema field matters least, so it comes last.
            if spec.schema.is_some() { { schema.clone() } }
            <div data-protocols="classic">
                { select_field("assignors", "Assignors", &assignor_choices, &assignors) }
                <p class="small muted">{ "All members of a group need one assignor in common." }</p>
            </div>
            { remaining_fields(&spec.clone().into(), &placed) }
            <p class="small muted" data-protocols="share">
                { "To try again, a share consumer releases the record. Otherwise it rejects it. A new share group \
                    starts with the next new record (share.auto.offset.reset=latest)." }
            </p>
            if spec.schema.is_none() { { schema } }
        </>
    }
}

/// Reads the settings from the form, and takes the remaining ones from `old`.
pub(super) fn read_consumer(form: &Form, old: &ConsumerSpec) -> Option<ConsumerSpec> {
    let ClientSpec::Consumer(spec) = read_settings(form, old.clone().into())? else { return None };
    let commit = form.text("commit");
    let commit_seconds = form.text("every").parse().unwrap_or(DEFAULT_COMMIT_SECONDS);
    let commit_interval = Duration::from_millis((commit_seconds * 1_000.0).round() as u64);
    Some(ConsumerSpec {
        auto_commit: (commit == AT_INTERVALS).then_some(commit_interval),
        commit: CommitTime::parse(&commit).ok(),
        commit_every: (commit == MANUALLY).then_some(commit_interval),
        schema: form.optional("schema"),
        login: read_login(form, &old.login),
        ..spec
    })
}
