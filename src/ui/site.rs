//! The routes of the site. Each has a URL, so the back button and bookmarks work.

use shore_page_model::protocol::Start;
use shore_page_model::state::Source;
use shore_sim::format_script;
use shore_view::demo;
use shore_wire::compress::Codec;
use yew::prelude::*;
use yew_router::Routable;

use super::app::{Page, PageView};
use super::browser::{self, from_base64, to_base64};
use super::learn::{Learn, LearnView};
use super::live::source;
use super::router::{Location, url_of_route, use_location};

#[derive(Clone, Debug, PartialEq, Routable)]
pub enum Route {
    /// The tab's project.
    #[at("/")]
    #[not_found]
    Sandbox,
    #[at("/learn")]
    Learn,
    #[at("/glossary")]
    Glossary,
    /// By the id of the chapter.
    #[at("/review/:chapter")]
    Review { chapter: u32 },
    #[at("/practice")]
    Practice,
    /// The last page of "Kafka in one hour".
    #[at("/recap")]
    Recap,
    /// The editor for the visitor's own lesson.
    #[at("/write")]
    Write,
    /// The name of a lesson, or `~` and its file in URL-safe base64.
    #[at("/learn/:name")]
    Lesson { name: String },
    #[at("/learn/:name/topics")]
    LessonTopics { name: String },
    #[at("/learn/:name/topics/:topic")]
    LessonTopic { name: String, topic: String },
    #[at("/learn/:name/schemas")]
    LessonSchemas { name: String },
    #[at("/learn/:name/security")]
    LessonSecurity { name: String },
    #[at("/security")]
    Security,
    #[at("/schemas")]
    Schemas,
    #[at("/topics")]
    Topics,
    #[at("/topics/:topic")]
    Topic { topic: String },
    /// A cluster from a shared link. The script is in URL-safe base64, and a long one is compressed.
    #[at("/shared/:brokers/:script")]
    Shared { brokers: i32, script: String },
    #[at("/shared/:brokers/:script/topics")]
    SharedTopics { brokers: i32, script: String },
    #[at("/shared/:brokers/:script/topics/:topic")]
    SharedTopic { brokers: i32, script: String, topic: String },
    #[at("/shared/:brokers/:script/schemas")]
    SharedSchemas { brokers: i32, script: String },
    #[at("/shared/:brokers/:script/security")]
    SharedSecurity { brokers: i32, script: String },
    /// A recorded run in URL-safe base64.
    #[at("/run/:run")]
    Run { run: String },
    #[at("/run/:run/topics")]
    RunTopics { run: String },
    #[at("/run/:run/topics/:topic")]
    RunTopic { run: String, topic: String },
    #[at("/run/:run/schemas")]
    RunSchemas { run: String },
    #[at("/run/:run/security")]
    RunSecurity { run: String },
}

impl Route {
    /// The route that shows the brokers of the same cluster.
    pub fn cluster(self) -> Self {
        match self {
            Self::Topics | Self::Topic { .. } | Self::Schemas | Self::Security => Self::Sandbox,
            Self::LessonTopics { name }
            | Self::LessonTopic { name, .. }
            | Self::LessonSchemas { name }
            | Self::LessonSecurity { name } => Self::Lesson { name },
            Self::SharedTopics { brokers, script }
            | Self::SharedTopic { brokers, script, .. }
            | Self::SharedSchemas { brokers, script }
            | Self::SharedSecurity { brokers, script } => Self::Shared { brokers, script },
            Self::RunTopics { run }
            | Self::RunTopic { run, .. }
            | Self::RunSchemas { run }
            | Self::RunSecurity { run } => Self::Run { run },
            route => route,
        }
    }

    /// Whether the route is a part of the course.
    pub fn is_of_course(&self) -> bool {
        matches!(
            self,
            Self::Learn
                | Self::Glossary
                | Self::Review { .. }
                | Self::Practice
                | Self::Recap
                | Self::Write
                | Self::Lesson { .. }
        )
    }

    /// The topics of the same cluster.
    pub fn topics(self) -> Self {
        match self.cluster() {
            Self::Lesson { name } => Self::LessonTopics { name },
            Self::Shared { brokers, script } => Self::SharedTopics { brokers, script },
            Self::Run { run } => Self::RunTopics { run },
            _ => Self::Topics,
        }
    }

    /// A topic of the same cluster.
    pub fn topic(self, topic: &str) -> Self {
        let topic = topic.to_owned();
        match self.cluster() {
            Self::Lesson { name } => Self::LessonTopic { name, topic },
            Self::Shared { brokers, script } => Self::SharedTopic { brokers, script, topic },
            Self::Run { run } => Self::RunTopic { run, topic },
            _ => Self::Topic { topic },
        }
    }

