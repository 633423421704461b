//! The Schemas screen: the subjects of the registry, with their versions and some of their records.

pub mod bytes;
mod subject;

use shore_page_model::state::{App, Dialog, RefreshKey};
use shore_view::message::{Details, Query, SchemaDraft, SchemaFormat, SchemaQuery};
use yew::prelude::*;

use self::bytes::SampleCard;
use super::context::{Ui, use_query, use_ui};
use super::live::source;
use crate::ui::router::{HistoryEntry, current_params, update_params, use_current_location};

const SUBJECT: &str = "subject";
const VERSION: &str = "version";
const REFRESH_MILLIS: u64 = 1_000;
const EXAMPLE: &str = r#"{"type": "record", "name": "Order", "fields": [{"name": "item", "type": "string"}]}"#;

/// The whole screen, or one subject as the figure of a lesson.
pub fn schemas(app: &App, only_subject: Option<String>) -> Html {
    let revision = app.screen.registry.as_ref().map(|card| (card.next_offset, card.last_rejection_micros));
    let refresh = (revision, app.jumps, app.refresh_key(REFRESH_MILLIS));
    html! { <Schemas {only_subject} {refresh} /> }
}

/// The end of `_schemas`, and the time of the last rejection.
type Revision = (i64, Option<u64>);

#[derive(PartialEq, Properties)]
struct Props {
    only_subject: Option<String>,
    refresh: (Option<Revision>, u32, RefreshKey),
}

#[component]
fn Schemas(props: &Props) -> Html {
    let ui = use_ui();
    // Renders again when the URL changes.
    use_current_location();
    let mut params = current_params();
    let query = SchemaQuery {
        subject: props.only_subject.clone().or(params.remove(SUBJECT)),
        version: params.get(VERSION).and_then(|number| number.parse().ok()),
    };
    // Once there are records, they stay, so that the visitor can study them.
    let awaits_records = use_mut_ref(|| false);
    let (revision, jumps, time) = props.refresh;
    let details = use_query(Query::Schemas(query), (revision, jumps, awaits_records.borrow().then_some(time)));
    let Some(Details::Schemas(page)) = details.as_deref() else { return Html::default() };
    *awaits_records.borrow_mut() = page.selected.as_ref().is_some_and(|it| it.samples.records.is_empty());
    let Some(selected) = &page.selected else { return introduction(&ui) };
    if let Some(wanted) = &props.only_subject {
        if *wanted != selected.latest.subject {
            return html! { <p class="muted">{ format!("The subject {wanted} does not exist.") }</p> };
        }
        return html! { <div class="subject">{ subject::details(&ui, selected) }</div> };
    }
    let link = |(name, summary): &(String, String)| {
        let current = (*name == selected.latest.subject).then_some("true");
        html! {
            <button class="option" aria-current={current} onclick={on_choose(name, None)}>
                <code>{ name }</code><small>{ summary }</small>
            </button>
        }
    };
    html! {
        <div class="schemas">
            <nav aria-label="Subjects">
                <header>
                    <h2>{ "Schemas" }</h2>
                    <button class="button slim" onclick={on_new_subject(&ui)}>{ "New subject" }</button>
                </header>
                <div>{ for page.subjects.iter().map(link) }</div>
            </nav>
            <div class="subject">
                { subject::details(&ui, selected) }
                <SampleCard samples={selected.samples.clone()} />
            </div>
        </div>
    }
}

fn introduction(ui: &Ui) -> Html {
    html! {
        <div class="no-schemas stack">
            <h2>{ "No schemas yet" }</h2>
            <p>
                { "A schema lists the fields of a record and their types. " }
                if source().has_outside_clients() {
                    { "Your producers store their schemas in the registry, if you start the broker with " }
                    <code>{ "--schema-registry PORT" }</code>{ "." }
                } else {
                    { "Producers store their schemas in the registry at " }<code>{ "localhost:8081" }</code>
                    { ". Choose Avro in the settings of a producer, or register a schema here." }
                }
            </p>
            <button class="button primary" onclick={on_new_subject(ui)}>{ "New subject" }</button>
        </div>
    }
}

fn on_new_subject(ui: &Ui) -> Callback<MouseEvent> {
    ui.on_open(Dialog::NewSchema(SchemaDraft { text: SchemaFormat::Avro.indent(EXAMPLE), ..SchemaDraft::default() }))
}

/// Without a version, the screen follows the latest one.
fn on_choose(subject: &str, version: Option<i32>) -> Callback<MouseEvent> {
    let subject = subject.to_owned();
    Callback::from(move |_| {
        update_params(HistoryEntry::Push, |params| {
            params.insert(SUBJECT.to_owned(), subject.clone());
            params.remove(VERSION);
            params.extend(version.map(|number| (VERSION.to_owned(), number.to_string())));
        });
    })
}
