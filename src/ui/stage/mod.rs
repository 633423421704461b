//! The stage: producers on the left, the brokers with their partitions in the middle, consumers on the right.

mod cluster;
mod groups;
mod producers;
pub mod rebalance;
mod replica;

use shore_view::model::Screen;
use shore_view::state::{Dialog, Selection};
use yew::prelude::*;

use self::cluster::ClusterMatrix;
use self::groups::GroupCard;
pub use self::producers::RateControl;
use self::producers::{ProducerCard, TransactionCard};
use super::context::use_ui;
use super::motion::Motion;

#[derive(PartialEq, Properties)]
pub struct StageProps {
    pub screen: Screen,
    pub selection: Option<Selection>,
    pub show_internal: bool,
    pub motion: Motion,
    pub running: bool,
}

#[component]
pub fn Stage(props: &StageProps) -> Html {
    let ui = use_ui();
    let (stage, canvas) = (use_node_ref(), use_node_ref());
    {
        let (motion, stage, canvas) = (props.motion.clone(), stage.clone(), canvas.clone());
        use_effect_with((), move |()| motion.attach(stage, canvas));
    }
    let screen = &props.screen;
    html! {
        <div class="stage" ref={stage}>
            <div class="column clients">
                <header>
                    <h2>{ "Producers" }</h2>
                    <button class="button slim" onclick={ui.on_open(Dialog::NewProducer)} aria-label="Add producer">{ "Add" }</button>
                </header>
                <div class="cards">
                    <>{ for screen.producers.iter().map(|producer| html! {
                        <ProducerCard key={&*producer.name} producer={producer.clone()}
                            selected={props.selection == Some(Selection::Producer { name: producer.name.clone() })} />
                    }) }</>
                    if props.running && screen.producers.is_empty() {
                        <p class="empty-state">{ "No producers. Add one, or send a record yourself." }</p>
                    }
                </div>
                if !screen.transactions.is_empty() {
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
                running={props.running} />
            <div class="column clients">
                <header>
                    <h2>{ "Consumers" }</h2>
                    <button class="button slim" onclick={ui.on_open(Dialog::NewMember)} aria-label="Add consumer">{ "Add" }</button>
                </header>
                <div class="cards">
                    <>{ for screen.groups.iter().map(|group| html! {
                        <GroupCard key={&*group.id} group={group.clone()} selection={props.selection.clone()}
                            rebalance={rebalance::recent(screen, &group.id)} />
                    }) }</>
                    if props.running && screen.groups.is_empty() {
                        <p class="empty-state">{ "No consumers. Add one to read a topic." }</p>
                    }
                </div>
                <button class="button plain slim" onclick={ui.on_open(Dialog::NewProcessor)}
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
