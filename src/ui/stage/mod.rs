//! The stage: producers on the left, the brokers with their partitions in the middle, consumers on the right.

mod cluster;
mod groups;
pub mod member_grid;
mod overview;
mod partition_row;
mod producers;
pub mod rebalance;
mod registry;
mod replica;
pub mod send_form;
pub mod share_group;
mod topic_list;
pub mod zone;

use std::rc::Rc;

use shore_lesson::Control;
use shore_page_model::state::{Selection, TopicChoice};
use shore_view::message::{Group, Producer, Screen, Transaction};
use shore_view::text;
use yew::prelude::*;

pub use self::cluster::rolling_restart;
use self::cluster::{ClusterMatrix, has_partition_rows};
use self::groups::GroupCard;
pub use self::producers::RateControl;
use self::producers::{ProducerCard, TransactionCard};
use self::registry::Registry;
use self::send_form::SendForm;
use self::topic_list::{other_groups, other_producers, topic_list};
use super::context::{Ui, use_ui};
use super::learn::TermButton;
use super::live::source;
use super::measure::use_size;
use super::motion::Motion;

#[derive(PartialEq, Properties)]
pub struct StageProps {
    pub screen: Screen,
    pub selection: Option<Selection>,
    pub show_internal: bool,
    pub motion: Motion,
    pub running: bool,
    pub jumps: u32,
    pub topic_choice: TopicChoice,
}

/// With more consumers on a crowded stage, their groups are folded.
const MAX_UNFOLDED_MEMBERS: usize = 6;

/// On a narrower stage, the clients stay in their columns.
const MIN_BANDS_WIDTH: f64 = 1_000.0;

#[component]
pub fn Stage(props: &StageProps) -> Html {
    let selected_key = use_state_eq(|| None);
    let ui = use_ui();
    let stage = use_node_ref();
    let canvas = use_node_ref();
    {
        let motion = props.motion.clone();
        let stage = stage.clone();
        let canvas = canvas.clone();
        use_effect_with((), move |()| motion.attach(stage, canvas));
    }
    // The texts of a lesson point at all its topics.
    let excerpt = props.topic_choice.excerpt(&props.screen).filter(|_| !ui.guide.is_limited);
    let screen = excerpt.as_ref().map_or(&props.screen, |excerpt| &excerpt.screen);
    let has_rows = has_partition_rows(screen, &ui.guide);
    let has_send_form = has_rows && ui.guide.shows(Control::SendForm) && source().sends_records();
    let topics = screen.topics.iter().filter(|topic| has_send_form && !topic.internal);
    let form_topics: Vec<_> = topics.map(|topic| (topic.name.clone(), topic.partitions.len())).collect();
    // The producer behind the form and the dialog has no topic.
    let has_card =
        |producer: &Producer| !ui.guide.is_limited || !producer.topic.is_empty() || producer.belongs_to_program();
    let (width, _) = use_size(&stage);
    let has_bands = width >= MIN_BANDS_WIDTH && excerpt.is_none() && !has_rows && can_have_bands(screen, &ui);
    let is_in_band = |zone: &Option<Rc<str>>| has_bands && zone.is_some();
    let producers: Vec<_> = screen.producers.iter().filter(|it| has_card(it) && !is_in_band(&it.zone)).collect();
    let has_own_card =
        |group: &&Rc<Group>| group.members.is_empty() || !group.members.iter().all(|it| is_in_band(&it.zone));
    let groups = screen.groups.iter().filter(has_own_card);
    let last_sent = screen.producers.iter().find_map(|producer| producer.last_sent.as_ref());
    let shows_transactions = !screen.transactions.is_empty() && (!ui.guide.is_limited || ui.guide.is_incident);
    let member_count: usize = screen.groups.iter().map(|group| group.members.len()).sum();
    // In a lesson, the learner must see the consumers' full cards, unless the rebalances need that room.
    let groups_with_several_members = screen.groups.iter().filter(|group| group.members.len() > 1).count();
    let has_many_groups = screen.groups.len() >= 3 || groups_with_several_members >= 2;
    let has_many_consumers = if ui.guide.is_limited { ui.guide.shows(Control::Rebalances) } else { has_many_groups };
    let is_crowded = producers.len() >= 4 || has_many_consumers || screen.brokers().count() >= 5;
    let are_groups_foldable = is_crowded && member_count > MAX_UNFOLDED_MEMBERS;
    let has_other_cards = shows_transactions || !form_topics.is_empty() || screen.registry.is_some();
    let has_no_producers = props.running && !props.screen.producers.iter().any(|it| has_card(it)) && !has_other_cards;
    let expects_consumers = ui.guide.is_limited && ui.guide.shows(Control::AddConsumer);
    // The empty column keeps its place during the start, when consumers may still appear.
    let awaits_consumers = !props.running && ui.guide.explains("consumer");
    let has_no_consumers = !awaits_consumers && props.screen.groups.is_empty() && !expects_consumers;
    let class = classes!(
        "stage",
        excerpt.is_some().then_some("with-list"),
        has_rows.then_some("with-rows"),
        has_bands.then_some("with-bands"),
        is_crowded.then_some("crowded"),
        has_no_producers.then_some("no-producers"),
        has_no_consumers.then_some("no-consumers"),
    );
    html! {
        <div {class} ref={stage}>
            if let Some(excerpt) = &excerpt {
                { topic_list(&props.screen, &excerpt.selected, &props.topic_choice.pinned) }
            }
            <div class="column clients producers stack">
                <header><h2><TermButton term="Producer" label="Producers" /></h2></header>
                <div class="cards stack">
                    <>{ for producers.iter().map(|producer| producer_card(&props.selection, producer)) }</>
                    if !form_topics.is_empty() {
                        <SendForm topics={form_topics} last_sent={last_sent.cloned()} />
                    }
                </div>
                if shows_transactions { { transactions(props) } }
                if let Some(card) = screen.registry.clone() { <Registry {card} /> }
                if let Some(excerpt) = &excerpt { { other_producers(&ui, &excerpt.other_producers) } }
            </div>
            <ClusterMatrix screen={screen.clone()} selection={props.selection.clone()}
                show_internal={props.show_internal} running={props.running} selected_key={selected_key.clone()}
                jumps={props.jumps} {has_bands}
                listed_topic={excerpt.as_ref().map(|excerpt| excerpt.selected.clone())} />
            <div class="column clients consumers stack">
                <header><h2><TermButton term="Consumer" label="Consumers" /></h2></header>
                <div class="cards stack">
                    <>{ for groups.map(|group| group_card(&ui, props, group, are_groups_foldable)) }</>
                </div>
                if let Some(excerpt) = &excerpt { { other_groups(&ui, &props.screen, &excerpt.other_groups) } }
            </div>
            <canvas class="motion" ref={canvas} aria-hidden="true"></canvas>
        </div>
    }
}

