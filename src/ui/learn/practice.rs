//! Practice: the questions and the challenge that are due. `crates/lesson/src/practice.rs` has the intervals.

use std::rc::Rc;

use js_sys::Date;
use shore_lesson::practice::{Card, Schedule};
use shore_lesson::{Choice, Course, Entry, Question};
use shore_view::text;
use yew::prelude::*;

use super::incident::split_seed;
use super::markdown::inline;
use super::{review, saved};
use crate::ui::router::Link;
use crate::ui::site::Route;

const QUESTIONS_PER_SET: usize = 5;

#[derive(PartialEq, Properties)]
pub struct PracticeProps {
    pub course: Rc<Course>,
}

/// One set of questions.
#[component]
pub fn Practice(props: &PracticeProps) -> Html {
    // An answered question is no longer due, but must stay on the page.
    let set = use_memo((), |()| due_questions(&props.course, &saved::practice()));
    let chosen = use_state(|| vec![None; set.len()]);
    let item = |(index, due): (usize, &DueQuestion)| {
        html! {
            <section class="prose">
                <h3 class="chapter-name">{ &due.origin }</h3>
                <>{ for due.card.context.iter().map(|line| html! { <p>{ inline(line) }</p> }) }</>
                { review::question(index, &due.card.source, &due.question, &chosen) }
                if chosen[index].is_some() && props.course.lesson(&due.card.source).is_some() {
                    <Link to={Route::Lesson { name: due.card.source.clone() }} classes="more">
                        { "See why in the lesson" }
                    </Link>
                }
            </section>
        }
    };
    let status = match set.len() {
        0 => "No question is due today.".to_owned(),
        count => format!("{} of {count} answered", chosen.iter().flatten().count()),
    };
    html! {
        <div class="review">
            <header>
                <div>
                    <h2>{ "Practice" }</h2>
                    <p class="muted">{ "If your first answer is wrong, the question comes back tomorrow." }</p>
                </div>
            </header>
            <>{ for set.iter().enumerate().map(item) }</>
            <footer class="group">
                <p role="status">{ status }</p>
                <Link to={Route::Learn} classes="button">{ "All lessons" }</Link>
            </footer>
        </div>
    }
}

/// The card in the index. It is hidden while nothing is due.
pub fn card(course: &Course) -> Html {
    let schedule = saved::practice();
    let questions = due_questions(course, &schedule);
    let mut challenges = schedule.due(today()).into_iter().filter(|card| card.is_challenge());
    let challenge = challenges.find_map(|card| Some(challenge_offer(course.lesson(&card.source)?, card)));
    if questions.is_empty() && challenge.is_none() {
        return Html::default();
    }
    html! {
        <section class="card practice" aria-label="Practice">
            <header><h3>{ "Practice" }</h3><small>{ "Due today" }</small></header>
            { questions_offer(&questions) }
            { challenge }
        </section>
    }
}

fn questions_offer(questions: &[DueQuestion]) -> Option<Html> {
    let first = questions.first()?;
    let prefix = if questions.iter().all(|due| due.origin == first.origin) { "From" } else { "The first is from" };
    let origin = format!("{prefix} {}, {}", first.origin, age(&first.card));
    Some(offer(&text::count(questions.len(), "question"), origin, Route::Practice, "Answer the questions"))
}

fn challenge_offer(entry: &Entry, card: &Card) -> Html {
    // Under another name, the challenge starts afresh, and the earlier solution is kept.
    let route = Route::Lesson { name: format!("{}.{}", entry.name, card.day) };
    let how = if card.successes == 0 { "solved with a hint" } else { "last solved" };
    offer(&entry.header.title, format!("Challenge, {how} {}", age(card)), route, "Solve it again")
}

fn offer(title: &str, origin: String, to: Route, label: &'static str) -> Html {
    html! {
        <div>
            <b>{ title }</b>
            <p class="small muted">{ origin }</p>
            <Link {to} classes="button slim">{ label }</Link>
        </div>
    }
}

fn age(card: &Card) -> String {
    format!("{} ago", text::count(today().saturating_sub(card.day) as usize, "day"))
}

struct DueQuestion {
    card: Card,
    /// The title of the chapter or the lesson.
    origin: String,
    question: Question,
}

/// Skips the cards whose questions the course no longer has.
fn due_questions(course: &Course, schedule: &Schedule) -> Vec<DueQuestion> {
    let resolve = |card: &Card| {
        let (origin, question) = course.find_question(&card.source, &card.question)?;
        Some(DueQuestion { card: card.clone(), origin: origin.to_owned(), question })
    };
    schedule.due(today()).into_iter().filter_map(resolve).take(QUESTIONS_PER_SET).collect()
}

pub fn record_answer(source: &str, question: &str, is_correct: bool) {
    saved::update_practice(|schedule| schedule.record(Card::new(source, question, today()), is_correct));
}

/// Opening the same result again changes nothing.
pub fn record_wrong_prediction(lesson: &str, prediction: &Choice, page: &str) {
    saved::update_practice(|schedule| {
        schedule.add(Card::new(lesson, &prediction.question, today()).with_context(page));
    });
}

pub fn record_solved_challenge(name: &str, has_used_hints: bool) {
    let (challenge, repetition) = split_seed(name);
    let card = Card::new(challenge, "", today());
    saved::update_practice(|schedule| {
        if repetition.is_some() {
            schedule.record(card, !has_used_hints);
        } else if has_used_hints {
            schedule.add(card);
        }
    });
}

/// The days since 1970, in the learner's time zone.
fn today() -> u32 {
    let now = Date::new_0();
    let local_minutes = now.get_time() / 60_000.0 - now.get_timezone_offset();
    (local_minutes / (24.0 * 60.0)) as u32
}
