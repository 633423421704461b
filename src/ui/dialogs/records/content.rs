//! The field for a key or a value, with the choice of its encoding.

use std::rc::Rc;

use shore_page_model::state::record_tools::Encoding;
use shore_registry::schema::split_schema_id;
use shore_view::message::format::Format;
use shore_view::message::{Conversion, Details, Query, SchemaChoice, SchemaFormat, SchemaType};
use wasm_bindgen_futures::spawn_local;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use crate::ui::context::{use_loaded, use_ui};
use crate::ui::elements::table_head;
use crate::ui::worker_link::WorkerLink;

/// The initial content of a field, and the schemas that it can use.
#[derive(Clone, PartialEq)]
pub struct Source {
    /// `key` or `value`.
    pub part: &'static str,
    /// The content of a stored record or of a lesson's preset. The inner `None` is null.
    pub given: Option<Option<Rc<[u8]>>>,
    pub format: Format,
    /// The subject that would belong to this part of the topic's records.
    pub subject: String,
    /// `None` until the cluster has listed the schemas.
    pub schemas: Option<Rc<[SchemaChoice]>>,
}

#[derive(Clone, Default, PartialEq)]
struct Draft {
    encoding: Encoding,
    text: Rc<str>,
    /// The visitor has typed, or has chosen the encoding.
    is_edited: bool,
    /// The draft before the visitor chose other encodings. Each choice converts it, so that going back loses nothing.
    before_choice: Option<Rc<Self>>,
}

type Encoded = Result<Vec<u8>, String>;

pub struct Content {
    source: Source,
    draft: UseStateHandle<Draft>,
    /// `None` while the cluster converts the draft.
    encoded: Option<Encoded>,
    link: Rc<WorkerLink>,
}

#[hook]
pub fn use_content(source: Source) -> Content {
    let link = use_ui().link;
    let original = source.given.clone().flatten();
    let draft = use_state_eq(|| {
        let bytes = original.as_deref().unwrap_or_default();
        let (encoding, text) = Encoding::for_editing(bytes, source.format, source.part == "value");
        Draft { encoding, text: text.into(), ..Draft::default() }
    });
    // Until the visitor edits, the field follows the schema of the original, or that of the topic.
    let first = (!draft.is_edited).then(|| first_conversion(&source));
    let setter = draft.setter();
    let is_given = source.given.is_some();
    let converted = use_loaded(first.clone().flatten(), convert);
    use_effect_with(converted, move |converted| {
        if let Some((schema, Ok(text))) = converted {
            setter.set(Draft { is_edited: false, ..schema_draft(*schema, text) });
        }
    });
    let setter = draft.setter();
    use_effect_with(first == Some(None) && !is_given, move |&has_no_schema| {
        if has_no_schema {
            setter.set(Draft::default());
        }
    });

    let conversion = match draft.encoding {
        Encoding::Schema(schema) => Some((schema, Conversion::Encode { text: draft.text.clone(), original })),
        _ => None,
    };
    let of_schema = use_loaded(conversion, convert).map(|(_, bytes)| bytes);
    let encoded = draft.encoding.encode(&draft.text).or(of_schema);
    Content { source, draft, encoded, link }
}

fn first_conversion(source: &Source) -> Option<(SchemaType, Conversion)> {
    match &source.given {
        Some(bytes) => {
            let (id, _) = split_schema_id(bytes.as_ref()?)?;
            Some((SchemaType { id, message: 0 }, Conversion::Decode(bytes.clone()?)))
        }
        None => Some((source.latest_schema()?.value_type, Conversion::Sample)),
    }
}

fn schema_draft(schema: SchemaType, text: &[u8]) -> Draft {
    Draft::edited(Encoding::Schema(schema), String::from_utf8_lossy(text).into())
}

impl Draft {
    fn edited(encoding: Encoding, text: Rc<str>) -> Self {
        Self { encoding, text, is_edited: true, before_choice: None }
    }

    fn with_encoding(&self, encoding: Encoding, is_value: bool) -> Self {
        let before = self.before_choice.as_deref().unwrap_or(self);
        if encoding == before.encoding {
            return before.clone();
        }
        // Stored bytes and hex are converted. A typed `258` stays, and becomes an integer.
        let shows_bytes = !before.is_edited || [encoding, before.encoding].contains(&Encoding::Hex);
        let bytes = before.encoding.encode(&before.text).and_then(Result::ok).filter(|_| shows_bytes);
        let text = bytes.and_then(|bytes| encoding.decode(&bytes)).map_or(before.text.clone(), Into::into);
        let needs_number = is_value && text.is_empty() && matches!(encoding, Encoding::Int | Encoding::Long);
        let text = if needs_number { "0".into() } else { text };
        Self { before_choice: Some(Rc::new(before.clone())), ..Self::edited(encoding, text) }
    }
}

