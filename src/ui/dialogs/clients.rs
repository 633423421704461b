//! Dialogs that add a producer, a consumer or a processor, or restart one with other settings.

use std::rc::Rc;

use shore_base::Duration;
use shore_lesson::Control;
use shore_page::state::App;
use shore_sim::{
    Acks, Action, AdminAction, Assignor, ClientSpec, Codec, CommitTime, ConsumerSpec, GroupProtocol, Isolation, Login,
    OnError, ProcessorSpec, ProducerSpec, Rate, TransactionSpec,
};
use shore_view::demo;
use shore_view::message::{Group, GroupType, SchemaFormat};
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use super::frame::{Form, Frame, Input, OnSubmit, folded_settings};
use super::records::TopicField;
use super::schemas::schema_field;
use super::security::{LoginFields, read_login};
use super::use_preset;
use crate::ui::context::use_ui;
use crate::ui::elements::suggestion;

#[derive(PartialEq, Properties)]
pub struct TopicsProps {
    pub topics: Vec<Rc<str>>,
}

#[component]
pub fn AddProducer(props: &TopicsProps) -> Html {
    let preset = use_preset(|action| match action {
        Action::Add(ClientSpec::Producer(spec)) => Some(spec.clone()),
        _ => None,
    });
    // With more keys, the records would have no colours.
    let usual = ProducerSpec { rate: Rate::per_second(2), keys: 12, ..ProducerSpec::new("", "") };
    let defaults = (*preset).clone().unwrap_or(usual);
    let onsubmit = {
        let defaults = defaults.clone();
        OnSubmit::from(move |form: Form| {
            let id = form.trimmed("transactional");
            let transactions = (!id.is_empty()).then(|| transactions(&form, id));
            let topic = form.text("topic");
            Some(Action::add(ProducerSpec { topic, transactions, ..read_producer(&form, &defaults) }).into())
        })
    };
    html! {
        <Frame title="Add a producer" action="Add" {onsubmit}>
            <TopicField topics={props.topics.clone()} selected={Rc::from(&*defaults.topic)} />
            { common_producer_fields(&defaults) }
            { folded_settings(defaults.format.is_some() || defaults.login != Login::default(), html! {
                <>
                    { other_producer_fields(&defaults) }
                    <label class="field"><span>{ "Transactional id" }</span>
                        <input type="text" name="transactional" autocomplete="off" placeholder="none" />
                        <small>{ "With an id, the producer sends its records in transactions." }</small>
                    </label>
                    { transaction_fields(&TransactionSpec { abort_percent: 20, ..TransactionSpec::new("") }) }
                </>
            }) }
        </Frame>
    }
}

fn common_producer_fields(spec: &ProducerSpec) -> Html {
    let acks = [("all", "all in-sync replicas (acks=all)"), ("1", "the leader (acks=1)"), ("0", "nobody (acks=0)")];
    html! {
        <div class="pair">
            <label class="field"><span>{ "Records per second" }</span>
                <Input kind="number" name="rate" min="0" max="10000" step="0.001" value={per_second(spec.rate)} />
            </label>
            { select_field("acks", "Acknowledged by", &acks, &spec.acks.to_string()) }
        </div>
    }
}

/// The remaining settings of a producer, except for its topic and its transactions.
fn other_producer_fields(spec: &ProducerSpec) -> Html {
    let codecs = Codec::ALL.map(|codec| (codec.name(), codec.name()));
    let idempotence = [(ON, ON), (OFF, OFF)];
    html! {
        <>
            <LoginFields login={spec.login.clone()} />
            { format_fields(spec) }
            <label class="field"><span>{ "Different keys" }</span>
                <Input kind="number" name="keys" min="0" max="1000000" value={spec.keys.to_string()} />
                <small>{ "Records with the same key go to the same partition. With 0 they have no key." }</small>
            </label>
            { select_field("idempotence", "Idempotence", &idempotence, if spec.idempotence { ON } else { OFF }) }
            <p class="small muted">
                { "Idempotence prevents duplicates after a retry. It is always off unless all in-sync replicas \
                   acknowledge." }
            </p>
            <div class="pair">
                <label class="field"><span>{ "Batch size (bytes)" }</span>
                    <Input kind="number" name="batch" min="1" max="1048576" value={spec.batch_bytes.to_string()} />
                </label>
                <label class="field"><span>{ "Linger (ms)" }</span>
                    <Input kind="number" name="linger" min="0" max="10000"
                        value={spec.linger.as_millis().to_string()} />
                </label>
            </div>
            { select_field("compression", "Compression", &codecs, spec.compression.name()) }
            { delivery_fields(spec) }
        </>
    }
}

