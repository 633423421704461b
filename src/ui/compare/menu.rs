//! The menu with the comparisons of a project, and the dialog that names a comparison or a variant.

use std::rc::Rc;

use shore_experiment::compare::{Comparison, LETTERS};
use shore_experiment::scenario::Scenario;
use shore_page_model::state::{CompareEntry, CompareMsg, CompareState, Dialog, Msg, Question};
use shore_view::text;
use web_sys::{HtmlElement, HtmlInputElement};
use yew::prelude::*;

use super::on_edit;
use crate::ui::context::{Ui, use_ui};
use crate::ui::dialogs::Frame;
use crate::ui::toolbar::{Menu, MenuItem};
use crate::ui::{browser, icons, projects};

const MAX_NAME_CHARS: usize = 60;

/// `file_input` becomes the hidden field that chooses a file.
pub(super) fn menu(ui: &Ui, state: &CompareState, current: &CompareEntry, file_input: &NodeRef) -> Html {
    let entry_item = |entry: &Rc<CompareEntry>| {
        let icon = if entry.id == current.id { icons::CHECK } else { icons::SPLIT };
        let item = MenuItem::new(label(entry), icon, ui.on_send(Msg::Compare(CompareMsg::Show(entry.id))));
        match state.attempt {
            Some(attempt) if attempt.id == entry.id => item.with_detail("running".to_owned()),
            _ if entry.results.runs.is_empty() => item.with_detail("not run".to_owned()),
            _ => item,
        }
    };
    let comparison = current.comparison.clone();
    let add = |comparison: Comparison, has_own_set_up| {
        let message = CompareMsg::Add { comparison: comparison.into(), has_own_set_up, is_from_other_version: false };
        ui.on_send(Msg::Compare(message))
    };
    let scenario = Scenario { set_up: comparison.scenario.set_up.clone(), ..Scenario::default() };
    let empty = Comparison { scenario, pricing: comparison.pricing, ..Comparison::default() };
    let copy = Comparison { name: format!("{}, copy", current.title()), ..Comparison::clone(&comparison) };
    let file_name = format!("{}.compare.txt", current.title());
    let save =
        ui.on_click(move |_| browser::download(&file_name, comparison.to_link_text(&projects::title()).as_bytes()));
    let choose_file = {
        let file_input = file_input.clone();
        ui.on_click(move |_| {
            if let Some(input) = file_input.cast::<HtmlElement>() {
                input.click();
            }
        })
    };
    let dispatch = ui.dispatch.clone();
    let delete = ui.on_open(Dialog::Confirm(Question {
        title: "Delete this comparison?",
        text: "This deletes its scenario, its variants and its results. The cluster and its runs stay.",
        action: "Delete",
        on_confirm: Rc::new(move || dispatch.dispatch(Msg::Compare(CompareMsg::Delete))),
    }));
    let groups = vec![
        state.entries.iter().map(entry_item).collect(),
        vec![
            MenuItem::new("New comparison", icons::PLUS, add(empty, false)),
            MenuItem::new("Duplicate", icons::COPY, add(copy, current.has_own_set_up)),
            MenuItem::new("Rename", icons::EDIT, ui.on_open(Dialog::NameComparison(None))),
            MenuItem::new("Delete", icons::BIN, delete),
        ],
        vec![
            MenuItem::new("Open a file", icons::FOLDER, choose_file),
            MenuItem::new("Save as a file", icons::DISK, save).with_detail("for shore compare".to_owned()),
        ],
    ];
    let ui = ui.clone();
    let onchange = browser::on_file_chosen(move |bytes| open_file(&ui, &String::from_utf8_lossy(&bytes)));
    html! {
        <>
            <Menu label={label(current)} {groups} />
            <input type="file" hidden=true aria-label="The file of a comparison" ref={file_input} {onchange} />
        </>
    }
}

/// A link can have a name of any length.
fn label(entry: &CompareEntry) -> String {
    text::shorten(&entry.title(), MAX_NAME_CHARS)
}

fn open_file(ui: &Ui, text: &str) {
    match Comparison::parse_file(text) {
        Ok(comparison) => ui.send(Msg::Compare(CompareMsg::Add {
            comparison: comparison.into(),
            has_own_set_up: true,
            is_from_other_version: Comparison::is_from_other_version(text),
        })),
        Err(error) => ui.notify(&format!("The file cannot be opened: {error}."), true),
    }
}

#[derive(PartialEq, Properties)]
pub struct NameProps {
    pub comparison: Rc<Comparison>,
    /// `None` names the comparison itself.
    pub variant: Option<usize>,
}

#[component]
pub fn NameDialog(NameProps { comparison, variant }: &NameProps) -> Html {
    let ui = use_ui();
    let variant = variant.filter(|index| *index < comparison.variants.len());
    let name = use_state(|| variant.map_or(&comparison.name, |index| &comparison.variants[index].name).clone());
    let oninput = {
        let name = name.setter();
        move |event: InputEvent| name.set(event.target_unchecked_into::<HtmlInputElement>().value())
    };
    let typed = name.trim().to_owned();
    let onconfirm = on_edit(&ui, comparison, move |comparison, ()| match variant {
        Some(index) => comparison.variants[index].name.clone_from(&typed),
        None => comparison.name.clone_from(&typed),
    });
    let title = variant.map_or("Rename the comparison".to_owned(), |index| format!("Name variant {}", LETTERS[index]));
    html! {
        <Frame {title} action="Save" {onconfirm}>
            <label class="field"><span>{ "Name" }</span>
                <input type="text" autocomplete="off" maxlength={MAX_NAME_CHARS.to_string()} value={(*name).clone()}
                    {oninput} />
            </label>
        </Frame>
    }
}