async fn convert(link: &WorkerLink, (schema, conversion): (SchemaType, Conversion)) -> (SchemaType, Encoded) {
    match link.ask(Query::Convert { schema, conversion }).await {
        Ok(Details::Converted(schema, result)) => (schema, result),
        _ => (schema, Err("the cluster has not converted it".to_owned())),
    }
}

impl Source {
    fn latest_schema(&self) -> Option<&SchemaChoice> {
        self.schemas.as_ref()?.iter().rfind(|schema| schema.subject == self.subject && schema.is_default)
    }
}

impl Content {
    pub fn encoding(&self) -> Encoding {
        self.draft.encoding
    }

    /// `None` while the content is invalid, or not checked yet. The inner `None` is null, as for an empty key.
    pub fn bytes(&self) -> Option<Option<Vec<u8>>> {
        match &self.source.given {
            Some(Some(bytes)) if !self.draft.is_edited => Some(Some(bytes.to_vec())),
            _ if self.is_null_key() => Some(None),
            _ => self.encoded.clone()?.ok().map(Some),
        }
    }

    fn is_null_key(&self) -> bool {
        self.source.part == "key" && self.draft.text.is_empty()
    }

    /// The subject of the topic, if the content does not use one of its versions.
    pub fn ignored_subject(&self) -> Option<&str> {
        let mut own = self.source.schemas.as_ref()?.iter().filter(|schema| schema.subject == self.source.subject);
        let fits = self.is_null_key() || own.any(|schema| self.draft.encoding == Encoding::Schema(schema.value_type));
        self.source.latest_schema().filter(|_| !fits).map(|schema| &*schema.subject)
    }

    pub fn key_field(&self, has_formats: bool) -> Html {
        // An input drops line breaks, and JSON does not need them.
        let text = self.draft.text.replace('\n', " ");
        html! {
            <>
                <div class={classes!(has_formats.then_some("pair"))}>
                    <label class="field"><span>{ "Key" }</span>
                        <input type="text" name="key" autocomplete="off" placeholder="none" value={text}
                            oninput={self.on_input()} />
                    </label>
                    if has_formats { { self.choice("Key as") } }
                </div>
                { self.error("key") }
            </>
        }
    }

    pub fn value_field(&self, disabled: bool) -> Html {
        const COLUMNS: usize = 64;
        let rows = self.draft.text.lines().map(|line| line.len() / COLUMNS + 1).sum::<usize>().clamp(3, 12).to_string();
        html! {
            <>
                <label class="field"><span>{ "Value" }</span>
                    <textarea name="value" {rows} {disabled} spellcheck="false" value={self.draft.text.to_string()}
                        oninput={self.on_input()} />
                </label>
                if !disabled { { self.error("value") } }
            </>
        }
    }

    /// The choice of the value's encoding, and what the chosen schema expects.
    pub fn value_format(&self) -> Html {
        let schemas = self.source.schemas.as_deref().unwrap_or_default();
        let schema = schemas.iter().find(|schema| self.draft.encoding == Encoding::Schema(schema.value_type));
        html! {
            <div class="value-format contents">
                { self.choice("Value as") }
                if let Some(schema) = schema {
                    { field_table(&schema.fields) }
                    <p class="small muted">{ hint(schema.format) }</p>
                    <button type="button" class="button" onclick={self.on_sample(schema.value_type).reform(drop)}>
                        { "Generate a sample" }
                    </button>
                }
            </div>
        }
    }

    fn error(&self, part: &str) -> Html {
        let is_shown = self.draft.is_edited || self.source.given.is_none();
        let error = self.encoded.as_ref().and_then(|encoded| encoded.as_ref().err());
        html! {
            if let Some(error) = error.filter(|_| is_shown && !self.is_null_key()) {
                <p class="form-error tinted tone-bad" role="alert">{ format!("The {part} is invalid: {error}") }</p>
            }
        }
    }

