//! The index of all lessons, and its search.

use std::rc::Rc;

use shore_lesson::{Chapter, Course, Entry, Kind};
use shore_view::text;
use web_sys::HtmlInputElement;
use yew::prelude::*;
use yew_router::components::Link;

use super::chapter_icons::chapter_icon;
use super::review::review_name;
use super::{glossary, saved};
use crate::ui::browser;
use crate::ui::icons::{self, icon};
use crate::ui::site::Route;

/// The file lists the finished lessons and reviews, one per line.
const PROGRESS_FILE_NAME: &str = "kafka-shore-lessons.txt";

#[derive(PartialEq, Properties)]
pub struct IndexProps {
    pub course: Rc<Course>,
}

#[component]
pub fn Index(props: &IndexProps) -> Html {
    let course = &props.course;
    let search = use_state(String::new);
    let import_status = use_state(String::new);
    let finished = saved::finished();
    let save =
        Callback::from(|_: MouseEvent| browser::download(PROGRESS_FILE_NAME, saved::finished().join("\n").as_bytes()));
    let load = browser::on_file_chosen({
        let course = course.clone();
        let import_status = import_status.setter();
        move |bytes| {
            let file = String::from_utf8_lossy(&bytes);
            let is_review = |name: &str| (0..course.chapters.len()).any(|chapter| review_name(chapter) == name);
            let names: Vec<&str> = file
                .split_whitespace()
                .map(shore_lesson::current_name)
                .filter(|name| course.lesson(name).is_some() || is_review(name))
                .collect();
            saved::add_finished(&names);
            import_status.set(match names.len() {
                0 => "This file contains no lessons.".to_owned(),
                _ => "Progress loaded.".to_owned(),
            });
        }
    });
    let oninput = {
        let search = search.setter();
        Callback::from(move |event: InputEvent| search.set(event.target_unchecked_into::<HtmlInputElement>().value()))
    };
    let count = course.lessons().filter(|entry| finished.contains(&entry.name)).count();
    let first_unfinished = course.lessons().find(|entry| !finished.contains(&entry.name));
    html! {
        <>
            <header>
                <div>
                    <h2>{ "Learn Kafka on a running cluster" }</h2>
                    <p class="muted">
                        { "Each lesson runs its own cluster and checks the result. Your sandbox stays as it is." }
                    </p>
                </div>
                <input type="search" aria-label="Search" placeholder="Search terms, symptoms, configs"
                    value={(*search).clone()} {oninput} />
                <Link<Route> to={Route::Glossary} classes="more">{ "Glossary" }</Link<Route>>
            </header>
            if search.trim().is_empty() {
                { first_unfinished.map(|entry| next_lesson(entry, count > 0)) }
                <div class="group progress small muted">
                    <p>{ format!("{count} of {} lessons done, saved in this browser", course.lessons().count()) }</p>
                    <span role="status">{ (*import_status).clone() }</span>
                    <button class="button plain slim" onclick={save}>{ "Save to a file" }</button>
                    <label class="button plain slim">
                        { "Load from a file" }<input class="sr-only" type="file" accept=".txt" onchange={load} />
                    </label>
                    <Link<Route> to={Route::Write} classes="button plain slim">{ "Write your own lesson" }</Link<Route>>
                </div>
                <div class="chapters">
                    { for course.chapters.iter().enumerate().map(|(index, it)| chapter(index, it, &finished)) }
                </div>
            } else {
                { results(course, &search, &finished) }
            }
        </>
    }
}

fn next_lesson(entry: &Entry, has_finished_any: bool) -> Html {
    let has_begun = has_finished_any || saved::run(&entry.name).is_some();
    html! {
        <section class="card next-lesson" aria-label="Next lesson">
            <div>
                <p class="small muted">{ &entry.header.chapter }</p>
                <h3>{ &entry.header.title }</h3>
                <p class="muted">{ &entry.header.question }</p>
            </div>
            <Link<Route> to={Route::Lesson { name: entry.name.clone() }} classes="button primary">
                { if has_begun { "Continue" } else { "Start" } }
            </Link<Route>>
        </section>
    }
}

fn chapter(index: usize, chapter: &Chapter, finished: &[String]) -> Html {
    let total = chapter.lessons.len();
    let done = chapter.lessons.iter().filter(|it| finished.contains(&it.name)).count();
    let questions = text::count(chapter.review.len(), "question");
    let is_reviewed = finished.contains(&review_name(index));
    html! {
        <section class="chapter">
            <header style={format!("--done:{}%", done * 100 / total.max(1))}>
                { chapter_icon(&chapter.title) }
                <h3>{ &chapter.title }</h3>
                <span class="small muted">{ format!("{done} of {total}") }</span>
            </header>
            <ol>
                <>{ for chapter.lessons.iter().map(|entry| lesson(entry, finished)) }</>
                { item(Route::Review { chapter: index + 1 }, ["Review", "", &questions], is_reviewed) }
            </ol>
            <ul class="challenges">{ for chapter.challenges.iter().map(|entry| lesson(entry, finished)) }</ul>
        </section>
    }
}

fn lesson(entry: &Entry, finished: &[String]) -> Html {
    let header = &entry.header;
    let route = Route::Lesson { name: entry.name.clone() };
    let kind = match entry.kind {
        Kind::Lesson => "",
        Kind::Challenge => "Challenge: ",
        Kind::Incident => "Incident: ",
    };
    let title = format!("{kind}{}", header.title);
    item(route, [&title, &header.question, &format!("{} min", header.minutes)], finished.contains(&entry.name))
}

fn item(route: Route, [title, subtitle, length]: [&str; 3], is_done: bool) -> Html {
    html! {
        <li>
            <Link<Route> to={route}>
                if is_done { { icon(icons::CHECK) } } else { <i></i> }
                <span><b>{ title.to_owned() }</b>{ " " }<small>{ subtitle.to_owned() }</small></span>
                <small>{ length.to_owned() }</small>
                if is_done { <span class="sr-only">{ ", done" }</span> }
            </Link<Route>>
        </li>
    }
}

/// The lessons, terms and configs that contain all words of the search.
fn results(course: &Course, search: &str, finished: &[String]) -> Html {
    let search = search.to_lowercase();
    let is_match = |text: &str| search.split_whitespace().all(|word| text.to_lowercase().contains(word));
    let terms = course.search_terms(&search);
    let lessons: Vec<Html> = course.search(&search).into_iter().map(|entry| lesson(entry, finished)).collect();
    let configs = course.lessons().flat_map(|entry| entry.configs.iter().map(move |config| (entry, config)));
    let config = |(entry, name): (&Entry, &str)| {
        item(
            Route::Lesson { name: entry.name.clone() },
            [name, &entry.header.title, ""],
            finished.contains(&entry.name),
        )
    };
    let configs: Vec<Html> =
        configs.filter(|(_, it)| is_match(&it.name)).map(|(entry, it)| config((entry, &it.name))).collect();
    let section = |count: usize, noun: &str, content: Html| {
        html! { <section class="chapter"><header><h3>{ text::count(count, noun) }</h3></header>{ content }</section> }
    };
    html! {
        <div class="chapters" role="region" aria-label="Results">
            { section(lessons.len(), "lesson", html! { <ol>{ for lessons }</ol> }) }
            { section(terms.len(), "glossary term", glossary::definitions(course, &terms)) }
            { section(configs.len(), "config", html! { <ol class="mono">{ for configs }</ol> }) }
        </div>
    }
}
