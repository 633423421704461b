//! Everything under "Learn": the index, the columns of lessons and challenges, reviews, the glossary and the editor.

mod callouts;
pub mod challenge;
mod column;
mod course;
mod editor;
mod glossary;
mod incident;
mod index;
mod markdown;
mod path;
mod practice;
mod production;
mod recap;
mod review;
pub mod saved;

use std::rc::Rc;

use gloo::utils::window;
use shore_lesson::{Course, Kind, UnexplainedTerms};
use shore_page_model::protocol::Start;
use yew::prelude::*;

pub use self::column::LessonColumn;
pub use self::course::use_course;
pub use self::glossary::TermButton;
use super::app::Page;
use super::browser;
use super::header::{Bar, ThemeButton};
use super::site::{PageView, Route};

#[derive(PartialEq, Properties)]
pub struct LearnProps {
    pub route: Route,
    pub view: PageView,
}

/// The name prefix of a lesson from the editor. The rest of the name is the lesson's text, in base64.
const SHARED_LESSON_PREFIX: char = '~';

#[component]
pub fn Learn(LearnProps { route, view }: &LearnProps) -> Html {
    // The browser keeps the scroll position of the index, from which the other views are opened.
    use_effect_with((route.clone(), view.clone()), |(route, _)| {
        if *route != Route::Learn {
            window().scroll_to_with_x_and_y(0.0, 0.0);
        }
    });
    let course = use_course(true);
    // The page of a lesson does this itself, when its cluster runs.
    let title = match (&course, route) {
        (None, _) => None,
        (Some(Ok(course)), Route::Lesson { name }) if lesson_text(course, name).is_some() => None,
        (_, Route::Glossary) => Some("Kafka glossary"),
        (_, Route::Practice) => Some("Practice"),
        (_, Route::Recap) => Some(recap::TITLE),
        _ => Some("Learn Kafka on a running cluster"),
    };
    use_effect_with(title, |title| {
        if let Some(title) = title {
            browser::set_title(title);
            browser::finish_loading();
        }
    });
    let content = match (course, route) {
        (None, _) => html! { <p class="muted" role="status">{ "Loading the lessons" }</p> },
        (Some(Err(reason)), _) => html! { <p class="form-error tinted tone-bad" role="alert">{ reason }</p> },
        (Some(Ok(course)), Route::Lesson { name }) => match lesson_text(&course, name) {
            Some(file) => {
                return html! { <LessonPage key={&**name} name={name.clone()} {file} {course} view={view.clone()} /> };
            }
            None => html! {
                <>
                    <p class="form-error tinted tone-bad" role="alert">
                        { format!("There is no lesson \"{name}\". Choose one below.") }
                    </p>
                    <index::Index {course} />
                </>
            },
        },
        (Some(Ok(course)), Route::Review { chapter: id }) => match course.chapters.iter().position(|it| it.id == *id) {
            Some(chapter) => html! { <review::Review key={*id} {course} {chapter} /> },
            None => html! { <index::Index {course} /> },
        },
        (Some(Ok(course)), Route::Practice) => html! { <practice::Practice {course} /> },
        (Some(Ok(course)), Route::Recap) => html! { <recap::Recap {course} /> },
        (Some(Ok(course)), Route::Glossary) => html! { <glossary::Glossary {course} /> },
        (Some(Ok(course)), Route::Write) => html! { <editor::Editor {course} /> },
        (Some(Ok(course)), _) => html! { <index::Index {course} /> },
    };
    html! {
        <>
            <Bar><div class="group push"><ThemeButton /></div></Bar>
            <main class="learn" tabindex="-1">{ content }</main>
        </>
    }
}

fn lesson_text(course: &Course, name: &str) -> Option<Rc<str>> {
    let (name, _) = incident::split_seed(name);
    match name.strip_prefix(SHARED_LESSON_PREFIX) {
        Some(encoded) => Some(String::from_utf8_lossy(&browser::from_base64(encoded)).into()),
        None => course.lesson(name).map(|entry| entry.file.as_str().into()),
    }
}

#[derive(PartialEq, Properties)]
struct LessonProps {
    name: AttrValue,
    file: Rc<str>,
    course: Rc<Course>,
    view: PageView,
}

#[component]
fn LessonPage(props: &LessonProps) -> Html {
    // The saved run changes while the lesson is open. Read it only once, so that the lesson does not restart.
    let start = use_memo((), |()| {
        let file = props.file.clone();
        let saved = saved::run(&props.name);
        let (_, seed) = incident::split_seed(&props.name);
        match Kind::of(&file) {
            Kind::Incident => seed.map(|seed| Start::Incident { file, seed, saved }),
            Kind::Lesson | Kind::Challenge => Some(Start::Lesson { file, saved }),
        }
    });
    let (name, _) = incident::split_seed(&props.name);
    let unexplained_terms = use_memo((), |()| UnexplainedTerms::of(&props.course, name));
    match (*start).clone() {
        Some(start) => html! {
            <Page {start} view={props.view.clone()} lesson={props.name.clone()} {unexplained_terms} />
        },
        None => html! { <incident::ChooseSeed name={props.name.clone()} /> },
    }
}
