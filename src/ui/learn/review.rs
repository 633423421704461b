//! The questions at the end of a chapter.

use std::rc::Rc;

use shore_lesson::practice::Card;
use shore_lesson::{Course, Question};
use yew::prelude::*;

use super::markdown::inline;
use super::{practice, saved};
use crate::ui::router::Link;
use crate::ui::site::Route;

#[derive(PartialEq, Properties)]
pub struct ReviewProps {
    pub course: Rc<Course>,
    /// The index of the chapter.
    pub chapter: usize,
}

#[component]
pub fn Review(props: &ReviewProps) -> Html {
    let chapter = &props.course.chapters[props.chapter];
    let chosen = use_state(|| vec![None; chapter.review.len()]);
    let correct =
        chapter.review.iter().zip(&*chosen).filter(|(it, chosen)| **chosen == Some(it.choice.correct)).count();
    let name = chapter.review_name();
    use_effect_with((name.clone(), correct == chapter.review.len()), |(name, is_finished)| {
        if *is_finished {
            saved::add_finished(&[name]);
        }
    });
    let next_chapter = props.course.chapters.get(props.chapter + 1);
    let next = match chapter.challenges.first() {
        Some(challenge) => Some(("the challenge", challenge)),
        None => next_chapter.and_then(|next| Some((next.title.as_str(), next.lessons.first()?))),
    };
    let item = |(index, asked): (usize, &Question)| {
        let card = Card::new(&name, &asked.choice.question, practice::today());
        question(index, &card, asked, &chosen)
    };
    html! {
        <div class="review stack">
            <header><div><p class="chapter-name">{ &chapter.title }</p><h2>{ "Review" }</h2></div></header>
            <>{ for chapter.review.iter().enumerate().map(item) }</>
            <footer class="group">
                <p role="status">{ format!("{correct} of {} correct", chapter.review.len()) }</p>
                <Link to={Route::Learn} classes="button">{ "All lessons" }</Link>
                if let Some((title, first)) = next {
                    <Link to={Route::Lesson { name: first.name.clone() }} classes="button primary">
                        { "Next: " }{ title }
                    </Link>
                }
            </footer>
        </div>
    }
}

/// The first answer counts for practice, under `card`.
pub fn question(index: usize, card: &Card, question: &Question, chosen: &UseStateHandle<Vec<Option<usize>>>) -> Html {
    let answer = |(number, text): (usize, &String)| {
        let is_chosen = chosen[index] == Some(number);
        let chosen = chosen.clone();
        let card = card.clone();
        let is_correct = number == question.choice.correct;
        let onclick = Callback::from(move |_| {
            if chosen[index].is_none() {
                practice::record_answer(&card, is_correct);
            }
            let mut all = (*chosen).clone();
            all[index] = Some(number);
            chosen.set(all);
        });
        // With radio buttons, the arrow keys would choose each answer on the way.
        html! { <button class="answer card" aria-pressed={is_chosen.to_string()} {onclick}>{ inline(text) }</button> }
    };
    html! {
        <fieldset class="prediction stack well">
            <legend>{ inline(&question.choice.question) }</legend>
            <>{ for question.choice.answers.iter().enumerate().map(answer) }</>
            <div role="status">
                if let Some(number) = chosen[index] {
                    { verdict(question, number) }
                }
            </div>
        </fieldset>
    }
}

fn verdict(question: &Question, answer: usize) -> Html {
    let is_correct = answer == question.choice.correct;
    let (tone, verdict) = if is_correct { ("tone-safe", "Correct. ") } else { ("tone-warning", "Not correct. ") };
    let explanation = question.explanations.get(answer).map(|text| inline(text));
    html! { <p class={classes!("verdict", "tinted", tone)}><b>{ verdict }</b>{ explanation }</p> }
}
