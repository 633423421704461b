//! The bytes of a key or a value, field by field.

use std::rc::Rc;

use shore_page_model::state::RefreshKey;
use shore_view::message::format::{self, Format};
use shore_view::message::{ByteLayout, Content, Details, FieldBytes, Query, Record, Samples, SchemaFormat};
use shore_view::text;
use yew::prelude::*;

use crate::ui::context::use_query;
use crate::ui::icons::{self, icon};

#[derive(PartialEq, Properties)]
pub struct InspectorProps {
    pub content: Content,
}

/// The bytes and the decoded fields highlight each other.
#[component]
pub fn Inspector(props: &InspectorProps) -> Html {
    let chosen = use_state_eq(String::new);
    let Some(layout) = &props.content.layout else { return Html::default() };
    let json = format::full(&props.content, Format::Json);
    let all_lines: Vec<&str> = json.lines().collect();
    let continues_field = |line: &str| line.starts_with(' ') && !line.starts_with("  \"");
    let fields = all_lines.chunk_by(|_, next| continues_field(next)).map(|lines| {
        let (class, onpointerenter) = highlight(lines[0].split('"').nth(1).unwrap_or_default(), &chosen);
        html! { <span {class} {onpointerenter}>{ lines.join("\n") + "\n" }</span> }
    });
    html! {
        <div class="inspector">
            if let Some(error) = &layout.error {
                <p class="error">{ format!("This cannot be decoded, because {error}") }</p>
            } else {
                <pre class="content code-block" tabindex="0" aria-label="Content">{ for fields }</pre>
                if props.content.readable().is_truncated() {
                    <p class="small muted">{ "The decoded value is too long to show completely." }</p>
                }
            }
            { byte_layout(layout, &chosen) }
        </div>
    }
}

#[derive(PartialEq, Properties)]
pub struct SampleProps {
    pub samples: Rc<Samples>,
}

/// One of the newest records of a version.
#[component]
pub fn SampleCard(props: &SampleProps) -> Html {
    let wanted_index = use_state(|| usize::MAX);
    let Samples { topic, shows_keys, records } = &*props.samples;
    if topic.is_empty() {
        return html! { <p class="muted">{ "Only these subjects show records: TOPIC-key and TOPIC-value." }</p> };
    }
    let Some(last_index) = records.len().checked_sub(1) else {
        return html! { <p class="muted">{ "No recent record has this version." }</p> };
    };
    let index = last_index.min(*wanted_index);
    let record = &records[index];
    let (part, content) = if *shows_keys { ("key", &record.key) } else { ("value", &record.value) };
    let content = content.clone().unwrap_or_default();
    let button = |label: &'static str, path, target: usize| {
        let setter = wanted_index.setter();
        html! {
            <button class="button slim icon" aria-label={label} title={label} disabled={target == index}
                onclick={move |_| setter.set(target)}>{ icon(path) }</button>
        }
    };
    html! {
        <section class="card schema-card wraps">
            <header>
                <h3>{ format!("Record {} of {}", record.offset, text::partition(topic, record.partition)) }</h3>
                <span class="small muted">{ format!("Its {part} has {}", text::count(content.len, "byte")) }</span>
                <p>
                    { button("Previous record", icons::CHEVRON_LEFT, index.saturating_sub(1)) }
                    { button("Next record", icons::CHEVRON_RIGHT, last_index.min(index + 1)) }
                </p>
            </header>
            <Inspector {content} />
        </section>
    }
}

#[derive(PartialEq, Properties)]
pub struct FormatsProps {
    pub topic: String,
    pub refresh: RefreshKey,
}

/// The figure with a topic's newest value in each format.
#[component]
pub fn Formats(props: &FormatsProps) -> Html {
    let details = use_query(Query::Samples(props.topic.clone()), props.refresh);
    let chosen = use_state_eq(String::new);
    let Some(Details::Samples(samples)) = details.as_deref() else { return Html::default() };
    let row = |record: &Record| {
        let value = record.value.as_ref()?;
        let layout = value.layout.as_ref()?;
        let anchor = format!("figure:{}", layout.format.map_or("plain", SchemaFormat::name));
        Some(html! {
            <section data-anchor={anchor}>
                <h2>{ format_label(layout) }<small>{ text::count(value.len, "byte") }</small></h2>
                { byte_layout(layout, &chosen) }
            </section>
        })
    };
    html! { <div class="formats stack">{ for samples.records.iter().filter_map(row) }</div> }
}

fn byte_layout(layout: &ByteLayout, chosen: &UseStateHandle<String>) -> Html {
    let field = |field: &FieldBytes| {
        let (class, onpointerenter) = highlight(&field.name, chosen);
        let omitted = field.length - field.first_bytes.len();
        html! {
            <li {class} {onpointerenter}>
                <p>
                    <>{ for field.first_bytes.iter().map(|byte| html! { <samp>{ format!("{byte:02x}") }</samp> }) }</>
                    if omitted > 0 { <span>{ format!("+{omitted}") }</span> }
                </p>
                <code>{ &field.name }</code>{ &field.note }
            </li>
        }
    };
    let part = |title: String, fields: &[FieldBytes]| {
        html! { if !fields.is_empty() { <div><b>{ title }</b><ol>{ for fields.iter().map(field) }</ol></div> } }
    };
    html! {
        <div class="byte-layout">
            { part("Prefix".to_owned(), &layout.prefix) }
            { part(format!("{} payload", format_label(layout)), &layout.payload) }
        </div>
    }
}

fn format_label(layout: &ByteLayout) -> &'static str {
    layout.format.map_or("JSON", SchemaFormat::label)
}

/// The class of an element that belongs to a field, and the callback that chooses that field.
fn highlight(field: &str, chosen: &UseStateHandle<String>) -> (Option<&'static str>, Callback<PointerEvent>) {
    let is_chosen = !field.is_empty() && field == **chosen;
    let setter = chosen.setter();
    let field = field.to_owned();
    (is_chosen.then_some("highlighted"), Callback::from(move |_| setter.set(field.clone())))
}
