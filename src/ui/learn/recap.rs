//! The last page of "Kafka in one hour": what to check, what to start from, and what to do next.

use std::rc::Rc;

use shore_lesson::code::{Endpoint, Program, Values};
use shore_lesson::{Check, Course, Kind, Library};
use shore_sim::Action;
use shore_view::text;
use yew::prelude::*;

use super::markdown::inline;
use super::{practice, saved};
use crate::ui::code::library::{library_select, use_library};
use crate::ui::code::listing::Listing;
use crate::ui::dialogs::CopyButton;
use crate::ui::icons::{self, icon};
use crate::ui::router::{Link, url_of_file};
use crate::ui::site::Route;
use crate::ui::{browser, editor, projects};

pub const TITLE: &str = "Kafka in one hour, on one page";
const CHECKLIST_TITLE: &str = "Before you go to production";
const CHECKED_KEY: &str = "kafka-shore checklist";
const PROJECT_NAME: &str = "A safe producer and consumer";
const PROJECT_SCRIPT: &str =
    "# Brokers: 3\nshore-script 1\ncreate-topic name=orders partitions=3 config.min.insync.replicas=2\n";
const BROKER_COMMAND: &str = "npx kafka-shore --topic orders:3";
const BROKER_GUIDE: &str = "docs/documents/Develop_a_service.html";
const SECONDS_PER_QUESTION: usize = 30;

#[derive(PartialEq, Properties)]
pub struct Props {
    pub course: Rc<Course>,
}

#[component]
pub fn Recap(Props { course }: &Props) -> Html {
    let library = use_library();
    let shown = use_state(|| 0);
    let values = course.recap.clients.iter().filter_map(|client| Values::of(client, |_| Endpoint::default()));
    let programs: Rc<[Rc<Program>]> = values.map(|values| Rc::new(course.program(library, &values))).collect();
    html! {
        <div class="recap">
            <header>{ progress(course) }<h2>{ TITLE }</h2></header>
            { checklist(course) }
            { programs_card(course, &programs, library, &shown) }
            <div class="next-steps stack">
                { practice_card(course) }
                { choice_card(course, library) }
                { sandbox_card(course, &programs, library) }
                { deeper_card(course) }
            </div>
        </div>
    }
}

fn progress(course: &Course) -> Html {
    let finished = saved::finished();
    let done: Vec<_> = course.path().filter(|entry| finished.contains(&entry.name)).collect();
    let total = course.path().count();
    if done.len() < total {
        return html! { <p class="muted">{ format!("{} of {total} done", done.len()) }</p> };
    }
    let lessons = done.iter().filter(|entry| entry.kind == Kind::Lesson).count();
    let summary = format!("{} and {} done", text::count(lessons, "lesson"), text::count(total - lessons, "challenge"));
    html! { <p class="group text-good">{ icon(icons::CHECK) }{ summary }</p> }
}

fn checklist(course: &Course) -> Html {
    let checks = &course.recap.checklist;
    let markdown: String = checks.iter().map(|check| format!("- [ ] {}. {}\n", check.title, check.reason)).collect();
    html! {
        <section class="card checklist" aria-label={CHECKLIST_TITLE}>
            <header><h3>{ CHECKLIST_TITLE }</h3><CopyButton label="Copy" text={markdown} /></header>
            <ul>{ for checks.iter().map(|check| check_row(course, check)) }</ul>
        </section>
    }
}

fn check_row(course: &Course, check: &Check) -> Html {
    let number = course.path().position(|entry| entry.name == check.lesson).unwrap_or(0) + 1;
    let title = check.title.clone();
    let onchange = move |event: Event| {
        let mut titles = checked_titles();
        titles.retain(|known| *known != title);
        if event.target_unchecked_into::<web_sys::HtmlInputElement>().checked() {
            titles.push(title.clone());
        }
        browser::store(CHECKED_KEY, Some(&titles.join("\n")));
    };
    html! {
        <li>
            <label>
                <input type="checkbox" checked={checked_titles().contains(&check.title)} {onchange} />
                <span><b>{ &check.title }</b><span class="muted">{ inline(&check.reason) }</span></span>
            </label>
            <Link to={Route::Lesson { name: check.lesson.clone() }}>{ format!("Lesson {number}") }</Link>
        </li>
    }
}

fn checked_titles() -> Vec<String> {
    browser::load(CHECKED_KEY).unwrap_or_default().lines().map(str::to_owned).collect()
}

