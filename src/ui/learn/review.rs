//! The questions at the end of a chapter.

use std::rc::Rc;

use shore_lesson::{Course, Question};
use yew::prelude::*;
use yew_router::components::Link;

use super::markdown::inline;
use super::saved;
use crate::ui::site::Route;

#[derive(PartialEq, Properties)]
pub struct ReviewProps {
    pub course: Rc<Course>,
    /// The index of the chapter.
    pub chapter: usize,
}

/// The name under which a chapter's review is saved as finished.
pub fn review_name(chapter: usize) -> String {
    format!("review-{}", chapter + 1)
}

#[component]
pub fn Review(props: &ReviewProps) -> Html {
    let chapter = &props.course.chapters[props.chapter];
    let chosen = use_state(|| vec![None; chapter.review.len()]);
    let correct =
        chapter.review.iter().zip(&*chosen).filter(|(it, chosen)| **chosen == Some(it.choice.correct)).count();
    use_effect_with((props.chapter, correct == chapter.review.len()), |&(chapter, is_finished)| {
        if is_finished {
            saved::add_finished(&[&review_name(chapter)]);
        }
    });
    let next_chapter = props.course.chapters.get(props.chapter + 1);
    let next = match chapter.challenges.first() {
        Some(challenge) => Some(("the challenge", challenge)),
        None => next_chapter.and_then(|next| Some((next.title.as_str(), next.lessons.first()?))),
    };
    html! {
        <div class="review">
            <header><div><p class="chapter-name">{ &chapter.title }</p><h2>{ "Review" }</h2></div></header>
            <>{ for chapter.review.iter().enumerate().map(|(index, it)| question(index, it, &chosen)) }</>
            <footer class="group">
                <p role="status">{ format!("{correct} of {} correct", chapter.review.len()) }</p>
                <Link<Route> to={Route::Learn} classes="button">{ "All lessons" }</Link<Route>>
                if let Some((title, first)) = next {
                    <Link<Route> to={Route::Lesson { name: first.name.clone() }} classes="button primary">
                        { "Next: " }{ title }
                    </Link<Route>>
                }
            </footer>
        </div>
    }
}

fn question(index: usize, question: &Question, chosen: &UseStateHandle<Vec<Option<usize>>>) -> Html {
    let answer = |(number, text): (usize, &String)| {
        let checked = chosen[index] == Some(number);
        let chosen = chosen.clone();
        let onchange = Callback::from(move |_| {
            let mut all = (*chosen).clone();
            all[index] = Some(number);
            chosen.set(all);
        });
        let name = format!("question-{index}");
        html! { <label><input type="radio" {name} {checked} {onchange} /><span>{ inline(text) }</span></label> }
    };
    html! {
        <fieldset class="prediction">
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
    html! { <p class={classes!("verdict", tone)}><b>{ verdict }</b>{ inline(&question.explanations[answer]) }</p> }
}
