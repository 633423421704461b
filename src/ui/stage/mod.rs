//! The stage: producers on the left, the brokers with their partitions in the middle, consumers on the right.

mod cluster;
mod groups;
mod overview;
mod partition_row;
mod producers;
pub mod rack;
pub mod rebalance;
mod replica;
mod send_form;

use shore_lesson::Control;
use shore_view::message::Screen;
use shore_view::state::{Dialog, Selection, Tapes};
use yew::prelude::*;

use self::cluster::{ClusterMatrix, has_partition_rows};
use self::groups::GroupCard;
pub use self::producers::RateControl;
use self::producers::{ProducerCard, TransactionCard};
use self::send_form::SendForm;
use super::context::use_ui;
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
    let topics = screen.topics.iter().filter(|topic| !topic.internal && has_rows && ui.guide.shows(Control::SendForm));
    let form_topics: Vec<_> = topics.map(|topic| (topic.name.clone(), topic.partitions.len())).collect();
    // The producer behind the form and the dialog has no topic.
    let producers: Vec<_> = screen
        .producers
        .iter()
        .filter(|it| !ui.guide.is_limited || !it.topic.is_empty() || it.belongs_to_program())
        .collect();
    let member_count: usize = screen.groups.iter().map(|group| group.members.len()).sum();
    // In a lesson, the cards of consumers are evidence, unless the rebalances need their room.
    let has_many_consumers =
        if ui.guide.is_limited { ui.guide.shows(Control::Rebalances) } else { screen.groups.len() >= 3 };
    let is_crowded = producers.len() >= 4 || has_many_consumers || screen.brokers().count() >= 5;
    let has_no_producers = props.running
        && producers.is_empty()
        && (screen.transactions.is_empty() || ui.guide.is_limited)
        && form_topics.is_empty();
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
                <header>
                    <h2><TermButton term="Producer" label="Producers" /></h2>
                    <button class="button slim" hidden={!ui.guide.shows(Control::AddProducer)} data-anchor="control:add-producer" onclick={ui.on_open(Dialog::NewProducer)} aria-label="Add producer">{ if has_no_producers { "Add producer" } else { "Add" } }</button>
                </header>
                <div class="cards">
                    <>{ for producers.iter().map(|&producer| html! {
                        <ProducerCard key={&*producer.name} producer={producer.clone()}
                            selected={props.selection == Some(Selection::Producer { name: producer.name.clone() })} />
                    }) }</>
                    if !form_topics.is_empty() {
                        <SendForm topics={form_topics} last_sent={screen.producers.iter().find_map(|producer| producer.last_sent.clone())} />
                    }
                </div>
                if !screen.transactions.is_empty() && !ui.guide.is_limited {
                    <header><h2>{ "Transactional ids" }</h2></header>
                    <div class="cards">
                        { for screen.transactions.iter().map(|transaction| html! {
                            <TransactionCard key={&*transaction.id} transaction={transaction.clone()}
                                selected={props.selection == Some(Selection::Transaction { id: transaction.id.clone() })} />
                        }) }
                    </div>
                }
            </div>
            <ClusterMatrix screen={screen.clone()} selection={props.selection.clone()} show_internal={props.show_internal}
                running={props.running} tapes={props.tapes.clone()} jumps={props.jumps} />
            <div class="column clients consumers">
                <header>
                    <h2><TermButton term="Consumer" label="Consumers" /></h2>
                    <button class="button slim" hidden={!ui.guide.shows(Control::AddConsumer)} data-anchor="control:add-consumer" onclick={ui.on_open(Dialog::NewConsumer)} aria-label="Add consumer">{ if has_no_consumers { "Add consumer" } else { "Add" } }</button>
                </header>
                <div class="cards">
                    <>{ for screen.groups.iter().map(|group| html! {
                        <GroupCard key={&*group.id} group={group.clone()} selection={props.selection.clone()}
                            rebalance={rebalance::recent(screen, &group.id, &ui.guide)} lag={if group.members.is_empty() { screen.committed_lag(group) } else { 0 }}
                            is_foldable={is_crowded && member_count > MAX_UNFOLDED_MEMBERS} />
                    }) }</>
                </div>
                <button class="button plain slim" hidden={!ui.guide.shows(Control::AddProcessor)} data-anchor="control:add-processor" onclick={ui.on_open(Dialog::NewProcessor)}
                    title="A processor reads one topic and writes to another, in transactions">{ "Add processor" }</button>
            </div>
            <canvas class="motion" ref={canvas} aria-hidden="true"></canvas>
        </div>
    }
}

/// The colour class of a group member. Its marks on the partitions have the same colour.
pub fn member_color(index: usize) -> String {
    format!("mark-{}", index % 6)
}