fn format_fields(spec: &ProducerSpec) -> Html {
    let formats = [("plain", "JSON or text, without a schema"), ("avro", "Avro"), ("protobuf", "Protobuf")];
    let schema = spec.format.zip(spec.schema.as_ref()).map(|(format, text)| format.indent(text));
    html! {
        <div class="value-format">
            { select_field("format", "Value format", &formats, spec.format.map_or("plain", SchemaFormat::name)) }
            { schema_field("Writer schema", schema.unwrap_or_default(), Some("all fields of the generated records")) }
        </div>
    }
}

fn delivery_fields(spec: &ProducerSpec) -> Html {
    let millis = |timeout: Duration| timeout.as_millis().to_string();
    let retries = if spec.retries < unlimited_retries() { spec.retries.to_string() } else { String::new() };
    html! {
        <>
            <div class="pair">
                <label class="field"><span>{ "Request timeout (ms)" }</span>
                    <Input kind="number" name="request-timeout" min="1" max="3600000"
                        value={millis(spec.request_timeout)} />
                </label>
                <label class="field"><span>{ "Delivery timeout (ms)" }</span>
                    <Input kind="number" name="delivery-timeout" min="1" max="3600000"
                        value={millis(spec.delivery_timeout)} />
                </label>
            </div>
            <div class="pair">
                <label class="field"><span>{ "Retries" }</span>
                    <Input kind="number" name="retries" min="0" max="1000000" placeholder="unlimited" value={retries} />
                </label>
                <label class="field"><span>{ "Requests in flight" }</span>
                    <Input kind="number" name="in-flight" min="1" max="1000" value={spec.max_in_flight.to_string()} />
                </label>
            </div>
            <p class="small muted">
                { "A request without a response is retried after the request timeout. " }
                { "A record fails when its retries or its delivery timeout run out." }
            </p>
            <div class="pair">
                <label class="field"><span>{ "Buffer memory (bytes)" }</span>
                    <Input kind="number" name="buffer" min="1" max="1073741824"
                        value={spec.buffer_bytes.to_string()} />
                </label>
                <label class="field"><span>{ "Max block (ms)" }</span>
                    <Input kind="number" name="max-block" min="0" max="3600000"
                        value={millis(spec.max_block)} />
                </label>
            </div>
        </>
    }
}

/// Kafka's default, with which only the delivery timeout ends the retries.
fn unlimited_retries() -> u32 {
    ProducerSpec::new("", "").retries
}

const ON: &str = "on";
const OFF: &str = "off";

