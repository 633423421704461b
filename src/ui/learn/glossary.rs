//! The glossary, and the button that explains one of its terms.

use std::cell::Cell;
use std::rc::Rc;

use shore_base::SmallSort;
use shore_lesson::{Course, Term};
use yew::prelude::*;

use super::course::use_course;
use super::markdown::inline;
use crate::ui::browser;
use crate::ui::router::Link;
use crate::ui::site::Route;

#[derive(PartialEq, Properties)]
pub struct GlossaryProps {
    pub course: Rc<Course>,
}

#[component]
pub fn Glossary(props: &GlossaryProps) -> Html {
    let mut terms: Vec<&Term> = props.course.terms.iter().collect();
    terms.small_sort_by_key(|term| term.name.to_lowercase());
    html! {
        <>
            <header>
                <div>
                    <h2>{ "Glossary" }</h2>
                    <p class="muted">{ format!("{} terms, each with the lesson that shows it", terms.len()) }</p>
                </div>
            </header>
            { definitions(&props.course, &terms) }
        </>
    }
}

pub fn definitions(course: &Course, terms: &[&Term]) -> Html {
    html! {
        <dl class="glossary">
            { for terms.iter().map(|term| html! {
                <div key={&*term.name}>
                    <dt>{ &term.name }</dt><dd>{ inline(&term.definition) }{ lesson_link(course, term) }</dd>
                </div>
            }) }
        </dl>
    }
}

fn lesson_link(course: &Course, term: &Term) -> Html {
    let Some(entry) = course.lesson(&term.lesson).filter(|_| !browser::is_embedded()) else { return Html::default() };
    let route = Route::Lesson { name: entry.name.clone() };
    html! { <Link classes="more" to={route}>{ "Lesson: " }{ &entry.header.title }</Link> }
}

#[derive(PartialEq, Properties)]
pub struct TermProps {
    /// The name in the glossary.
    pub term: AttrValue,
    pub label: AttrValue,
}

thread_local! {
    static NEXT_ID: Cell<u32> = const { Cell::new(0) };
}

#[component]
pub fn TermButton(props: &TermProps) -> Html {
    let id = use_memo((), |()| format!("term-{}", NEXT_ID.replace(NEXT_ID.get() + 1)));
    let was_opened = use_state_eq(|| false);
    let content = match use_course(*was_opened).filter(|_| *was_opened) {
        None => Html::default(),
        Some(Err(reason)) => html! { { reason } },
        Some(Ok(course)) => course.term(&props.term).map_or_else(Html::default, |term| {
            html! { <><b>{ &term.name }</b><span>{ inline(&term.definition) }</span>{ lesson_link(&course, term) }</> }
        }),
    };
    let onclick = Callback::from(move |_| was_opened.set(true));
    html! {
        <>
            <button type="button" class="term" popovertarget={id.to_string()} style={format!("anchor-name:--{id}")}
                {onclick}>
                { props.label.clone() }
            </button>
            <span class="definition floating stack" popover="auto" id={id.to_string()} role="note"
                style={format!("position-anchor:--{id}")}>
                { content }
            </span>
        </>
    }
}
