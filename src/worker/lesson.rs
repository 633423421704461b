//! Converts lessons into messages for the page.

use std::rc::Rc;

use shore_lesson::{Lesson, Progress};
use shore_view::message;

pub fn find(name: &str) -> Result<Lesson, String> {
    let text = shore_lesson::find(name).ok_or_else(|| format!("there is no lesson \"{name}\""))?;
    Lesson::parse(text).map_err(|error| error.to_string())
}

pub fn text(lesson: &Lesson) -> message::Lesson {
    let strings = |strings: &[String]| strings.iter().map(|text| text.as_str().into()).collect::<Vec<Rc<str>>>();
    let step = |step: &shore_lesson::Step| message::LessonStep {
        text: strings(&step.text),
        prediction: step.prediction.as_ref().map(|prediction| message::Prediction {
            question: prediction.question.as_str().into(),
            answers: strings(&prediction.answers),
            correct: prediction.right,
        }),
    };
    message::Lesson {
        title: lesson.title.as_str().into(),
        steps: lesson.steps.iter().map(step).collect(),
        hints: strings(&lesson.hints),
        end: strings(&lesson.end),
    }
}

pub fn progress(progress: &Progress) -> message::Progress {
    let goals = progress.goals().iter().map(|goal| (goal.is_met, goal.text.as_str().into()));
    message::Progress { step: progress.step(), goals: goals.collect() }
}
