//! The index of all lessons, and its search.

use std::rc::Rc;

use shore_lesson::practice::Schedule;
use shore_lesson::{Chapter, Course, Entry, Kind};
use shore_view::text;
use web_sys::HtmlInputElement;
use yew::prelude::*;

use super::{glossary, path, practice, saved};
use crate::ui::browser;
use crate::ui::icons::{self, icon};
use crate::ui::router::Link;
use crate::ui::site::Route;

/// The file lists the finished lessons and reviews, one per line, and then the cards for practice.
const PROGRESS_FILE_NAME: &str = "kafka-shore-lessons.txt";

#[derive(PartialEq, Properties)]
pub struct IndexProps {
    pub course: Rc<Course>,
}

#[component]
pub fn Index(props: &IndexProps) -> Html {
    let course = &props.course;
    let search = use_state(String::new);
    let import_status = use_state(|| "");
    let finished = saved::finished();
    let load = browser::on_file_chosen({
        let course = course.clone();
        let import_status = import_status.setter();
        move |bytes| import_status.set(import_progress(&course, &String::from_utf8_lossy(&bytes)))
    });
    let oninput = {
        let search = search.setter();
        Callback::from(move |event: InputEvent| search.set(event.target_unchecked_into::<HtmlInputElement>().value()))
    };
    let numbered: Vec<(usize, &Chapter)> = (1..).zip(&course.chapters).collect();
    let parts = numbered.chunk_by(|(_, one), (_, other)| one.part == other.part);
    html! {
        <>
            <header>
                <div><h2>{ "Learn Kafka on a running cluster" }</h2></div>
                <input type="search" aria-label="Search" placeholder="Search terms, symptoms, configs"
                    value={(*search).clone()} {oninput} />
                <Link to={Route::Practice} classes="more">{ "Practice" }</Link>
                <Link to={Route::Glossary} classes="more">{ "Glossary" }</Link>
            </header>
            if search.trim().is_empty() {
                <div class="up-next row">{ path::card(course, &finished) }{ practice::card(course) }</div>
                <>{ for parts.map(|chapters| part(chapters, &finished)) }</>
                <div class="group progress small muted">
                    <p>{ Tally::of(course.lessons(), &finished).text() }{ " lessons done, saved in this browser" }</p>
                    <span role="status">{ *import_status }</span>
                    <button class="button plain slim" onclick={|_| export_progress()}>{ "Save as a file" }</button>
                    <label class="button plain slim">
                        { "Open a file" }<input class="sr-only" type="file" accept=".txt" onchange={load} />
                    </label>
                    <Link to={Route::Write} classes="button plain slim">{ "Write your own lesson" }</Link>
                </div>
            } else {
                { results(course, &search, &finished) }
            }
        </>
    }
}

fn part(chapters: &[(usize, &Chapter)], finished: &[String]) -> Html {
    let (_, first) = chapters[0];
    let tally = Tally::of(chapters.iter().flat_map(|(_, chapter)| &chapter.lessons), finished);
    html! {
        <section class="course-part" aria-label={first.part.clone()}>
            <header><h3>{ &first.part }</h3><p class="small muted">{ tally.text() }{ " done" }</p></header>
            <div>{ for chapters.iter().map(|(number, it)| chapter(*number, it, finished)) }</div>
        </section>
    }
}

fn chapter(number: usize, chapter: &Chapter, finished: &[String]) -> Html {
    let tally = Tally::of(chapter.lessons.iter(), finished);
    let is_reviewed = finished.contains(&chapter.review_name());
    html! {
        <section class="chapter">
            <header style={format!("--done:{}%", tally.done * 100 / tally.total.max(1))}>
                <h4><span>{ number }</span>{ " " }{ &chapter.title }</h4>
                if tally.done > 0 { <small>{ tally.text() }</small> }
            </header>
            <ol>{ for chapter.lessons.iter().map(|entry| lesson(entry, finished)) }</ol>
            <footer>
                <Link to={Route::Review { chapter: chapter.id }}>
                    { is_reviewed.then(|| icon(icons::CHECK)) }{ "Review" }{ done_note(is_reviewed) }
                </Link>
                if !chapter.challenges.is_empty() { { challenges(&chapter.challenges, finished) } }
            </footer>
        </section>
    }
}

