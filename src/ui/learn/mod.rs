//! Lessons: their index, and the panel of the one that is open.

mod chapters;
mod done;
mod figures;
mod lesson;

pub use chapters::Chapters;
pub use lesson::LessonPanel;

use yew::prelude::*;

/// Renders inline markup: `` ` `` for code, and `*` for emphasis.
fn inline_markup(text: &str) -> Html {
    let parts = text.split('`').enumerate().map(|(index, part)| match index % 2 {
        1 => html! { <code>{ part }</code> },
        _ => emphasis(part),
    });
    html! { <>{ for parts }</> }
}

fn emphasis(text: &str) -> Html {
    let parts = text.split('*').enumerate().map(|(index, part)| match index % 2 {
        1 => html! { <em>{ part }</em> },
        _ => html! { { part } },
    });
    html! { <>{ for parts }</> }
}
