//! The routes of the site. Each has a URL, so the back button and bookmarks work.

use std::rc::Rc;

use gloo::utils::window;
use shore_view::message::Start;
use yew::prelude::*;
use yew_router::prelude::*;

use super::app::{Page, PageView};
use super::learn::Chapters;

#[derive(Clone, Debug, PartialEq, Routable)]
pub enum Route {
    /// The cluster that is stored in this browser.
    #[at("/")]
    #[not_found]
    Sandbox,
    #[at("/learn")]
    Learn,
    #[at("/learn/:name")]
    Lesson { name: String },
    #[at("/learn/:name/topics")]
    LessonTopics { name: String },
    #[at("/learn/:name/topics/:topic")]
    LessonTopic { name: String, topic: String },
    #[at("/topics")]
    Topics,
    #[at("/topics/:topic")]
    Topic { topic: String },
    /// A cluster from a shared link. The script is in URL-safe base64.
    #[at("/shared/:brokers/:script")]
    Shared { brokers: i32, script: String },
    #[at("/shared/:brokers/:script/topics")]
    SharedTopics { brokers: i32, script: String },
    #[at("/shared/:brokers/:script/topics/:topic")]
    SharedTopic { brokers: i32, script: String, topic: String },
}

impl Route {
    /// The route that shows the brokers of the same cluster.
    pub fn cluster(self) -> Self {
        match self {
            Self::Topics | Self::Topic { .. } => Self::Sandbox,
            Self::LessonTopics { name } | Self::LessonTopic { name, .. } => Self::Lesson { name },
            Self::SharedTopics { brokers, script } | Self::SharedTopic { brokers, script, .. } => {
                Self::Shared { brokers, script }
            }
            route => route,
        }
    }

    /// The topics of the same cluster.
    pub fn topics(self) -> Self {
        match self.cluster() {
            Self::Lesson { name } => Self::LessonTopics { name },
            Self::Shared { brokers, script } => Self::SharedTopics { brokers, script },
            _ => Self::Topics,
        }
    }

    /// A topic of the same cluster.
    pub fn topic(self, topic: &str) -> Self {
        let topic = topic.to_owned();
        match self.cluster() {
            Self::Lesson { name } => Self::LessonTopic { name, topic },
            Self::Shared { brokers, script } => Self::SharedTopic { brokers, script, topic },
            _ => Self::Topic { topic },
        }
    }

    fn view(&self) -> PageView {
        match self {
            Self::Topics | Self::LessonTopics { .. } | Self::SharedTopics { .. } => PageView::Topics,
            Self::Topic { topic } | Self::LessonTopic { topic, .. } | Self::SharedTopic { topic, .. } => {
                PageView::Topic(topic.clone().into())
            }
            _ => PageView::Cluster,
        }
    }

    /// The URL that starts a cluster with this script.
    pub fn shared(brokers: i32, script: &str) -> String {
        let bytes: String = script.bytes().map(char::from).collect();
        let text = window().btoa(&bytes).unwrap_or_default();
        let text = text.replace('+', "-").replace('/', "_").replace('=', "");
        let page = window().location().href().unwrap_or_default();
        let route = Self::Shared { brokers, script: text }.to_path();
        format!("{}#{route}", page.split('#').next().unwrap_or_default())
    }
}

/// Decodes the script of a shared link. Returns an empty script if it is malformed, which the worker then reports.
fn decode_script(text: &str) -> Rc<str> {
    let text = window().atob(&text.replace('-', "+").replace('_', "/")).unwrap_or_default();
    String::from_utf8(text.chars().map(|byte| byte as u8).collect()).unwrap_or_default().into()
}

#[hook]
pub fn use_current_route() -> Route {
    use_route().unwrap_or(Route::Sandbox)
}

#[component]
pub fn Site() -> Html {
    // Only one cluster runs at a time. A lesson starts a new one, and the sandbox resumes from its stored data.
    let render = |route: Route| {
        let view = route.view();
        let (key, start) = match route.cluster() {
            Route::Sandbox => ("sandbox".to_owned(), Start::Stored),
            Route::Shared { brokers, script } => {
                let start = Start::Shared { brokers, script: decode_script(&script) };
                (script, start)
            }
            Route::Lesson { name } if shore_lesson::find(&name).is_some() => {
                let start = Start::Lesson(name.as_str().into());
                (name, start)
            }
            _ => return html! { <Chapters /> },
        };
        // The cluster continues to run while the key stays the same.
        html! { <Page {key} {start} {view} /> }
    };
    html! { <HashRouter><Switch<Route> {render} /></HashRouter> }
}
