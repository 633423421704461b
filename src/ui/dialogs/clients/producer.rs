//! The dialogs that add a producer or a processor, and the fields of a producer's settings.

use std::rc::Rc;

use shore_base::Duration;
use shore_sim::{
    Acks, Action, Burst, ClientSpec, Codec, HotKey, Login, ProcessorSpec, ProducerSpec, Rate, TransactionSpec,
};
use shore_view::demo;
use shore_view::message::SchemaFormat;
use yew::prelude::*;

use super::{OFF, ON, select_field};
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
            <LoadFields spec={defaults.clone()} now={props.now} />
            { expert_settings(defaults.format.is_some() || defaults.login != Login::default(), html! {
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

pub(super) fn common_producer_fields(spec: &ProducerSpec) -> Html {
    let acks = [("all", "all in-sync replicas (acks=all)"), ("1", "the leader (acks=1)"), ("0", "nobody (acks=0)")];
    let idempotence = [(ON, ON), (OFF, OFF)];
    html! {
        <>
            <div class="pair">
                <label class="field"><span>{ "Records per second" }</span>
                    <Input kind="number" name="rate" min="0" max="10000" step="0.001" value={per_second(spec.rate)} />
                </label>
                { select_field("acks", "Acknowledged by", &acks, &spec.acks.to_string()) }
            </div>
            { select_field("idempotence", "Idempotence", &idempotence, if spec.idempotence { ON } else { OFF }) }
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
    let size = spec.size.map(|size| size.to_string()).unwrap_or_default();
    let hot_share = spec.hot_key.as_ref().map(|hot| hot.percent.to_string()).unwrap_or_default();
    let burst_rate = spec.burst.map(|burst| per_second(burst.rate)).unwrap_or_default();
    let soon = Duration::from_secs((now.as_secs() + 30).next_multiple_of(10));
    let seconds = |time: Duration| (time.as_millis() as f64 / 1_000.0).to_string();
    let burst_start = seconds(spec.burst.map_or(soon, |burst| burst.start));
    let burst_length = seconds(spec.burst.map_or(Duration::from_secs(20), |burst| burst.length));
    html! {
        <div class="load-fields" hidden={ui.guide.is_lesson}>
            <div class="pair">
                <label class="field"><span>{ "Record size (bytes)" }</span>
                    <Input kind="number" name="size" min="1" max={ProducerSpec::MAX_SIZE.to_string()}
                        placeholder="as generated" value={size} />
                </label>
                <label class="field"><span>{ "Share of one hot key (%)" }</span>
                    <Input kind="number" name="hot-share" min="0" max="100" placeholder="no hot key"
                        value={hot_share} />
                </label>
            </div>
            <div class="pair burst">
                <label class="field"><span>{ "Burst (records/s)" }</span>
                    <Input kind="number" name="burst-rate" min="0" max="10000" step="0.001" placeholder="no burst"
                        value={burst_rate} />
                </label>
                <label class="field"><span>{ "From second" }</span>
                    <Input kind="number" name="burst-at" min="0" max="31536000" step="0.001" value={burst_start} />
                </label>
                <label class="field"><span>{ "For seconds" }</span>
                    <Input kind="number" name="burst-for" min="0" max="86400" step="0.001" value={burst_length} />
                </label>
            </div>
        </div>
    }
}

/// The remaining settings of a producer, except for its topic and its transactions.
pub(super) fn other_producer_fields(spec: &ProducerSpec) -> Html {
    let codecs = Codec::ALL.map(|codec| (codec.name(), codec.name()));
    html! {
        <>
            <LoginFields login={spec.login.clone()} />
            { format_fields(spec) }
            <label class="field"><span>{ "Different keys" }</span>
                <Input kind="number" name="keys" min="0" max="1000000" value={spec.keys.to_string()} />
                <small>{ "Records with the same key go to the same partition. With 0 they have no key." }</small>
            </label>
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

/// Reads the settings from the form, and takes the remaining ones from `old`.
pub(super) fn read_producer(form: &Form, old: &ProducerSpec) -> ProducerSpec {
    let thousandths = |name| form.text(name).parse().ok().map(|value: f64| (value * 1_000.0).round() as u64);
    let rate = |name| thousandths(name).map(Rate::per_1000_seconds);
    let time = |name| Duration::from_millis(thousandths(name).unwrap_or(0));
    let key = old.hot_key.as_ref().map_or("hot", |hot| &hot.key).to_owned();
    let hot_share = form.text("hot-share").parse().ok().filter(|percent| *percent > 0);
    let format = SchemaFormat::from_name(&form.text("format"));
    ProducerSpec {
        rate: rate("rate").unwrap_or(old.rate),
        size: form.text("size").parse().ok(),
        hot_key: hot_share.map(|percent| HotKey { key, percent }),
        burst: rate("burst-rate").map(|rate| Burst { rate, start: time("burst-at"), length: time("burst-for") }),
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

#[derive(PartialEq, Properties)]
pub struct TopicsProps {
    pub topics: Vec<Rc<str>>,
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
    let pace =
        Some(defaults.records_per_second).filter(|pace| *pace > 0).map_or(String::new(), |pace| pace.to_string());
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
            <label class="field"><span>{ "Records per second" }</span>
                <Input kind="number" name="pace" min="1" max="10000" placeholder="unlimited" value={pace} />
            </label>
        </Frame>
    }
}
