//! The list of all projects with what each one stores, and the dialog that renames one.

use std::rc::Rc;

use shore_page_model::state::Msg;
use shore_view::examples::EMPTY_CLUSTER;
use shore_view::message::Storage;
use shore_view::text;
use web_sys::HtmlInputElement;
use yew::prelude::*;

use super::{
    MAX_NAME_CHARS, Project, create_from_script, current, day_of, delete, free_space, is_in_project, open, rename,
    restore, use_projects,
};
use crate::ui::browser;
use crate::ui::context::{Ui, use_ui};
use crate::ui::dialogs::Frame;
use crate::ui::dialogs::frame::NOT_BLANK;
use crate::ui::elements::table_head;
use crate::ui::icons::{self, icon};

#[derive(PartialEq, Properties)]
pub struct ListProps {
    pub storage: Rc<Storage>,
}

#[component]
pub fn AllProjects(ListProps { storage }: &ListProps) -> Html {
    let ui = use_ui();
    let (kept, deleted): (Vec<_>, Vec<_>) = use_projects().into_iter().partition(|project| project.deleted == 0.0);
    let create = ui.on_command(create_from_script("New project", EMPTY_CLUSTER));
    let protect = ui.on_click(request_persistence);
    let percent_used = (storage.used * 100).checked_div(storage.quota).unwrap_or(0).clamp(1, 100);
    html! {
        <Frame title="All projects" wide=true>
            <table class="table projects">
                { table_head(&["Project", "Opened", "Stores", "Actions"]) }
                <tbody>{ for kept.iter().chain(&deleted).map(|project| row(&ui, project)) }</tbody>
            </table>
            <p><button type="button" class="button" onclick={create}>{ icon(icons::PLUS) }{ "New project" }</button></p>
            if !deleted.is_empty() {
                <p class="small muted">{ "A deleted project keeps its space for a day, so that you can undo that." }</p>
            }
            if storage.quota > 0 {
                <div>
                    <p class="small muted">
                        { format!("This site uses {} of {}.", text::size(storage.used), text::size(storage.quota)) }
                    </p>
                    <div class="meter"><i style={format!("width:{percent_used}%")}></i></div>
                </div>
            }
            if storage.persisted {
                <p class="small muted">{ "The browser keeps your projects until you delete them." }</p>
            } else if storage.quota > 0 {
                <div class="group">
                    <button type="button" class="button" onclick={protect}>{ "Protect from deletion" }</button>
                    <small class="muted">{ "Browsers may delete stored data when disk space is low." }</small>
                </div>
            }
        </Frame>
    }
}

fn row(ui: &Ui, project: &Project) -> Html {
    let button = |label: &'static str, action: fn(&Ui, &Project)| {
        let ui = ui.clone();
        let target = project.clone();
        let onclick = Callback::from(move |_| action(&ui, &target));
        let name = format!("{label}: {}", project.name);
        html! { <button type="button" class="button plain slim" aria-label={name} {onclick}>{ label }</button> }
    };
    let is_deleted = project.deleted > 0.0;
    let is_open = is_in_project() && project.store == current();
    let opened = match () {
        () if is_deleted => "deleted".to_owned(),
        () if is_open => "now".to_owned(),
        () => day_of(project.opened),
    };
    html! {
        <tr key={&*project.store} class={classes!(is_deleted.then_some("muted"))}>
            <td>{ &project.name }</td>
            <td>{ opened }</td>
            <td>{ if project.bytes > 0.0 { text::size(project.bytes as u64) } else { "unknown".to_owned() } }</td>
            <td>
                if is_deleted {
                    { button("Undo", |ui, project| restore(ui, &project.store)) }
                    { button("Free the space", free_space) }
                } else {
                    if !is_open { { button("Open", |_, project| open(Some(&project.store))) } }
                    { button("Delete", delete) }
                }
            </td>
        </tr>
    }
}

fn request_persistence(ui: &Ui) {
    let ui = ui.clone();
    ui.send(Msg::SetDialog(None));
    wasm_bindgen_futures::spawn_local(async move {
        if browser::persist().await {
            ui.notify("The browser will keep your projects until you delete them.", false);
        } else {
            ui.notify("Persistent storage was denied. Save the projects that you need as files.", true);
        }
    });
}

#[component]
pub fn RenameProject() -> Html {
    let ui = use_ui();
    let name = use_state(super::title);
    let oninput = {
        let name = name.setter();
        move |event: InputEvent| name.set(event.target_unchecked_into::<HtmlInputElement>().value())
    };
    let onfocus = |event: FocusEvent| event.target_unchecked_into::<HtmlInputElement>().select();
    let onconfirm = {
        let name = name.clone();
        Callback::from(move |()| rename(&ui, &current(), &name))
    };
    html! {
        <Frame title="Rename the project" action="Rename" {onconfirm}>
            <label class="field"><span>{ "Name" }</span>
                <input type="text" required=true pattern={NOT_BLANK} maxlength={MAX_NAME_CHARS.to_string()}
                    autocomplete="off" value={(*name).clone()} {oninput} {onfocus} />
            </label>
        </Frame>
    }
}
