//! The large figure of a lesson, which takes the place of the brokers.

mod assignment;
mod rebalances;
mod segments;
mod sequence;

use shore_lesson::{Control, Figure};
use shore_view::state::{App, Dialog, Msg, Selection};
use yew::prelude::*;

pub use self::assignment::assignment_table;
use self::segments::Segments;
pub use self::sequence::sequence_diagram;
use super::context::Ui;
use super::elements::hideable_button;
use super::learn::ControlsSwitch;
use super::schemas::bytes::Formats;
use super::schemas::schemas;

const REFRESH_MILLIS: u64 = 200;

/// The switch between the figure and the brokers. Beside a figure, it also has buttons for what the stage would show.
pub fn figure_bar(ui: &Ui, app: &App) -> Html {
    let choice = |label: &'static str, shows_figure: bool| {
        let is_pressed = shows_figure != app.hides_figure;
        let onclick = ui.on_send(Msg::ShowFigure(shows_figure));
        html! { <button class="button slim" aria-pressed={is_pressed.to_string()} {onclick}>{ label }</button> }
    };
    html! {
        <div class="figure-bar">
            <div class="tabs" role="group" aria-label="View">
                { choice("Figure", true) }{ choice("Brokers", false) }
            </div>
            if !app.hides_figure {
                <>{ for item_buttons(ui, app) }</>
                { hideable_button(ui, Control::AddConsumer, Dialog::NewConsumer, "Add consumer", None) }
                { hideable_button(ui, Control::NewTopic, Dialog::NewTopic, "New topic", None) }
                <ControlsSwitch />
            }
        </div>
    }
}

pub fn figure(ui: &Ui, app: &App, figure: &Figure) -> Html {
    let drawing = match figure {
        Figure::Flow(_) => return Html::default(),
        Figure::Rebalances => rebalances::timelines(&app.screen, &ui.guide),
        Figure::Assignment(group) => assignment::figure(&app.screen, group),
        Figure::Sequence(filter) => sequence_diagram(app, filter.clone(), false),
        Figure::Subject(name) => schemas(app, Some(name.clone())),
        Figure::Bytes(topic) => html! {
            <Formats topic={topic.clone()} samples={app.samples.clone()} refresh={app.refresh_key(REFRESH_MILLIS)} />
        },
        Figure::Segments(topic) => html! {
            <Segments topic={topic.clone()} files={app.segments.clone()} refresh={app.refresh_key(REFRESH_MILLIS)} />
        },
    };
    let errors = app.screen.producers.iter().filter_map(|producer| {
        let text = format!("{}: {}", producer.name, producer.last_error.as_ref()?);
        Some(html! { <p class="error">{ text }</p> })
    });
    html! { <div class="large-figure">{ drawing }<>{ for errors }</></div> }
}

/// Each button opens a panel, and has the anchor that its item has on the stage.
fn item_buttons(ui: &Ui, app: &App) -> Vec<Html> {
    let screen = &app.screen;
    let mut items = Vec::new();
    for name in screen.producers.iter().filter(|it| !it.topic.is_empty()).map(|it| it.name.clone()) {
        items.push((format!("Producer {name}"), format!("client:{name}"), Selection::Producer { name }));
    }
    if matches!(app.figure(), Some(Figure::Segments(_))) {
        for name in screen.topics.iter().filter(|topic| !topic.internal).map(|topic| topic.name.clone()) {
            items.push((format!("Topic {name}"), format!("topic:{name}"), Selection::Topic { name }));
        }
    }
    for id in screen.brokers().filter(|_| ui.guide.shows(Control::Power)).map(|broker| broker.id) {
        items.push((format!("Broker {id}"), format!("broker:{id}"), Selection::Node { id }));
    }
    if ui.guide.shows(Control::Controllers) {
        items.push(("Controllers".to_owned(), "control:controllers".to_owned(), Selection::Quorum));
    }
    let button = |(label, anchor, selection): (String, String, Selection)| {
        html! { <button class="button slim" data-anchor={anchor} onclick={ui.on_select(selection)}>{ label }</button> }
    };
    items.into_iter().map(button).collect()
}
