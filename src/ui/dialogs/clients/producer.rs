//! The dialogs that add a producer or a processor, and the fields of a producer's settings.

use std::rc::Rc;

use shore_base::Duration;
use shore_sim::settings::Unit;
use shore_sim::{Action, Burst, ClientSpec, HotKey, Login, ProcessorSpec, ProducerSpec, Rate, TransactionSpec, Value};
use shore_view::demo;
use shore_view::message::SchemaFormat;
use yew::prelude::*;

use super::select_field;
use super::settings::{read_settings, remaining_fields, setting_field};
use crate::ui::context::use_ui;
use crate::ui::dialogs::frame::{Form, Frame, Input, OnSubmit, expert_settings};
use crate::ui::dialogs::records::TopicField;
use crate::ui::dialogs::schemas::schema_field;
use crate::ui::dialogs::security::{LoginFields, read_login};
use crate::ui::dialogs::use_preset;

#[derive(PartialEq, Properties)]
pub struct ProducerProps {
    pub topics: Vec<Rc<str>>,
    /// The time on the cluster's clock.
    pub now: Duration,
}

#[component]
pub fn AddProducer(props: &ProducerProps) -> Html {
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
            let producer = ProducerSpec { topic: form.text("topic"), ..defaults.clone() };
            Some(Action::add(read_producer(&form, &producer)?).into())
        })
    };
    let is_unfolded = defaults.format.is_some() || defaults.login != Login::default();
    // Only a producer with transactions has their fields. They have no effect while the id is empty.
    let transactions =
        defaults.transactions.clone().or(Some(TransactionSpec { abort_percent: 20, ..Default::default() }));
    html! {
        <Frame title="Add a producer" action="Add" {onsubmit}>
            <TopicField topics={props.topics.clone()} selected={Rc::from(&*defaults.topic)} />
            { common_producer_fields(&defaults) }
            <LoadFields spec={defaults.clone()} now={props.now} />
            { expert_settings(is_unfolded, other_producer_fields(&ProducerSpec { transactions, ..defaults })) }
        </Frame>
    }
}

pub(super) fn common_producer_fields(spec: &ProducerSpec) -> Html {
    let idempotence = [("true", "on"), ("false", "off")];
    html! {
        <>
            <div class="pair">
                { setting_field(&spec.clone().into(), "records.per.second") }
                { setting_field(&spec.clone().into(), "acks") }
            </div>
            { select_field("idempotence", "Idempotence", &idempotence, &spec.idempotence.to_string()) }
            <p class="small muted">
                { "Idempotence prevents duplicates after a retry. It is always off unless all in-sync replicas \
                   acknowledge." }
            </p>
        </>
    }
}

#[derive(PartialEq, Properties)]
pub(super) struct LoadProps {
    pub spec: ProducerSpec,
    pub now: Duration,
}

/// The shape of the load. In lessons and challenges it is a part of the problem, so the fields are hidden there.
#[component]
pub(super) fn LoadFields(LoadProps { spec, now }: &LoadProps) -> Html {
    let ui = use_ui();
    let hot_share = spec.hot_key.as_ref().map(|hot| hot.percent.to_string()).unwrap_or_default();
    let burst_rate = spec.burst.map(|burst| burst.rate.text()).unwrap_or_default();
    let soon = Duration::from_secs((now.as_secs() + 30).next_multiple_of(10));
    let seconds = |time: Duration| (time.as_millis() as f64 / 1_000.0).to_string();
    let burst_start = seconds(spec.burst.map_or(soon, |burst| burst.start));
    let burst_length = seconds(spec.burst.map_or(Duration::from_secs(20), |burst| burst.length));
    html! {
        <div class="load-fields" hidden={ui.guide.is_lesson}>
            <div class="pair">
                { setting_field(&spec.clone().into(), "record.size") }
                <Input label="Share of one hot key (%)" kind="number" name="hot-share" min="0" max="100"
                    placeholder="no hot key" value={hot_share} />
            </div>
            <div class="pair burst">
                <Input label="Burst (records/s)" kind="number" name="burst-rate" min="0" max="10000" step="0.001"
                    placeholder="no burst" value={burst_rate} />
                <Input label="From second" unit={Unit::Seconds} name="burst-at" min="0" max="31536000" step="0.001"
                    value={burst_start} />
                <Input label="For seconds" unit={Unit::Seconds} name="burst-for" min="0" max="86400" step="0.001"
                    value={burst_length} />
            </div>
        </div>
    }
}

