//! Registers a schema.

use shore_sim::{Action, FormatName, RegistryAction};
use shore_view::message::{SchemaDraft, SchemaFormat};
use yew::prelude::*;

use super::clients::select_field;
use super::frame::{Form, Frame, Input, OnSubmit};

pub fn new_schema(draft: &SchemaDraft) -> Html {
    let onsubmit = OnSubmit::from(|form: Form| {
        let format = FormatName(SchemaFormat::from_name(&form.text("format"))?);
        let action = RegistryAction::Register { subject: form.trimmed("subject"), format, schema: form.text("schema") };
        Some(Action::Registry(action).into())
    });
    let formats = SchemaFormat::ALL.map(|format| (format.name(), format.label()));
    html! {
        <Frame title="Register a schema" action="Register" wide=true {onsubmit}>
            <div class="pair">
                <Input label="Subject" name="subject" value={draft.subject.clone()} />
                { select_field("format", "Format", &formats, draft.format.name()) }
            </div>
            <p class="small muted">{ "The values of the topic orders usually have the subject orders-value." }</p>
            { schema_field("Schema", draft.text.clone(), None) }
        </Frame>
    }
}

/// The `placeholder` describes what an empty field means. Without it, the field is required.
pub fn schema_field(label: &'static str, text: String, placeholder: Option<&'static str>) -> Html {
    let rows = (text.lines().count() + 1).min(16).to_string();
    html! {
        <label class="field schema-field"><span>{ label }</span>
            <textarea name="schema" {rows} {placeholder} required={placeholder.is_none()} spellcheck="false"
                autocapitalize="off" defaultvalue={text} />
        </label>
    }
}