/// Reads the settings from the form, and takes the remaining ones from `old`.
fn read_producer(form: &Form, old: &ProducerSpec) -> ProducerSpec {
    let rate = form
        .text("rate")
        .parse::<f64>()
        .map_or(old.rate, |rate| Rate::per_1000_seconds((rate * 1_000.0).round().clamp(0.0, 10_000_000.0) as u64));
    let format = SchemaFormat::from_name(&form.text("format"));
    ProducerSpec {
        rate,
        format,
        schema: format.and(form.optional("schema")),
        keys: form.text("keys").parse().unwrap_or(old.keys),
        acks: [Acks::All, Acks::Leader, Acks::None]
            .into_iter()
            .find(|acks| acks.to_string() == form.text("acks"))
            .unwrap_or(old.acks),
        idempotence: form.text("idempotence") == ON,
        batch_bytes: form.text("batch").parse().unwrap_or(old.batch_bytes),
        linger: form.text("linger").parse().map_or(old.linger, Duration::from_millis),
        request_timeout: form.text("request-timeout").parse().map_or(old.request_timeout, Duration::from_millis),
        delivery_timeout: form.text("delivery-timeout").parse().map_or(old.delivery_timeout, Duration::from_millis),
        retries: form.text("retries").parse().unwrap_or(unlimited_retries()),
        max_in_flight: form.text("in-flight").parse().unwrap_or(old.max_in_flight),
        buffer_bytes: form.text("buffer").parse().unwrap_or(old.buffer_bytes),
        max_block: form.text("max-block").parse().map_or(old.max_block, Duration::from_millis),
        compression: Codec::ALL
            .into_iter()
            .find(|codec| codec.name() == form.text("compression"))
            .unwrap_or(old.compression),
        login: read_login(form, &old.login),
        ..old.clone()
    }
}

fn per_second(rate: Rate) -> String {
    (rate.in_1000_seconds() as f64 / 1_000.0).to_string()
}

/// A labelled `<select>`. Each choice is a value and its label.
pub(super) fn select_field(
    name: &'static str,
    label: &'static str,
    choices: &[(&'static str, &'static str)],
    selected: &str,
) -> Html {
    // Without a selected option, the browser would show the one that Yew inserts first, which is the last.
    let is_known = choices.iter().any(|(value, _)| *value == selected);
    let selected = choices.first().filter(|_| !is_known).map_or(selected, |(value, _)| *value);
    html! {
        <label class="field"><span>{ label }</span>
            <select {name}>
                { for choices.iter().map(|(value, text)| html! {
                    <option key={*value} value={*value} selected={*value == selected}>{ *text }</option>
                }) }
            </select>
        </label>
    }
}

fn transactions(form: &Form, id: String) -> TransactionSpec {
    TransactionSpec {
        records: form.text("records").parse().unwrap_or(5),
        abort_percent: form.text("aborts").parse().unwrap_or(0),
        ..TransactionSpec::new(id)
    }
}

fn transaction_fields(spec: &TransactionSpec) -> Html {
    html! {
        <div class="pair">
            <label class="field"><span>{ "Records per transaction" }</span>
                <Input kind="number" name="records" min="1" max="1000" value={spec.records.to_string()} />
            </label>
            <label class="field"><span>{ "Aborted transactions (%)" }</span>
                <Input kind="number" name="aborts" min="0" max="100" value={spec.abort_percent.to_string()} />
            </label>
        </div>
    }
}

/// A processor is a group member that writes what it reads to another topic, in transactions.
#[component]
pub fn AddProcessor(props: &TopicsProps) -> Html {
    let preset = use_preset(|action| match action {
        Action::Add(ClientSpec::Processor(spec)) => Some(spec.clone()),
        _ => None,
    });
    let topic = |index: usize| props.topics.get(index).map_or("", |topic| topic);
    let defaults = (*preset).clone().unwrap_or_else(|| ProcessorSpec {
        transactions: TransactionSpec { records: 10, abort_percent: 20, ..TransactionSpec::new("") },
        records_per_second: 5,
        ..ProcessorSpec::new("", "processors", topic(0), topic(1))
    });
    let name = defaults.name.clone();
    let onsubmit = OnSubmit::from(move |form: Form| {
        let processor = ProcessorSpec {
            transactions: transactions(&form, form.trimmed("transactional")),
            records_per_second: form.text("pace").parse().unwrap_or(0),
            session_timeout: demo::SESSION_TIMEOUT,
            ..ProcessorSpec::new(&name, form.trimmed("group"), form.text("from"), form.text("to"))
        };
        Some(Action::add(processor).into())
    });
    html! {
        <Frame title="Add a processor" action="Add" {onsubmit}>
            <p class="small">
                { "A processor reads records from one topic and writes them to another. Each transaction contains \
                   the new records and the offsets of the old ones, so every record is processed exactly once." }
            </p>
            <div class="pair">
                <TopicField name="from" label="Read from" topics={props.topics.clone()}
                    selected={Rc::from(&*defaults.from)} />
                <TopicField name="to" label="Write to" topics={props.topics.clone()}
                    selected={Rc::from(&*defaults.to)} />
            </div>
            <div class="pair">
                <label class="field"><span>{ "Group" }</span>
                    <Input name="group" value={defaults.group.clone()} />
                </label>
                <label class="field"><span>{ "Transactional id" }</span>
                    <Input name="transactional" placeholder="automatic" value={defaults.transactions.id.clone()} />
                </label>
            </div>
            { transaction_fields(&defaults.transactions) }
            { pace_field(defaults.records_per_second) }
        </Frame>
    }
}

