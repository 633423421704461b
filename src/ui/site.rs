//! The routes of the site. Each has a URL, so the back button and bookmarks work.

use shore_page_model::protocol::Start;
use shore_page_model::state::Source;
use shore_sim::format_script;
use shore_view::demo;
use shore_wire::compress::Codec;
use yew::prelude::*;
use yew_router::Routable;

use super::app::Page;
use super::browser::{self, from_base64, to_base64};
use super::learn::Learn;
use super::live::source;
use super::router::{Location, url_of_route, use_location};

/// A page of the site. The path of a page with a cluster can continue with that of a [`PageView`].
#[derive(Clone, Debug, PartialEq, Routable)]
pub enum Route {
    /// The tab's project.
    #[at("/")]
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
    /// A cluster from a shared link. The script is in URL-safe base64, and a long one is compressed.
    #[at("/shared/:brokers/:script")]
    Shared { brokers: i32, script: String },
    /// A recorded run in URL-safe base64.
    #[at("/run/:run")]
    Run { run: String },
}

/// The part of a cluster that the page shows. Switching views does not affect the cluster.
#[derive(Clone, Debug, Default, PartialEq, Routable)]
pub enum PageView {
    #[at("/")]
    #[default]
    Cluster,
    #[at("/topics")]
    Topics,
    #[at("/topics/:topic")]
    Topic { topic: String },
    #[at("/schemas")]
    Schemas,
    #[at("/security")]
    Security,
}

impl Route {
    /// Splits a path into its page and its view. An unknown path leads to the Sandbox.
    pub fn parse(path: &str) -> (Self, PageView) {
        // Each slash can begin the view, and the first slash of the path is also the route of the Sandbox.
        let path = format!("{}/", path.trim_end_matches('/'));
        let split = |(index, _): (usize, &str)| {
            let route = Self::recognize(&path[..index.max(1)])?;
            Some((route, PageView::recognize(&path[index..(path.len() - 1).max(index + 1)])?))
        };
        path.rmatch_indices('/').find_map(split).unwrap_or((Self::Sandbox, PageView::Cluster))
    }

    pub fn path_to(&self, view: &PageView) -> String {
        match view {
            PageView::Cluster => self.to_path(),
            view => format!("{}{}", self.to_path().trim_end_matches('/'), view.to_path()),
        }
    }

    /// The page whose topics, schemas and security belong to this one. The pages of the course have no cluster.
    pub fn cluster(self) -> Self {
        if matches!(self, Self::Lesson { .. } | Self::Shared { .. } | Self::Run { .. }) { self } else { Self::Sandbox }
    }

    /// Whether the route is a part of the course.
    pub fn is_of_course(&self) -> bool {
        !matches!(self, Self::Sandbox | Self::Shared { .. } | Self::Run { .. })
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
    let content = page_of(location.clone());
    html! { <ContextProvider<Location> context={location}>{ content }</ContextProvider<Location>> }
}

/// Only one cluster runs at a time. A lesson starts a new one, and the sandbox waits.
fn page_of(Location { route, view, project, .. }: Location) -> Html {
    let (key, start) = match route {
        _ if source() == Source::Broker => ("live".to_owned(), Start::Live),
        Route::Sandbox if browser::is_embedded() => {
            ("sandbox".to_owned(), Start::Shared { brokers: 3, script: format_script(&demo::script()).into() })
        }
        Route::Sandbox => (project, Start::Stored),
        Route::Shared { brokers, script } => {
            (format!("{brokers}/{script}"), Start::Shared { brokers, script: decode_script(&script).into() })
        }
        Route::Run { run } => (run.clone(), Start::Recorded(from_base64(&run).into())),
        Route::Lesson { name } => {
            let name = shore_lesson::current_name(&name).to_owned();
            return html! { <Learn route={Route::Lesson { name }} {view} /> };
        }
        Route::Learn | Route::Glossary | Route::Review { .. } | Route::Recap | Route::Practice | Route::Write => {
            return html! { <Learn {route} {view} /> };
        }
    };
    // The cluster continues to run while the key stays the same.
    html! { <Page {key} {start} {view} /> }
}