fn challenges(entries: &[Entry], finished: &[String]) -> Html {
    let mut counts = Vec::new();
    for (kind, noun) in [(Kind::Challenge, "challenge"), (Kind::Incident, "incident")] {
        let count = entries.iter().filter(|entry| entry.kind == kind).count();
        counts.extend((count > 0).then(|| text::count(count, noun)));
    }
    let is_done = entries.iter().all(|entry| finished.contains(&entry.name));
    html! {
        <details>
            <summary>{ counts.join(", ") }{ is_done.then(|| icon(icons::CHECK)) }{ done_note(is_done) }</summary>
            <ul>{ for entries.iter().map(|entry| lesson(entry, finished)) }</ul>
        </details>
    }
}

fn lesson(entry: &Entry, finished: &[String]) -> Html {
    let language = entry.language().map(|language| format!(" ({language})")).unwrap_or_default();
    let question = format!("{} {}\u{a0}min", entry.header.question, entry.header.minutes);
    item(entry, full_title(entry) + &language, question, finished)
}

fn item(entry: &Entry, title: String, subtitle: String, finished: &[String]) -> Html {
    let is_done = finished.contains(&entry.name);
    html! {
        <li title={subtitle.clone()} onclick={|_| saved::set_follows_path(false)}>
            <Link to={Route::Lesson { name: entry.name.clone() }}>
                if is_done { { icon(icons::CHECK) } } else { <i></i> }
                <span><b>{ title }</b>{ " " }<small>{ subtitle }</small></span>
                { done_note(is_done) }
            </Link>
        </li>
    }
}

pub fn full_title(entry: &Entry) -> String {
    let kind = match entry.kind {
        Kind::Lesson => "",
        Kind::Challenge => "Challenge: ",
        Kind::Incident => "Incident: ",
    };
    format!("{kind}{}", entry.header.title)
}

/// The text alternative of a check mark, for screen readers.
pub fn done_note(is_done: bool) -> Html {
    html! { if is_done { <span class="sr-only">{ ", done" }</span> } }
}

struct Tally {
    done: usize,
    total: usize,
}

impl Tally {
    fn of<'a>(entries: impl Iterator<Item = &'a Entry> + Clone, finished: &[String]) -> Self {
        Self { total: entries.clone().count(), done: entries.filter(|entry| finished.contains(&entry.name)).count() }
    }

    fn text(&self) -> String {
        format!("{} of {}", self.done, self.total)
    }
}

fn export_progress() {
    let file = format!("{}\n{}", saved::finished().join("\n"), saved::practice());
    browser::download(PROGRESS_FILE_NAME, file.as_bytes());
}

/// Returns a message for the learner.
fn import_progress(course: &Course, file: &str) -> &'static str {
    let is_review = |name: &str| course.chapters.iter().any(|chapter| chapter.review_name() == name);
    let names = file.lines().map(str::trim).map(shore_lesson::current_name);
    let names: Vec<&str> = names.filter(|name| course.lesson(name).is_some() || is_review(name)).collect();
    let cards = Schedule::parse(file);
    if names.is_empty() && cards.is_empty() {
        return "This file contains no lessons.";
    }
    saved::add_finished(&names);
    saved::update_practice(|schedule| schedule.merge(cards));
    "Progress loaded."
}

/// The lessons, terms and configs that contain all words of the search.
fn results(course: &Course, search: &str, finished: &[String]) -> Html {
    let search = search.to_lowercase();
    let is_match = |text: &str| search.split_whitespace().all(|word| text.to_lowercase().contains(word));
    let terms = course.search_terms(&search);
    let lessons: Vec<Html> = course.search(&search).into_iter().map(|entry| lesson(entry, finished)).collect();
    let configs = course.lessons().flat_map(|entry| entry.configs.iter().map(move |config| (entry, config)));
    let configs: Vec<Html> = configs
        .filter(|(_, config)| is_match(&config.name))
        .map(|(entry, config)| item(entry, config.name.clone(), entry.header.title.clone(), finished))
        .collect();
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