#[derive(PartialEq, Properties)]
pub struct ConsumerProps {
    pub topics: Vec<Rc<str>>,
    pub groups: Vec<ExistingGroup>,
    pub protocol: Option<GroupProtocol>,
}

/// What a new member has to know about a group.
#[derive(PartialEq)]
pub struct ExistingGroup {
    id: Rc<str>,
    is_share_group: bool,
    /// The first simulated consumer. A new member gets its protocol and its assignors.
    model: Option<ConsumerSpec>,
    /// False if only other kinds of clients are members, such as Kafka Streams, whose assignors a consumer lacks.
    accepts_consumers: bool,
    assignor_choices: Vec<&'static str>,
    locked_fields: &'static [&'static str],
}

impl ExistingGroup {
    pub fn of(group: &Group, app: &App) -> Self {
        let consumers = group.members.iter().filter_map(|member| match &*app.screen.client(member.name())? {
            ClientSpec::Consumer(spec) => Some(spec.clone()),
            _ => None,
        });
        let consumers: Vec<ConsumerSpec> = consumers.collect();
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

/// The settings of a client that are a part of a challenge's or an incident's problem.
pub fn locked_fields(client: &ClientSpec, app: &App) -> &'static [&'static str] {
    let is_set_up = app.challenge.as_ref().is_some_and(|challenge| challenge.text.program.is_none());
    match client {
        ClientSpec::Producer(_) if is_set_up => &["rate", "keys"],
        ClientSpec::Producer(_) if app.incident.is_some() => &["rate"],
        ClientSpec::Consumer(spec) => locked_fields_in_group(&spec.group, app),
        _ => &[],
    }
}

fn locked_fields_in_group(group: &str, app: &App) -> &'static [&'static str] {
    let is_of_group = |preset| matches!(preset, Action::Add(client) if client.group() == Some(group));
    if app.lesson.is_none() && app.presets().any(is_of_group) { &["pace", "fails-on", "fail-percent"] } else { &[] }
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
const ASSIGNORS: [&str; 5] = ["range,cooperative-sticky", "range", "roundrobin", "sticky", "cooperative-sticky"];

#[component]
pub fn AddConsumer(props: &ConsumerProps) -> Html {
    let preset = use_preset(|action| match action {
        Action::Add(ClientSpec::Consumer(spec)) => Some(spec.clone()),
        _ => None,
    });
    let chosen_protocol = use_state_eq(|| props.protocol);
    let typed_group = use_state_eq(|| None::<String>);
    let suggested = || demo::consumer("", &suggest_group(&props.groups, *chosen_protocol), "");
    let mut defaults = (*preset).clone().unwrap_or_else(suggested);
    defaults.protocol = props.protocol.unwrap_or(defaults.protocol);
    let group = (*typed_group).clone().unwrap_or_else(|| defaults.group.clone());
    let follows_lesson = preset.is_some() && group == defaults.group;
    let existing = props.groups.iter().find(|existing| *existing.id == *group.trim());
    match existing.filter(|_| !follows_lesson) {
        Some(ExistingGroup { is_share_group: true, .. }) => defaults.protocol = GroupProtocol::Share,
        Some(ExistingGroup { model: Some(model), .. }) => {
            defaults.protocol = model.protocol;
            defaults.assignors.clone_from(&model.assignors);
        }
        _ => {}
    }
    let is_wrong_kind = existing.is_some_and(|existing| !existing.fits(chosen_protocol.unwrap_or(defaults.protocol)));
    let locked = existing.filter(|_| follows_lesson).map_or(&[][..], |existing| existing.locked_fields);
    let assignors = existing.filter(|_| !follows_lesson).map_or(&ASSIGNORS[..], |existing| &existing.assignor_choices);
    let oninput =
        move |event: InputEvent| typed_group.set(Some(event.target_unchecked_into::<HtmlInputElement>().value()));
    let onchange = move |event: Event| {
        chosen_protocol.set(find_protocol(&event.target_unchecked_into::<HtmlSelectElement>().value()));
    };
    let onsubmit = {
        let defaults = defaults.clone();
        OnSubmit::from(move |form: Form| {
            let group = form.trimmed("group");
            let fits_name = group == defaults.group || defaults.name.starts_with(&format!("{group}-"));
            let consumer = ConsumerSpec {
                name: if fits_name { defaults.name.clone() } else { String::new() },
                group,
                topics: vec![form.text("topic")],
                ..read_consumer(&form, &defaults)
            };
            (!is_wrong_kind).then(|| Action::add(consumer).into())
        })
    };
    let topic = defaults.topics.first().map(|topic| Rc::from(&**topic));
    html! {
        <Frame title="Add a consumer" action="Add" {onsubmit} {locked}>
            <label class="field"><span>{ "Group" }</span>
                <input type="text" name="group" required=true autocomplete="off" list="groups"
                    value={group} {oninput} />
                <datalist id="groups">{ for props.groups.iter().map(|group| suggestion(&group.id)) }</datalist>
                <small>{ "The members of a group share the partitions. Enter a new name for a new group." }</small>
            </label>
            <TopicField topics={props.topics.clone()} selected={topic} />
            <ProtocolField protocol={defaults.protocol} onchange={Callback::from(onchange)} />
            if is_wrong_kind {
                <p class="form-error" role="alert">
                    { "Share consumers and other consumers cannot be in the same group. Enter another group." }
                </p>
            }
            // A lesson's setting must not be hidden.
            { folded_settings(defaults.isolation == Isolation::ReadCommitted, consumer_fields(&defaults, assignors)) }
        </Frame>
    }
}

const AT_INTERVALS: &str = "intervals";
const MANUALLY: &str = "manually";
const BEFORE: &str = "before";
const AFTER: &str = "after";
const NEVER: &str = "never";

/// Kafka's default of `auto.commit.interval.ms`.
const DEFAULT_COMMIT_SECONDS: u64 = 5;

const PROTOCOLS: [(&str, GroupProtocol, &str); 3] = [
    ("classic", GroupProtocol::Classic, "classic"),
    ("consumer", GroupProtocol::Consumer, "consumer (KIP-848)"),
    ("share", GroupProtocol::Share, "share (a queue)"),
];

fn find_protocol(name: &str) -> Option<GroupProtocol> {
    PROTOCOLS.iter().find(|(known, ..)| *known == name).map(|(_, protocol, _)| *protocol)
}

/// The style sheet hides each element whose `data-protocols` lacks the chosen protocol.
#[derive(PartialEq, Properties)]
struct ProtocolProps {
    protocol: GroupProtocol,
    /// A restart keeps the group, which is either a share group or not.
    #[prop_or_default]
    keeps_group: bool,
    #[prop_or_default]
    onchange: Callback<Event>,
}

/// The text of most lessons holds for one protocol only. The hidden field still selects the other fields.
#[component]
fn ProtocolField(props: &ProtocolProps) -> Html {
    let ui = use_ui();
    let is_hidden = !ui.guide.shows(Control::Protocol);
    let is_share = |protocol| protocol == GroupProtocol::Share;
    let possible =
        PROTOCOLS.iter().filter(|(_, other, _)| !props.keeps_group || is_share(*other) == is_share(props.protocol));
    let choices: Vec<_> = possible.map(|(name, _, text)| (*name, *text)).collect();
    let field = select_field("protocol", "Protocol", &choices, &props.protocol.to_string());
    html! { <div hidden={is_hidden} onchange={props.onchange.clone()}>{ field }</div> }
}

fn share_fields(spec: &ConsumerSpec) -> Html {
    let modes = [(OFF, "after the work"), (ON, "when you press a button")];
    html! {
        <div data-protocols="share">
            <div class="pair">
                { select_field("manual", "Acknowledges", &modes, if spec.is_manual { ON } else { OFF }) }
                <label class="field"><span>{ "Failed attempts (%)" }</span>
                    <Input kind="number" name="fail-percent" min="0" max="100" value={spec.fail_percent.to_string()} />
                </label>
            </div>
            <p class="small muted">
                { "To try again, a share consumer releases the record. Otherwise it rejects it. A new share group \
                    starts with the next new record (share.auto.offset.reset=latest)." }
            </p>
        </div>
    }
}

/// The settings of a consumer except for its name, its group and its topic.
fn consumer_fields(spec: &ConsumerSpec, assignor_choices: &[&'static str]) -> Html {
    let assignor_choices: Vec<_> = assignor_choices.iter().map(|name| (*name, *name)).collect();
    let isolation = ["read_uncommitted", "read_committed"].map(|name| (name, name));
    let assignors = spec.assignors.iter().map(|assignor| assignor.name()).collect::<Vec<_>>().join(",");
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
    let error_policies = ERROR_POLICIES.map(|(name, _, text)| (name, text));
    let policy = ERROR_POLICIES.iter().find(|(_, policy, _)| *policy == spec.on_error).map_or("", |(name, ..)| name);
    let listeners = [(OFF, "none"), (ON, "commits when partitions are revoked")];
    let listener = if spec.commits_on_revoke { ON } else { OFF };
    let commit_seconds =
        spec.commit_every.or(spec.auto_commit).map_or(DEFAULT_COMMIT_SECONDS, |interval| interval.as_secs());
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
            <div class="pair">
                <div data-protocols="classic consumer">
                    { select_field("isolation", "Isolation level", &isolation, &spec.isolation.to_string()) }
                </div>
                { pace_field(spec.records_per_second) }
            </div>
            <div class="pair" data-protocols="classic consumer">
                { select_field("commit", "Commits offsets", &commits, commit) }
                <label class="field commit-interval"><span>{ "Time between commits (s)" }</span>
                    <Input kind="number" name="every" min="1" max="3600" value={commit_seconds.to_string()} />
                </label>
            </div>
            <div data-protocols="classic consumer">
                { select_field("commit-on-revoke", "Rebalance listener", &listeners, listener) }
            </div>
            <div class="pair">
                <label class="field"><span>{ "Fails on records with" }</span>
                    <Input name="fails-on" placeholder="nothing" value={spec.fails_on.clone().unwrap_or_default()} />
                </label>
                { select_field("on-error", "After an error", &error_policies, policy) }
            </div>
            { share_fields(spec) }
            <p class="small muted" data-protocols="classic consumer">
                { "The dead letter topic of a topic such as orders is orders-dead. " }
                { "Without a committed offset, this consumer follows auto.offset.reset=" }
                { spec.reset.to_string() }{ "." }
            </p>
            <div data-protocols="classic">
                { select_field("assignors", "Assignors", &assignor_choices, &assignors) }
                <p class="small muted">{ "All members of a group need one assignor in common." }</p>
            </div>
            <div class="pair" data-protocols="classic consumer">
                <label class="field" data-protocols="classic"><span>{ "Session timeout (ms)" }</span>
                    <Input kind="number" name="session-timeout" min="6000" max="1800000"
                        value={spec.session_timeout.as_millis().to_string()} />
                </label>
                <label class="field"><span>{ "Instance id" }</span>
                    <Input name="instance" placeholder="none" value={spec.instance_id.clone().unwrap_or_default()} />
                </label>
            </div>
            <p class="small muted" data-protocols="classic consumer">
                { "With an instance id of its own, the consumer is a static member: it can restart without a \
                   rebalance." }
            </p>
            { fetch_fields(spec) }
            if spec.schema.is_none() { { schema } }
        </>
    }
}

fn fetch_fields(spec: &ConsumerSpec) -> Html {
    html! {
        <div data-protocols="classic consumer">
            <div class="pair">
                <label class="field"><span>{ "Fetch min bytes" }</span>
                    <Input kind="number" name="fetch-min-bytes" min="1" max="52428800"
                        value={spec.fetch_min_bytes.to_string()} />
                </label>
                <label class="field"><span>{ "Fetch max wait (ms)" }</span>
                    <Input kind="number" name="fetch-max-wait" min="1" max="29999"
                        value={spec.fetch_max_wait.as_millis().to_string()} />
                </label>
            </div>
            <div class="pair">
                <label class="field"><span>{ "Max poll records" }</span>
                    <Input kind="number" name="max-poll-records" min="1" max="1000000" placeholder="automatic"
                        value={spec.max_poll_records.map(|count| count.to_string()).unwrap_or_default()} />
                </label>
                <label class="field"><span>{ "Max poll interval (ms)" }</span>
                    <Input kind="number" name="max-poll-interval" min="1" max="86400000"
                        value={spec.max_poll_interval.as_millis().to_string()} />
                </label>
            </div>
        </div>
    }
}

/// The field for the records per second. An empty field means no limit.
fn pace_field(records_per_second: u64) -> Html {
    let value = if records_per_second == 0 { String::new() } else { records_per_second.to_string() };
    html! {
        <label class="field"><span>{ "Records per second" }</span>
            <Input kind="number" name="pace" min="1" max="10000" placeholder="unlimited" {value} />
        </label>
    }
}

const ERROR_POLICIES: [(&str, OnError, &str); 3] = [
    ("retry", OnError::Retry, "try again"),
    ("skip", OnError::Skip, "skip the record"),
    ("dead-letter", OnError::DeadLetter, "copy it to the dead letter topic"),
];

/// Reads the settings from the form, and takes the remaining ones from `old`.
fn read_consumer(form: &Form, old: &ConsumerSpec) -> ConsumerSpec {
    let is_read_committed = form.text("isolation") == Isolation::ReadCommitted.to_string();
    let commit = form.text("commit");
    let commit_interval = Duration::from_secs(form.text("every").parse().unwrap_or(DEFAULT_COMMIT_SECONDS));
    let on_error = form.text("on-error");
    ConsumerSpec {
        protocol: find_protocol(&form.text("protocol")).unwrap_or(old.protocol),
        is_manual: form.text("manual") == ON,
        fail_percent: form.text("fail-percent").parse().unwrap_or(0),
        assignors: form.text("assignors").split(',').filter_map(Assignor::from_name).collect(),
        isolation: if is_read_committed { Isolation::ReadCommitted } else { Isolation::ReadUncommitted },
        records_per_second: form.text("pace").parse().unwrap_or(0),
        auto_commit: (commit == AT_INTERVALS).then_some(commit_interval),
        commit: match &*commit {
            BEFORE => Some(CommitTime::Before),
            AFTER => Some(CommitTime::After),
            _ => None,
        },
        commit_every: (commit == MANUALLY).then_some(commit_interval),
        commits_on_revoke: form.text("commit-on-revoke") == ON,
        fetch_min_bytes: form.text("fetch-min-bytes").parse().unwrap_or(old.fetch_min_bytes),
        fetch_max_wait: form.text("fetch-max-wait").parse().map_or(old.fetch_max_wait, Duration::from_millis),
        max_poll_records: form.text("max-poll-records").parse().ok(),
        max_poll_interval: form.text("max-poll-interval").parse().map_or(old.max_poll_interval, Duration::from_millis),
        schema: form.optional("schema"),
        fails_on: form.optional("fails-on"),
        session_timeout: form.text("session-timeout").parse().map_or(old.session_timeout, Duration::from_millis),
        instance_id: form.optional("instance"),
        on_error: ERROR_POLICIES
            .iter()
            .find(|(name, ..)| *name == on_error)
            .map_or(old.on_error, |(_, policy, _)| *policy),
        login: read_login(form, &old.login),
        ..old.clone()
    }
}

#[derive(PartialEq, Properties)]
pub struct SettingsProps {
    pub client: Rc<ClientSpec>,
    pub locked: &'static [&'static str],
}