/// The texts of a lesson point at the full cards of its clients, and real clients have no zones.
fn can_have_bands(screen: &Screen, ui: &Ui) -> bool {
    let has_zones = screen.zones.len() > 1 && screen.brokers().all(|broker| broker.zone.is_some());
    has_zones && !ui.guide.is_limited && source().sees_inside_clients()
}

/// The cards of all clients, for a figure that is about them.
pub fn client_cards(screen: &Screen, selection: &Option<Selection>) -> Html {
    let producers = screen.producers.iter().filter(|producer| !producer.topic.is_empty());
    let group_card = |group: &Rc<Group>| {
        html! {
            <GroupCard key={&*group.id} group={group.clone()} selection={selection.clone()} rebalance={None}
                lag={screen.lag(group)} is_foldable=false />
        }
    };
    html! {
        <div class="client-cards" role="group" aria-label="Clients">
            <>{ for producers.map(|producer| producer_card(selection, producer)) }</>
            <>{ for screen.groups.iter().map(group_card) }</>
        </div>
    }
}

fn producer_card(selection: &Option<Selection>, producer: &Rc<Producer>) -> Html {
    let selected = *selection == Some(Selection::Producer { name: producer.name.clone() });
    html! { <ProducerCard key={&*producer.name} producer={producer.clone()} {selected} /> }
}

/// Spring has a transactional id for each producer of a pool, so those of real clients are folded.
fn transactions(props: &StageProps) -> Html {
    let all = &props.screen.transactions;
    let cards = html! { <div class="cards stack">{ for all.iter().map(|it| transaction_card(props, it)) }</div> };
    html! {
        if source().has_real_load() {
            <details class="transactional-ids">
                <summary>{ text::count(all.len(), "transactional id") }</summary>
                { cards }
            </details>
        } else {
            <header><h2>{ "Transactional ids" }</h2></header>
            { cards }
        }
    }
}

fn transaction_card(props: &StageProps, transaction: &Rc<Transaction>) -> Html {
    let selected = props.selection == Some(Selection::Transaction { id: transaction.id.clone() });
    html! { <TransactionCard key={&*transaction.id} transaction={transaction.clone()} {selected} /> }
}

fn group_card(ui: &Ui, props: &StageProps, group: &Rc<Group>, is_foldable: bool) -> Html {
    let selection = props.selection.clone();
    let rebalance = rebalance::recent(&props.screen, &group.id, &ui.guide);
    let lag = props.screen.lag(group);
    html! { <GroupCard key={&*group.id} group={group.clone()} {selection} {rebalance} {lag} {is_foldable} /> }
}

/// The colour class of a group member. Its marks on the partitions have the same colour.
pub fn member_color(index: usize) -> String {
    format!("mark-{}", index % 6)
}
