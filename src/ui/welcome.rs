//! The card that offers three starting points on the first visit. It never takes the focus.

use shore_base::NodeId;
use shore_sim::{Action, NodeAction};
use shore_view::message::{NodeState, Screen};
use shore_view::state::{Msg, Tab};
use yew::prelude::*;
use yew_router::hooks::use_navigator;

use super::browser;
use super::context::use_ui;
use super::icons::{self, icon};
use super::site::Route;

const SEEN_KEY: &str = "kafka-shore welcomed";
const FIRST_LESSON: &str = "records-and-offsets";

#[derive(PartialEq, Properties)]
pub struct WelcomeProps {
    /// The card would cover what the visitor has opened.
    pub is_hidden: bool,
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
    let navigator = use_navigator().expect("the site has a router");
    let was_seen = use_state(|| browser::is_embedded() || browser::load(SEEN_KEY).is_some());
    // Without a leader, there is nothing to break yet.
    let Some(leader) = props.leader.filter(|_| !*was_seen && !props.is_hidden) else { return Html::default() };
    let close_and = |then: Box<dyn Fn()>| {
        let was_seen = was_seen.setter();
        Callback::from(move |_: MouseEvent| {
            browser::store(SEEN_KEY, Some("yes"));
            was_seen.set(true);
            then();
        })
    };
    let learn = close_and(Box::new(move || navigator.push(&Route::Lesson { name: FIRST_LESSON.to_owned() })));
    let kill = {
        let ui = ui.clone();
        close_and(Box::new(move || {
            ui.command(Action::Node(NodeId(leader), NodeAction::Kill));
            ui.send(Msg::ShowTab(Tab::Events));
        }))
    };
    let code = close_and(Box::new(move || ui.send(Msg::ShowTab(Tab::Code))));
    let ways = [
        (icons::BOOK, "Learn Kafka", "Begin with a short lesson on records.", learn),
        (icons::LIGHTNING, "Break this cluster", "Take a broker down and watch the leader election.", kill),
        (icons::CODE, "Run your code", "Write a producer or a consumer for this cluster.", code),
    ];
    html! {
        <section class="card welcome" aria-label="Welcome">
            <header>
                <h2>{ "Welcome to kafka-shore" }</h2>
                <button class="button plain icon" aria-label="Hide the welcome card"
                    onclick={close_and(Box::new(|| {}))}>
                    { icon(icons::CLOSE) }
                </button>
            </header>
            <p>{ "This Kafka cluster runs in your browser tab. You can change anything and rewind afterwards." }</p>
            <>{ for ways.map(|(path, title, text, onclick)| html! {
                <button class="way" {onclick}>
                    { icon(path) }<span><b>{ title }</b><small>{ text }</small></span>
                </button>
            }) }</>
        </section>
    }
}