    /// The schemas of the same cluster.
    pub fn schemas(self) -> Self {
        match self.cluster() {
            Self::Lesson { name } => Self::LessonSchemas { name },
            Self::Shared { brokers, script } => Self::SharedSchemas { brokers, script },
            Self::Run { run } => Self::RunSchemas { run },
            _ => Self::Schemas,
        }
    }

    /// The users, ACLs and quotas of the same cluster.
    pub fn security(self) -> Self {
        match self.cluster() {
            Self::Lesson { name } => Self::LessonSecurity { name },
            Self::Shared { brokers, script } => Self::SharedSecurity { brokers, script },
            Self::Run { run } => Self::RunSecurity { run },
            _ => Self::Security,
        }
    }

    pub fn view(&self) -> PageView {
        match self {
            Self::Topics | Self::LessonTopics { .. } | Self::SharedTopics { .. } | Self::RunTopics { .. } => {
                PageView::Topics
            }
            Self::Topic { topic }
            | Self::LessonTopic { topic, .. }
            | Self::SharedTopic { topic, .. }
            | Self::RunTopic { topic, .. } => PageView::Topic(topic.clone().into()),
            Self::Schemas | Self::LessonSchemas { .. } | Self::SharedSchemas { .. } | Self::RunSchemas { .. } => {
                PageView::Schemas
            }
            Self::Security | Self::LessonSecurity { .. } | Self::SharedSecurity { .. } | Self::RunSecurity { .. } => {
                PageView::Security
            }
            _ => PageView::Cluster,
        }
    }

    /// The route that starts a cluster with this script.
    pub fn shared(brokers: i32, script: &str) -> Self {
        let compressed = (script.len() > MAX_PLAIN_SCRIPT_BYTES).then(|| Codec::Gzip.compress(script.as_bytes(), None));
        let bytes = compressed.and_then(Result::ok).unwrap_or_else(|| script.as_bytes().to_vec());
        Self::Shared { brokers, script: to_base64(&bytes) }
    }

    /// The script of a shared cluster.
    pub fn script(&self) -> Option<String> {
        let Self::Shared { script, .. } = self else { return None };
        Some(decode_script(script))
    }

    /// The route that replays a recording.
    pub fn run(recording: &[u8]) -> Self {
        Self::Run { run: to_base64(recording) }
    }

    pub fn url(&self) -> String {
        url_of_route(&self.to_path(), false)
    }

    /// The HTML that embeds this route in another page.
    pub fn iframe(&self) -> String {
        let url = url_of_route(&self.to_path(), true);
        let attributes = r#"title="A Kafka cluster" width="100%" height="720" loading="lazy" style="border:0""#;
        format!(r#"<iframe src="{url}" {attributes}></iframe>"#)
    }
}

const MAX_PLAIN_SCRIPT_BYTES: usize = 1_000;
const MAX_SCRIPT_BYTES: usize = 4 << 20;
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// The script of a link. A damaged one is empty, which the worker reports.
fn decode_script(encoded: &str) -> String {
    let mut bytes = from_base64(encoded);
    if bytes.starts_with(&GZIP_MAGIC) {
        bytes = Codec::Gzip.decompress(&bytes, MAX_SCRIPT_BYTES).unwrap_or_default();
    }
    String::from_utf8(bytes).unwrap_or_default()
}

#[component]
pub fn Site() -> Html {
    let location = use_location();
    let content = page_of(location.route.clone(), &location.project);
    html! { <ContextProvider<Location> context={location}>{ content }</ContextProvider<Location>> }
}

/// Only one cluster runs at a time. A lesson starts a new one, and the sandbox waits.
fn page_of(route: Route, project: &str) -> Html {
    let view = route.view();
    let (key, start) = match route.cluster() {
        _ if source() == Source::Broker => ("live".to_owned(), Start::Live),
        Route::Sandbox if browser::is_embedded() => {
            ("sandbox".to_owned(), Start::Shared { brokers: 3, script: format_script(&demo::script()).into() })
        }
        Route::Sandbox => (project.to_owned(), Start::Stored),
        Route::Shared { brokers, script } => {
            (format!("{brokers}/{script}"), Start::Shared { brokers, script: decode_script(&script).into() })
        }
        Route::Run { run } => (run.clone(), Start::Recorded(from_base64(&run).into())),
        Route::Lesson { name } => {
            let name = shore_lesson::current_name(&name).to_owned();
            return html! { <Learn view={LearnView::Lesson(name.into(), view)} /> };
        }
        Route::Glossary => return html! { <Learn view={LearnView::Glossary} /> },
        Route::Review { chapter } => return html! { <Learn view={LearnView::Review(chapter)} /> },
        Route::Recap => return html! { <Learn view={LearnView::Recap} /> },
        Route::Practice => return html! { <Learn view={LearnView::Practice} /> },
        Route::Write => return html! { <Learn view={LearnView::Editor} /> },
        _ => return html! { <Learn view={LearnView::Index} /> },
    };
    // The cluster continues to run while the key stays the same.
    html! { <Page {key} {start} {view} /> }
}
