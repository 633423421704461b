//! The card that leads a first visit to the first lesson. It never takes the focus.

use shore_base::NodeId;
use shore_page::state::{Msg, Tab};
use shore_sim::{Action, NodeAction};
use shore_view::message::{NodeState, Screen};
use yew::prelude::*;

use super::browser;
use super::context::use_ui;
use super::icons::{self, icon};
use super::learn::saved;
use super::router::{HistoryEntry, navigate};
use super::site::Route;

const SEEN_KEY: &str = "kafka-shore welcomed";
const FIRST_LESSON: &str = "records-and-offsets";

#[derive(PartialEq, Properties)]
pub struct WelcomeProps {
    /// The broker to kill.
    pub leader: Option<i32>,
}

/// A running broker that leads a partition.
pub fn leader(screen: &Screen) -> Option<i32> {
    let mut leaders = screen.topics.iter().flat_map(|topic| &topic.partitions).map(|partition| partition.leader);
    leaders.find(|&id| screen.node(id).is_some_and(|node| node.state == NodeState::Running))
}

#[component]
pub fn Welcome(props: &WelcomeProps) -> Html {
    let ui = use_ui();
    let was_seen = use_state(|| browser::is_embedded() || browser::load(SEEN_KEY).is_some());
    if *was_seen {
        return Html::default();
    }
    let leader = props.leader;
    let close_and = |then: Box<dyn Fn()>| {
        let was_seen = was_seen.setter();
        Callback::from(move |_: MouseEvent| {
            browser::store(SEEN_KEY, Some("yes"));
            was_seen.set(true);
            then();
        })
    };
    let learn = close_and(Box::new(move || {
        saved::set_follows_path(true);
        navigate(&Route::Lesson { name: FIRST_LESSON.to_owned() }, HistoryEntry::Push);
    }));
    let kill = {
        let ui = ui.clone();
        close_and(Box::new(move || {
            let Some(leader) = leader else { return };
            ui.command(Action::Node(NodeId(leader), NodeAction::Kill));
            ui.send(Msg::ShowTab(Tab::Events));
        }))
    };
    let code = close_and(Box::new(move || ui.send(Msg::ShowEditor(true))));
    let dismiss = close_and(Box::new(|| {}));
    html! {
        <section class="welcome" aria-label="Welcome">
            <p><b>{ "New to Kafka? " }</b>{ "This cluster runs in your tab, and you can rewind any change." }</p>
            <button class="button primary" onclick={learn}>{ icon(icons::BOOK) }{ "Take the first lesson" }</button>
            <button class="button plain way" disabled={leader.is_none()} onclick={kill}>
                { icon(icons::LIGHTNING) }{ "Break this cluster" }
            </button>
            <button class="button plain way" onclick={code}>{ icon(icons::CODE) }{ "Run your code" }</button>
            <button class="button plain icon" aria-label="Hide the welcome card" onclick={dismiss}>
                { icon(icons::CLOSE) }
            </button>
        </section>
    }
}
