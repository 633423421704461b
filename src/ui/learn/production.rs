//! "In production" at the end of a lesson: the advice, and its configs in the spelling of the learner's client library.

use std::rc::Rc;

use shore_lesson::{ConfigNote, LessonText, Library, Spelling, split_detail};
use shore_page_model::state::summary::topics::format_period;
use shore_view::text;
use yew::prelude::*;

use super::course::use_course;
use super::markdown::{Markdown, inline};
use crate::ui::code::library::{library_select, use_library};
use crate::ui::elements::table_head;

#[derive(PartialEq, Properties)]
pub struct Props {
    pub lesson: Rc<LessonText>,
}

#[component]
pub fn InProduction(Props { lesson }: &Props) -> Html {
    let course = use_course(true).and_then(Result::ok).unwrap_or_default();
    let library = use_library();
    let own_advice = lesson.library_advice.iter().find(|(known, _)| *known == library);
    let (advice, _) = split_detail(&lesson.advice);
    let has_client_configs = lesson.configs.iter().any(ConfigNote::is_client_config);
    let depends_on_library = has_client_configs || !lesson.library_advice.is_empty();
    let rows = lesson.configs.iter().map(|config| match course.client_settings.spelling(&config.name, library) {
        Some(spelling) if config.is_client_config() => translated_row(config, library, spelling),
        _ => kafka_row(config),
    });
    html! {
        <section class="production stack">
            <header>
                <h3>{ "In production" }</h3>
                if depends_on_library { { library_select(library) } }
            </header>
            if let Some((_, advice)) = own_advice {
                <p class="prose library-advice tinted"><b>{ library.name() }{ ": " }</b>{ inline(advice) }</p>
            }
            <div class="prose"><Markdown text={advice.to_owned()} /></div>
            if !lesson.configs.is_empty() {
                <table class="table">{ table_head(&["Config", "Default"]) }<tbody>{ for rows }</tbody></table>
            }
        </section>
    }
}

fn kafka_row(config: &ConfigNote) -> Html {
    let ConfigNote { owner, name, default } = config;
    let url = format!("https://kafka.apache.org/43/configuration/{owner}-configs/#{owner}configs_{name}");
    let origin = if config.is_client_config() { "Java client 4.3" } else { "Kafka 4.3" };
    html! {
        <tr>
            <td>
                <a href={url} target="_blank" rel="noopener">{ config_name(name) }</a>{ " " }
                <small>{ format!("{owner}, {origin}") }</small>
            </td>
            { default_cell(name, default) }
        </tr>
    }
}

fn translated_row(config: &ConfigNote, library: Library, Spelling { setting, remark }: &Spelling) -> Html {
    let (name, default) = match setting {
        Some((name, default)) => (format!("{}{name}", library.setting_prefix()), default.as_str()),
        None => (config.name.clone(), "not available"),
    };
    html! {
        <tr>
            <td>
                { config_name(&name) }{ " " }
                // The advice above uses Java's name.
                if name != config.name { <small>{ format!("for {}", config.name) }</small> }
                <small>{ if remark.is_empty() { &config.owner } else { remark } }</small>
            </td>
            { default_cell(&config.name, default) }
        </tr>
    }
}

/// The column is narrow, so a long name wraps after its dots.
fn config_name(name: &str) -> Html {
    html! { <code>{ for name.split_inclusive('.').map(|word| html! { <>{ word }<wbr /></> }) }</code> }
}

/// Kafka's name of a config ends with its unit.
fn default_cell(name: &str, default: &str) -> Html {
    let readable = match default.parse::<u64>() {
        Ok(millis @ 1_000..) if name.ends_with(".ms") => Some(format_period(millis)),
        Ok(bytes @ 100_000..) if name.ends_with(".bytes") => Some(format!("about {}", text::size(bytes))),
        _ => None,
    };
    let default = if default.is_empty() { "none".to_owned() } else { default.replace(',', ", ") };
    html! { <td>{ default }{ " " }<small>{ readable }</small></td> }
}