/// Changes the settings of a client, which restarts it.
#[component]
pub fn ClientSettings(props: &SettingsProps) -> Html {
    let onsubmit = {
        let client = props.client.clone();
        OnSubmit::from(move |form: Form| {
            let changed = match &*client {
                ClientSpec::Producer(old) => read_producer(&form, old).into(),
                ClientSpec::Consumer(old) => read_consumer(&form, old).into(),
                _ => return None,
            };
            Some(Action::Restart(changed).into())
        })
    };
    let fields = match &*props.client {
        ClientSpec::Producer(spec) => html! { <>{ common_producer_fields(spec) }{ other_producer_fields(spec) }</> },
        ClientSpec::Consumer(spec) => {
            let fields = consumer_fields(spec, &ASSIGNORS);
            html! { <><ProtocolField protocol={spec.protocol} keeps_group=true />{ fields }</> }
        }
        _ => Html::default(),
    };
    html! {
        <Frame title={format!("Settings of {}", props.client.name())} action="Restart" {onsubmit} locked={props.locked}>
            { fields }
            <p class="small muted">
                { "A client reads its settings when it starts, so it restarts with the new ones." }
            </p>
        </Frame>
    }
}

#[derive(PartialEq, Properties)]
pub struct ResetProps {
    pub group: Rc<str>,
    /// The topics that the group has read.
    pub topics: Vec<Rc<str>>,
}

