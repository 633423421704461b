//! The page, drawn with Yew. `shore_view` decides what the page shows; the components here turn it into HTML.

mod app;
mod browser;
mod caption;
mod clicks;
mod clusters;
mod code;
mod compare;
mod context;
mod dialogs;
mod drawer;
mod editor;
mod elements;
mod faults;
mod figure;
mod flow;
mod header;
mod icons;
mod keys;
mod learn;
mod live;
mod measure;
mod motion;
mod not_running;
mod notices;
mod other_tabs;
mod panel;
mod preferences;
mod present;
mod projects;
mod record_text;
mod router;
mod schemas;
mod security;
mod site;
mod stage;
mod time;
mod toolbar;
mod topics;
mod url_query;
mod worker_link;
mod worker_pool;
mod workspace;

/// Draws the page. It is out of sight until [`browser::finish_loading`].
pub fn mount() {
    let root = gloo::utils::document().get_element_by_id("app").expect("index.html has an element #app");

    learn::saved::migrate_renamed_lessons();
    yew::Renderer::<site::Site>::with_root(root).render();
}