    /// Lists all versions of the topic's subject, and the latest of each other one.
    fn choice(&self, label: &'static str) -> Html {
        let all = self.source.schemas.as_deref().unwrap_or_default();
        let is_listed = |schema: &&SchemaChoice| {
            let is_latest = all.iter().all(|it| it.subject != schema.subject || it.version <= schema.version);
            is_latest
                || schema.subject == self.source.subject
                || self.draft.encoding == Encoding::Schema(schema.value_type)
        };
        let (own, others): (Vec<_>, Vec<_>) =
            all.iter().filter(is_listed).partition(|it| it.subject == self.source.subject);
        let of_schema = |it: &SchemaChoice| {
            // A closed menu cuts off the end of a label.
            let label = match &it.message_name {
                Some(name) => format!("{name}: {}, version {}", it.subject, it.version),
                None => format!("{}, version {} ({})", it.subject, it.version, it.format.label()),
            };
            (Encoding::Schema(it.value_type), label)
        };
        let plain = Encoding::PLAIN.map(|(encoding, label)| (encoding, label.to_owned()));
        let choices: Vec<_> = plain.into_iter().chain(own.into_iter().rev().chain(others).map(of_schema)).collect();
        // Several subjects can have the same schema.
        let selected = choices.iter().position(|(encoding, _)| *encoding == self.draft.encoding);
        let option = |(index, (_, label)): (usize, &(Encoding, String))| {
            html! { <option key={label.clone()} selected={selected == Some(index)}>{ label }</option> }
        };
        let options: Html = choices.iter().enumerate().map(option).collect();
        let draft = self.draft.clone();
        let is_sample = !draft.is_edited && self.source.given.is_none();
        let is_value = self.source.part == "value";
        let samples: Vec<_> = choices.iter().map(|(encoding, _)| (*encoding, self.sample_for(*encoding))).collect();
        let onchange = move |event: Event| {
            let index = event.target_unchecked_into::<HtmlSelectElement>().selected_index();
            let Some((encoding, sample)) = samples.get(index as usize) else { return };
            draft.set(draft.with_encoding(*encoding, is_value));
            // A sample replaces only an empty field or an earlier sample.
            if let Some(sample) = sample.as_ref().filter(|_| draft.text.is_empty() || is_sample) {
                sample.emit(());
            }
        };
        html! {
            <div class="field"><span>{ label }</span><select aria-label={label} {onchange}>{ options }</select></div>
        }
    }

    fn sample_for(&self, encoding: Encoding) -> Option<Callback<()>> {
        if let Encoding::Schema(schema) = encoding { Some(self.on_sample(schema)) } else { None }
    }

    fn on_sample(&self, schema: SchemaType) -> Callback<()> {
        let link = self.link.clone();
        let draft = self.draft.setter();
        Callback::from(move |()| {
            let link = link.clone();
            let draft = draft.clone();
            spawn_local(async move {
                if let (_, Ok(text)) = convert(&link, (schema, Conversion::Sample)).await {
                    draft.set(schema_draft(schema, &text));
                }
            });
        })
    }

    fn on_input(&self) -> Callback<InputEvent> {
        let draft = self.draft.clone();
        Callback::from(move |event: InputEvent| {
            // The cast also works for a text area, because only `value` is read.
            let text = event.target_unchecked_into::<HtmlInputElement>().value().into();
            draft.set(Draft::edited(draft.encoding, text));
        })
    }
}

fn field_table(fields: &[(String, String)]) -> Html {
    let row = |(name, kind): &(String, String)| html! { <tr><td><code>{ name }</code></td><td>{ kind }</td></tr> };
    html! {
        if !fields.is_empty() {
            <div class="schema-fields" tabindex="0" role="region" aria-label="Fields of the schema">
                <table class="table of-text">
                    { table_head(&["Field", "Type"]) }
                    <tbody>{ for fields.iter().map(row) }</tbody>
                </table>
            </div>
        }
    }
}

fn hint(format: SchemaFormat) -> &'static str {
    match format {
        SchemaFormat::Avro => {
            r#"Sent in Avro's binary form. A union names its type, as in {"string": "a"}, and a decimal is "1.50"."#
        }
        SchemaFormat::Protobuf => "Sent in Protobuf's binary form. Bytes are in base64, and a timestamp is an object.",
        SchemaFormat::Json => "Sent as JSON after the schema id. Check patterns and limits yourself, also in a sample.",
    }
}
