//! Practice: the questions and the challenge that are due. `crates/lesson/src/practice.rs` has the intervals.

use std::rc::Rc;

use gloo::utils::window;
use js_sys::Date;
use shore_lesson::practice::{Card, WaitingQuestion};
use shore_lesson::{Choice, Course, Entry, Question};
use shore_view::text;
use yew::prelude::*;

use super::incident::split_seed;
use super::{review, saved};
use crate::ui::router::Link;
use crate::ui::site::Route;

/// The questions of "Kafka in one hour" fit into one set.
const QUESTIONS_PER_SET: usize = 12;

#[derive(PartialEq, Properties)]
pub struct PracticeProps {
    pub course: Rc<Course>,
}

/// The waiting questions, one set at a time.
#[component]
pub fn Practice(props: &PracticeProps) -> Html {
    let number = use_state(|| 0_u32);
    let on_next = Callback::from({
        let number = number.clone();
        move |_| {
            number.set(*number + 1);
            window().scroll_to_with_x_and_y(0.0, 0.0);
        }
    });
    html! {
        <div class="review stack">
            <header>
                <div>
                    <h2>{ "Practice" }</h2>
                    <p class="muted">{ "If your first answer is wrong, the question comes back tomorrow." }</p>
                </div>
            </header>
            <QuestionSet key={*number} course={props.course.clone()} {on_next} />
        </div>
    }
}

#[derive(PartialEq, Properties)]
struct SetProps {
    course: Rc<Course>,
    on_next: Callback<MouseEvent>,
}

#[component]
fn QuestionSet(props: &SetProps) -> Html {
    // An answered question no longer waits, but must stay on the page.
    let waiting = use_memo((), |()| waiting_questions(&props.course));
    let set = &waiting[..waiting.len().min(QUESTIONS_PER_SET)];
    let chosen = use_state(|| vec![None; set.len()]);
    let item = |(index, WaitingQuestion { card, question }): (usize, &WaitingQuestion)| {
        html! {
            <section class="prose">
                <h3 class="chapter-name">{ lesson_title(&props.course, question) }</h3>
                { review::question(index, card, question, &chosen) }
                if chosen[index].is_some() {
                    <Link to={Route::Lesson { name: question.lesson.clone() }} classes="more">
                        { "See why in the lesson" }
                    </Link>
                }
            </section>
        }
    };
    let answered = chosen.iter().flatten().count();
    let status = match set.len() {
        0 => "No question is waiting. Finish a lesson, or come back on another day.".to_owned(),
        count => format!("{answered} of {count} answered"),
    };
    let remaining = waiting.len() - set.len();
    html! {
        <>
            <>{ for set.iter().enumerate().map(item) }</>
            <footer class="group">
                <p role="status">{ status }</p>
                <Link to={Route::Learn} classes="button">{ "All lessons" }</Link>
                if remaining > 0 {
                    <button class="button primary" disabled={answered < set.len()} onclick={&props.on_next}>
                        { format!("Next questions ({remaining} left)") }
                    </button>
                }
            </footer>
        </>
    }
}

/// The card in the index. It is hidden while nothing waits.
pub fn card(course: &Course) -> Html {
    let schedule = saved::practice();
    let questions = waiting_questions(course);
    let mut challenges = schedule.due(today()).into_iter().filter(|card| card.is_challenge());
    let challenge = challenges.find_map(|card| Some(challenge_offer(course.lesson(&card.source)?, card)));
    if questions.is_empty() && challenge.is_none() {
        return Html::default();
    }
    html! {
        <section class="card practice" aria-label="Practice">
            <header><h3>{ "Practice" }</h3><small>{ "Due today" }</small></header>
            { questions_offer(course, &questions) }
            { challenge }
        </section>
    }
}

fn questions_offer(course: &Course, questions: &[WaitingQuestion]) -> Option<Html> {
    let first = &questions.first()?.question;
    let has_one_lesson = questions.iter().all(|waiting| waiting.question.lesson == first.lesson);
    let prefix = if has_one_lesson { "From" } else { "The first is from" };
    let origin = format!("{prefix} {}", lesson_title(course, first)?);
    Some(offer(&text::count(questions.len(), "question"), origin, Route::Practice, "Answer the questions"))
}

fn lesson_title<'a>(course: &'a Course, question: &Question) -> Option<&'a str> {
    Some(&course.lesson(&question.lesson)?.header.title)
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

/// The questions that wait for the learner today.
pub fn waiting_questions(course: &Course) -> Vec<WaitingQuestion> {
    saved::practice().waiting_questions(course, &saved::finished(), today())
}

pub fn record_answer(card: &Card, is_correct: bool) {
    saved::update_practice(|schedule| schedule.record(Card::new(&card.source, &card.question, today()), is_correct));
}

/// Opening the same result again changes nothing.
pub fn record_wrong_prediction(lesson: &str, prediction: &Choice) {
    saved::update_practice(|schedule| {
        schedule.add(Card::new(lesson, &prediction.question, today()));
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
pub fn today() -> u32 {
    let now = Date::new_0();
    let local_minutes = now.get_time() / 60_000.0 - now.get_timezone_offset();
    (local_minutes / (24.0 * 60.0)) as u32
}