fn programs_card(
    course: &Course,
    programs: &Rc<[Rc<Program>]>,
    library: Library,
    shown: &UseStateHandle<usize>,
) -> Html {
    let Some(program) = programs.get(**shown) else { return Html::default() };
    let tab = |(index, program): (usize, &Rc<Program>)| {
        let is_shown = index == **shown;
        let shown = shown.setter();
        html! {
            <button class="button slim" aria-pressed={is_shown.to_string()} onclick={move |_| shown.set(index)}>
                { &program.file_name }
            </button>
        }
    };
    let files = programs.clone();
    let download = move |_| {
        for program in files.iter() {
            browser::download(&program.file_name, program.source().as_bytes());
        }
    };
    html! {
        <section class="card safe-programs" aria-label={PROJECT_NAME}>
            <header><h3>{ PROJECT_NAME }</h3>{ library_select(library) }</header>
            <div class="file-tabs row">
                <div role="group" aria-label="Files">{ for programs.iter().enumerate().map(tab) }</div>
                <CopyButton label="Copy" text={program.source()} />
                <button class="button" onclick={download}>{ icon(icons::IMPORT) }{ "Download both files" }</button>
            </div>
            <Listing program={program.clone()} {library} />
            <footer>
                <ol class="small muted">
                    <li>
                        { "Start a broker, with Node.js: " }<code>{ BROKER_COMMAND }</code>{ " " }
                        if browser::has_documentation() {
                            <a href={url_of_file(BROKER_GUIDE)}>{ "How to get it" }</a>
                        }
                    </li>
                    <li><code>{ &program.install }</code></li>
                    <li>{ inline(course.how_to_run(library)) }</li>
                </ol>
            </footer>
        </section>
    }
}

fn practice_card(course: &Course) -> Html {
    let count = practice::waiting_questions(course).len();
    let minutes = (count * SECONDS_PER_QUESTION).div_ceil(60);
    html! {
        <section class="card next-practice" aria-label="Practice">
            <h3>{ "Next: Practice" }</h3>
            if count == 0 {
                <p class="muted">{ "No question is waiting today. Each finished lesson adds its questions." }</p>
                <Link to={Route::Learn} classes="more">{ "All lessons" }</Link>
            } else {
                <p class="count">{ format!("{} waiting", text::count(count, "question")) }</p>
                <p class="muted">{ format!("About {minutes} min. What you miss comes back tomorrow.") }</p>
                <Link to={Route::Practice} classes="button primary">{ "Start the practice" }</Link>
            }
        </section>
    }
}

fn choice_card(course: &Course, chosen: Library) -> Html {
    let advice = |library: Library| {
        html! { <p><b>{ library.name() }{ ". " }</b>{ inline(course.library_choice(library)) }</p> }
    };
    let others = Library::ALL.into_iter().filter(|library| *library != chosen);
    html! {
        <section class="card" aria-label="Which library?">
            <h3>{ "Which library?" }</h3>
            { advice(chosen) }
            <details><summary class="more">{ "The other libraries" }</summary>{ for others.map(advice) }</details>
        </section>
    }
}

/// If the editor cannot run the programs, the project has simulated clients with the same settings.
fn sandbox_card(course: &Course, programs: &[Rc<Program>], library: Library) -> Html {
    let can_run = library.runs_in_tab() && !(library.is_python() && editor::why_no_python().is_some());
    let mut script = PROJECT_SCRIPT.to_owned();
    let mut files = Vec::new();
    if can_run {
        files.extend(programs.iter().map(|program| (program.file_name.clone(), program.source())));
    } else {
        script.extend(course.recap.clients.iter().map(|client| format!("{}\n", Action::Add(client.clone()))));
    }
    let (title, description) = if can_run {
        ("Run the two programs", "They open as a new project, with three brokers to break.")
    } else {
        ("Try the two clients", "This page cannot run these programs, so a new project simulates them on 3 brokers.")
    };
    let open = move |_| projects::open_new(PROJECT_NAME, &script, &files);
    html! {
        <section class="card" aria-label={title} hidden={browser::is_embedded()}>
            <h3>{ title }</h3>
            <p class="muted">{ description }</p>
            <button class="more" onclick={open}>{ "Open in the sandbox" }</button>
        </section>
    }
}

fn deeper_card(course: &Course) -> Html {
    let suggestion = |(name, reason): &(String, String)| {
        let entry = course.lessons().chain(course.challenges()).find(|entry| entry.name == *name)?;
        let kind = if entry.kind == Kind::Lesson { "lesson" } else { "challenge" };
        Some(html! {
            <>
                <p class="muted">{ inline(reason) }</p>
                <Link to={Route::Lesson { name: name.clone() }} classes="more">
                    { format!("Take the {kind}, {} min", entry.header.minutes) }
                </Link>
            </>
        })
    };
    html! {
        <section class="card" aria-label="Go deeper">
            <h3>{ "Go deeper" }</h3>
            { for course.recap.next.iter().filter_map(suggestion) }
        </section>
    }
}