/// The remaining settings of a producer, except for its topic.
pub(super) fn other_producer_fields(spec: &ProducerSpec) -> Html {
    let placed = ["records.per.second", "record.size", "acks", "enable.idempotence"];
    html! {
        <>
            <LoginFields login={spec.login.clone()} />
            { format_fields(spec) }
            { remaining_fields(&spec.clone().into(), &placed) }
        </>
    }
}

fn format_fields(spec: &ProducerSpec) -> Html {
    let formats = [("plain", "JSON or text, without a schema"), ("avro", "Avro"), ("protobuf", "Protobuf")];
    let schema = spec.format.zip(spec.schema.as_ref()).map(|(format, text)| format.indent(text));
    html! {
        <div class="value-format contents">
            { select_field("format", "Value format", &formats, spec.format.map_or("plain", SchemaFormat::name)) }
            { schema_field("Writer schema", schema.unwrap_or_default(), Some("all fields of the generated records")) }
        </div>
    }
}

/// Reads the settings from the form, and takes the remaining ones from `old`.
pub(super) fn read_producer(form: &Form, old: &ProducerSpec) -> Option<ProducerSpec> {
    let with_id = |id| TransactionSpec { id, ..old.transactions.clone().unwrap_or_default() };
    let base = ProducerSpec { transactions: form.optional_name("transactional-id").map(with_id), ..old.clone() };
    let ClientSpec::Producer(spec) = read_settings(form, base.into())? else { return None };
    let thousandths = |name| form.text(name).parse().ok().map(|value: f64| (value * 1_000.0).round() as u64);
    let rate = |name| thousandths(name).map(Rate::per_1000_seconds);
    let time = |name| Duration::from_millis(thousandths(name).unwrap_or(0));
    let key = old.hot_key.as_ref().map_or("hot", |hot| &hot.key).to_owned();
    let hot_share = form.text("hot-share").parse().ok().filter(|percent| *percent > 0);
    let format = SchemaFormat::from_name(&form.text("format"));
    Some(ProducerSpec {
        hot_key: hot_share.map(|percent| HotKey { key, percent }),
        burst: rate("burst-rate").map(|rate| Burst { rate, start: time("burst-at"), length: time("burst-for") }),
        format,
        schema: format.and(form.optional("schema")),
        login: read_login(form, &old.login),
        ..spec
    })
}

#[derive(PartialEq, Properties)]
pub struct ProcessorProps {
    pub topics: Vec<Rc<str>>,
    pub has_kafka_timeouts: bool,
}

/// A processor is a group member that writes what it reads to another topic, in transactions.
#[component]
pub fn AddProcessor(props: &ProcessorProps) -> Html {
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
    let pace =
        Some(defaults.records_per_second).filter(|pace| *pace > 0).map_or(String::new(), |pace| pace.to_string());
    let name = defaults.name.clone();
    let has_kafka_timeouts = props.has_kafka_timeouts;
    let field = |name| setting_field(&defaults.clone().into(), name);
    let onsubmit = OnSubmit::from(move |form: Form| {
        let mut processor = ProcessorSpec::new(&name, "group", &form.text("from"), &form.text("to"));
        processor.records_per_second = form.text("pace").parse().unwrap_or(0);
        if !has_kafka_timeouts {
            processor.session_timeout = demo::SESSION_TIMEOUT;
        }
        Some(Action::Add(read_settings(&form, processor.into())?).into())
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
                { field("group.id") }
                <Input label="Transactional id" name="transactional-id" placeholder="automatic"
                    value={defaults.transactions.id.clone()} />
            </div>
            <div class="pair">{ field("records.per.transaction") }{ field("aborted.transactions.percent") }</div>
            <Input label="Records per second" kind="number" name="pace" min="1" max="10000" placeholder="unlimited"
                value={pace} />
        </Frame>
    }
}
