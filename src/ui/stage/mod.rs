//! The stage: producers on the left, the brokers with their partitions in the middle, consumers on the right.

mod cluster;
mod groups;
mod overview;
mod partition_row;
mod producers;
pub mod rack;
pub mod rebalance;
mod registry;
mod replica;
pub mod send_form;
pub mod share_group;

use std::rc::Rc;

use shore_lesson::Control;
use shore_view::message::{Group, Producer, Screen, Transaction};
use shore_view::state::{Dialog, Selection, Tapes};
use yew::prelude::*;

use super::flow::view_switch;

use self::cluster::{ClusterMatrix, has_partition_rows};
use self::groups::GroupCard;
pub use self::producers::RateControl;
use self::producers::{ProducerCard, TransactionCard};
use self::registry::Registry;
use self::send_form::SendForm;
use super::context::{Ui, use_ui};
use super::elements::hideable_button;
use super::learn::TermButton;
use super::motion::Motion;

#[derive(PartialEq, Properties)]
pub struct StageProps {
    pub screen: Screen,
    pub selection: Option<Selection>,
    pub show_internal: bool,
    pub motion: Motion,
    pub running: bool,
    pub tapes: Tapes,
    pub jumps: u32,
    pub has_view_switch: bool,
    pub below_producers: Html,
    pub is_incident: bool,
}

/// With more consumers on a crowded stage, their groups are folded.
const MAX_UNFOLDED_MEMBERS: usize = 6;

#[component]
pub fn Stage(props: &StageProps) -> Html {
    let ui = use_ui();
    let stage = use_node_ref();
    let canvas = use_node_ref();
    {
        let motion = props.motion.clone();
        let stage = stage.clone();
        let canvas = canvas.clone();
        use_effect_with((), move |()| motion.attach(stage, canvas));
    }
    let screen = &props.screen;
    let has_rows = has_partition_rows(screen);
    let has_send_form = has_rows && ui.guide.shows(Control::SendForm);
    let topics = screen.topics.iter().filter(|topic| has_send_form && !topic.internal);
    let form_topics: Vec<_> = topics.map(|topic| (topic.name.clone(), topic.partitions.len())).collect();
    // The producer behind the form and the dialog has no topic.
    let has_card =
        |producer: &Producer| !ui.guide.is_limited || !producer.topic.is_empty() || producer.belongs_to_program();
    let producers: Vec<_> = screen.producers.iter().filter(|producer| has_card(producer)).collect();
    let last_sent = screen.producers.iter().find_map(|producer| producer.last_sent.as_ref());
    let shows_transactions = !screen.transactions.is_empty() && (!ui.guide.is_limited || props.is_incident);
    let member_count: usize = screen.groups.iter().map(|group| group.members.len()).sum();
    // In a lesson, the learner must see the consumers' full cards, unless the rebalances need that room.
    let has_many_consumers =
        if ui.guide.is_limited { ui.guide.shows(Control::Rebalances) } else { screen.groups.len() >= 3 };
    let is_crowded = producers.len() >= 4 || has_many_consumers || screen.brokers().count() >= 5;
    let are_groups_foldable = is_crowded && member_count > MAX_UNFOLDED_MEMBERS;
    let has_other_cards = shows_transactions || !form_topics.is_empty() || screen.registry.is_some();
    let has_no_producers = props.running && producers.is_empty() && !has_other_cards;
    let expects_consumers = ui.guide.is_limited && ui.guide.shows(Control::AddConsumer);
    let has_no_consumers = props.running && screen.groups.is_empty() && !expects_consumers;
    let class = classes!(
        "stage",
        has_rows.then_some("with-rows"),
        is_crowded.then_some("crowded"),
        has_no_producers.then_some("no-producers"),
        has_no_consumers.then_some("no-consumers"),
    );
    html! {
        <div {class} ref={stage}>
            <div class="column clients producers">
                if props.has_view_switch { { view_switch(&ui, false) } }
                <header>
                    <h2><TermButton term="Producer" label="Producers" /></h2>
                    { add_button(&ui, Control::AddProducer, Dialog::NewProducer, "Add producer", has_no_producers) }
                </header>
                <div class="cards">
                    <>{ for producers.iter().map(|producer| producer_card(props, producer)) }</>
                    if !form_topics.is_empty() {
                        <SendForm topics={form_topics} last_sent={last_sent.cloned()} />
                    }
                </div>
                if shows_transactions {
                    <header><h2>{ "Transactional ids" }</h2></header>
                    <div class="cards">
                        { for screen.transactions.iter().map(|transaction| transaction_card(props, transaction)) }
                    </div>
                }
                if let Some(card) = screen.registry.clone() { <Registry {card} /> }
                { props.below_producers.clone() }
            </div>
            <ClusterMatrix screen={screen.clone()} selection={props.selection.clone()}
                show_internal={props.show_internal} running={props.running} tapes={props.tapes.clone()}
                jumps={props.jumps} />
            <div class="column clients consumers">
                <header>
                    <h2><TermButton term="Consumer" label="Consumers" /></h2>
                    { add_button(&ui, Control::AddConsumer, Dialog::NewConsumer, "Add consumer", has_no_consumers) }
                </header>
                <div class="cards">
                    <>{ for screen.groups.iter().map(|group| group_card(&ui, props, group, are_groups_foldable)) }</>
                </div>
                <button class="button plain slim" hidden={!ui.guide.shows(Control::AddProcessor)}
                    data-anchor="control:add-processor" onclick={ui.on_open(Dialog::NewProcessor)}
                    title="A processor reads one topic and writes to another, in transactions">
                    { "Add processor" }
                </button>
            </div>
            <canvas class="motion" ref={canvas} aria-hidden="true"></canvas>
        </div>
    }
}

/// Only the button of an empty column shows its whole `label`.
fn add_button(ui: &Ui, control: Control, dialog: Dialog, label: &'static str, is_column_empty: bool) -> Html {
    let text = if is_column_empty { label } else { "Add" };
    hideable_button(ui, control, dialog, text, Some(label))
}

fn producer_card(props: &StageProps, producer: &Rc<Producer>) -> Html {
    let selected = props.selection == Some(Selection::Producer { name: producer.name.clone() });
    html! { <ProducerCard key={&*producer.name} producer={producer.clone()} {selected} /> }
}

fn transaction_card(props: &StageProps, transaction: &Rc<Transaction>) -> Html {
    let selected = props.selection == Some(Selection::Transaction { id: transaction.id.clone() });
    html! { <TransactionCard key={&*transaction.id} transaction={transaction.clone()} {selected} /> }
}

fn group_card(ui: &Ui, props: &StageProps, group: &Rc<Group>, is_foldable: bool) -> Html {
    let selection = props.selection.clone();
    let rebalance = rebalance::recent(&props.screen, &group.id, &ui.guide);
    let lag = if group.members.is_empty() { props.screen.committed_lag(group) } else { 0 };
    html! { <GroupCard key={&*group.id} group={group.clone()} {selection} {rebalance} {lag} {is_foldable} /> }
}

/// The colour class of a group member. Its marks on the partitions have the same colour.
pub fn member_color(index: usize) -> String {
    format!("mark-{}", index % 6)
}
