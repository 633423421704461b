//! The index of all lessons.

use gloo::file::futures::read_as_text;
use shore_lesson::{Chapter, LESSONS, chapters, title};
use web_sys::HtmlInputElement;
use yew::prelude::*;
use yew_router::components::Link;

use super::figures::figure;
use super::{done, inline_markup};
use crate::ui::browser;
use crate::ui::header::{Bar, ThemeButton};
use crate::ui::icons::icon;
use crate::ui::site::Route;

/// The finished lessons, one per line.
const FILE: &str = "kafka-shore-lessons.txt";

#[component]
pub fn Chapters() -> Html {
    let import_status = use_state(String::new);
    let done = use_memo(import_status.clone(), |_| done::all());
    let save = Callback::from(|_: MouseEvent| browser::download(FILE, done::all().join("\n").as_bytes()));
    let load = {
        let import_status = import_status.clone();
        Callback::from(move |event: Event| {
            let input: HtmlInputElement = event.target_unchecked_into();
            let (file, import_status) = (input.files().and_then(|files| files.get(0)), import_status.clone());
            input.set_value("");
            wasm_bindgen_futures::spawn_local(async move {
                let Some(file) = file else { return };
                let text = read_as_text(&file.into()).await.unwrap_or_default();
                let lessons = LESSONS.iter().map(|(name, _)| *name);
                let names: Vec<&str> =
                    lessons.filter(|name| text.split_whitespace().any(|entry| entry == *name)).collect();
                done::add_all(&names);
                import_status.set(match names.len() {
                    0 => "This file contains no lessons.".to_owned(),
                    count => format!("Loaded {count}."),
                });
            });
        })
    };
    let next = LESSONS.iter().find(|(name, _)| !done.iter().any(|entry| entry == name));
    let count = LESSONS.iter().filter(|(name, _)| done.iter().any(|entry| entry == name)).count();
    html! {
        <>
            <Bar><div class="group push"><ThemeButton /></div></Bar>
            <main class="learn">
                <h2>{ "Learn Kafka on a running cluster" }</h2>
                <p class="muted">{ "Each lesson runs a cluster of its own and checks what you do. Your sandbox stays as it is." }</p>
                if let Some((name, text)) = next {
                    <section class="card next-lesson" aria-label="Next lesson">
                        <div>
                            <p class="small muted">{ chapter_label(name) }</p>
                            <h3>{ inline_markup(title(text)) }</h3>
                        </div>
                        <Link<Route> to={Route::Lesson { name: (*name).to_owned() }} classes="button primary">
                            { if count == 0 { "Start" } else { "Continue" } }
                        </Link<Route>>
                    </section>
                }
                <div class="group progress small muted">
                    <p>{ format!("{count} of {} lessons done, saved in this browser", LESSONS.len()) }</p>
                    <button class="button plain slim" onclick={save}>{ "Save to a file" }</button>
                    <label class="button plain slim">{ "Load from a file" }<input class="sr-only" type="file" accept=".txt" onchange={load} /></label>
                    <span role="status">{ (*import_status).clone() }</span>
                </div>
                <div class="chapters">
                    { for chapters().map(|chapter| chapter_card(&chapter, &done)) }
                </div>
            </main>
        </>
    }
}

/// A label with the chapter of a lesson and its number in that chapter.
pub fn chapter_label(lesson: &str) -> Option<String> {
    chapters().find_map(|Chapter { title, lessons }| {
        let index = lessons.iter().position(|(name, _)| *name == lesson)?;
        Some(format!("{title}, lesson {} of {}", index + 1, lessons.len()))
    })
}

fn chapter_card(chapter: &Chapter, done: &[String]) -> Html {
    let total = chapter.lessons.len();
    let finished = chapter.lessons.iter().filter(|(name, _)| done.iter().any(|entry| entry == name)).count();
    html! {
        <section class="chapter" key={chapter.title}>
            { figure(chapter.title) }
            <header style={format!("--done:{}%", finished * 100 / total)}>
                <h3>{ chapter.title }</h3>
                <span class="small muted">{ if finished > 0 { format!("{finished} of {total}") } else { total.to_string() } }</span>
            </header>
            <ol>
                { for chapter.lessons.iter().map(|(name, text)| {
                    let is_done = done.iter().any(|entry| entry == name);
                    html! {
                        <li key={*name} class={classes!(is_done.then_some("met"))}>
                            <Link<Route> to={Route::Lesson { name: (*name).to_owned() }}>
                                if is_done { { icon(super::lesson::CHECK) } } else { <i></i> }
                                <span>{ inline_markup(title(text)) }</span>
                                if is_done { <span class="sr-only">{ ", done" }</span> }
                            </Link<Route>>
                        </li>
                    }
                }) }
            </ol>
        </section>
    }
}
