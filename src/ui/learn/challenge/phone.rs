//! The parts of a challenge that only a narrow screen shows, where one pane is visible at a time.

use shore_page_model::state::summary::topics::record_count;
use shore_page_model::state::{App, ChallengeMsg, ChallengePane, Msg};
use shore_view::message::Screen;
use shore_view::text;
use yew::prelude::*;

use crate::ui::context::Ui;
use crate::ui::elements::view_button;
use crate::ui::icons::{self, icon};

pub fn pane_tabs(ui: &Ui, app: &App) -> Html {
    let Some(challenge) = &app.challenge else { return Html::default() };
    let tab = |pane: ChallengePane| {
        view_button(ui, pane.name(), pane == challenge.pane, Msg::Challenge(ChallengeMsg::ShowPane(pane)))
    };
    html! {
        <nav class="tabs pane-tabs" aria-label="Parts of the challenge">
            { tab(ChallengePane::Task) }
            { tab(ChallengePane::Cluster) }
            { app.has_code().then(|| tab(ChallengePane::Code)) }
        </nav>
    }
}

/// The producers, topics and groups that the task is about.
pub fn cluster_summary(screen: &Screen) -> Html {
    let item = |name: &str, figure: String| html! { <p><b>{ name }</b><small>{ figure }</small></p> };
    let producers = screen.producers.iter().filter(|it| !it.topic.is_empty() && !it.belongs_to_program());
    let topics = screen.topics.iter().filter(|topic| !topic.internal);
    let columns: [Vec<Html>; 3] = [
        producers.map(|it| item(&it.name, format!("{} sent", text::format_number(it.counts.sent)))).collect(),
        topics.map(|it| item(&it.name, text::count(record_count(&it.partitions), "record"))).collect(),
        screen.groups.iter().map(|it| item(&it.id, screen.lag(it).map(|lag| lag.text()).unwrap_or_default())).collect(),
    ];
    let column = |items: Vec<Html>| html! { <>{ icon(icons::CHEVRON_RIGHT) }<div>{ for items }</div></> };
    let columns = columns.into_iter().filter(|items| !items.is_empty()).map(column);
    html! { <div class="cluster-summary group">{ for columns }</div> }
}