#[component]
pub fn ResetOffsets(props: &ResetProps) -> Html {
    let preset = use_preset(|action| match action {
        Action::Admin(AdminAction::ResetOffsets { topic, offset, .. }) => Some((Rc::<str>::from(&**topic), *offset)),
        _ => None,
    });
    let (topic, offset) = (*preset).clone().unzip();
    let onsubmit = {
        let group = props.group.to_string();
        OnSubmit::from(move |form: Form| {
            let offset = form.text("offset").parse().or(form.text("position").parse()).ok()?;
            let group = group.clone();
            let topic = form.text("topic");
            Some(Action::Admin(AdminAction::ResetOffsets { group, topic, offset }).into())
        })
    };
    let positions = [("-2", "the first record"), ("-1", "the next new record")];
    let offset = offset.filter(|offset| *offset >= 0).map(|offset| offset.to_string()).unwrap_or_default();
    html! {
        <Frame title={format!("Reset the offsets of {}", props.group)} action="Reset" {onsubmit}>
            <TopicField topics={props.topics.clone()} selected={topic} />
            <div class="pair">
                { select_field("position", "Continue with", &positions, "-2") }
                <label class="field"><span>{ "Or with offset" }</span>
                    <Input kind="number" name="offset" min="0" placeholder="none" value={offset} />
                </label>
            </div>
            <p class="small muted">
                { "This applies to every partition of the topic. The group must have no members." }
            </p>
        </Frame>
    }
}
