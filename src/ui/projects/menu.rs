//! The menu at the start of the toolbar: the recent projects, and what can be done with this one.

use shore_page_model::protocol::{Origin, ProjectCommand};
use shore_page_model::state::Dialog;
use shore_view::examples::EMPTY_CLUSTER;
use web_sys::HtmlElement;
use yew::prelude::*;

use super::{Project, create_from_script, current, day_of, delete, open, save_file, use_projects};
use crate::ui::browser;
use crate::ui::context::use_ui;
use crate::ui::icons;
use crate::ui::toolbar::{Menu, MenuItem};

const MAX_RECENT: usize = 4;

#[component]
pub fn ProjectMenu() -> Html {
    let ui = use_ui();
    let file_input = use_node_ref();
    let mut projects = use_projects();
    projects.retain(|project| project.deleted == 0.0);
    let Some(own) = projects.iter().find(|project| project.store == current()).cloned() else {
        return Html::default();
    };
    let recent = |project: &Project| {
        let store = project.store.clone();
        let (icon, detail) =
            if *project == own { (icons::CHECK, "open".to_owned()) } else { ("", day_of(project.opened)) };
        MenuItem::new(project.name.clone(), icon, Callback::from(move |_| open(Some(&store)))).with_detail(detail)
    };
    let others = projects.iter().filter(|project| **project != own);
    let mut list: Vec<MenuItem> = [&own].into_iter().chain(others).take(MAX_RECENT).map(recent).collect();
    let all =
        if projects.len() > MAX_RECENT { format!("All {} projects", projects.len()) } else { "All projects".into() };
    list.push(MenuItem::new(all, "", ui.on_open(Dialog::Projects)));
    let duplicate = ProjectCommand::Create { name: format!("{} (copy)", own.name), origin: Origin::Copy };
    let choose_file = {
        let file_input = file_input.clone();
        Callback::from(move |_| {
            if let Some(input) = file_input.cast::<HtmlElement>() {
                input.click();
            }
        })
    };
    let open_file = {
        let ui = ui.clone();
        let create = |bytes| ProjectCommand::Create { name: "Opened run".to_owned(), origin: Origin::File(bytes) };
        browser::on_file_chosen(move |bytes| ui.command(create(bytes)))
    };
    let on_delete = {
        let ui = ui.clone();
        let own = own.clone();
        Callback::from(move |_| delete(&ui, &own))
    };
    let groups = vec![
        list,
        vec![
            MenuItem::new("New", icons::PLUS, ui.on_command(create_from_script("New project", EMPTY_CLUSTER))),
            MenuItem::new("Duplicate", icons::COPY, ui.on_command(duplicate)),
            MenuItem::new("Rename", icons::EDIT, ui.on_open(Dialog::RenameProject)),
        ],
        vec![
            MenuItem::new("Open a file", icons::FOLDER, choose_file),
            MenuItem::new("Save as a file", icons::IMPORT, ui.on_click(|ui| ui.command(save_file()))),
            MenuItem::new("Import from your cluster", icons::PASTE, ui.on_open(Dialog::Import)),
        ],
        vec![MenuItem::new("Delete", icons::BIN, on_delete)],
    ];
    html! {
        <div class="project-menu">
            <Menu label={own.name} icon={icons::FOLDER} {groups} />
            <input type="file" hidden=true aria-label="The file of a project" ref={file_input} onchange={open_file} />
        </div>
    }
}
