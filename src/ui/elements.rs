//! Small pieces of markup that several components share. They are plain functions, because each Yew component adds
//! kilobytes to the wasm.

use std::rc::Rc;

use shore_page_model::state::Guide;
use shore_page_model::state::{Msg, Selection};
use shore_view::text;
use yew::prelude::*;

use super::context::Ui;
use super::icons::icon;
use super::live;

/// One of several buttons that choose a view.
pub fn view_button(ui: &Ui, label: &str, is_pressed: bool, message: Msg) -> Html {
    let onclick = ui.on_send(message);
    html! { <button class="button slim" aria-pressed={is_pressed.to_string()} {onclick}>{ label }</button> }
}

/// A button that a lesson can highlight by its `anchor`.
pub fn anchored_button(anchor: &'static str, label: &'static str, onclick: Callback<MouseEvent>) -> Html {
    html! { <button data-anchor={anchor} class="button" {onclick}>{ label }</button> }
}

pub fn slim_button(label: &'static str, onclick: Callback<MouseEvent>) -> Html {
    html! { <button class="button slim" {onclick}>{ label }</button> }
}

pub fn icon_button(label: &'static str, path: &'static str, onclick: Callback<MouseEvent>) -> Html {
    html! { <button class="button plain icon" aria-label={label} title={label} {onclick}>{ icon(path) }</button> }
}

/// The field that narrows a list. `label` names the list for screen readers, as in "Filter events".
pub fn filter_field(label: impl Into<AttrValue>, value: &str, oninput: Callback<InputEvent>) -> Html {
    html! { <input type="search" placeholder="Filter" aria-label={label.into()} value={value.to_owned()} {oninput} /> }
}

/// The name of an item, as a button that shows the item in the panel.
pub fn select_button(ui: &Ui, name: impl Into<AttrValue>, selection: Selection) -> Html {
    let name: AttrValue = name.into();
    html! { <button class="button plain slim" onclick={ui.on_select(selection)}>{ live::name(&name) }</button> }
}

/// A bold number on a card. The `suffix` begins with a space.
pub fn counter(number: i64, suffix: &'static str) -> Html {
    html! { <span><b>{ text::format_number(number) }</b>{ suffix }</span> }
}

pub fn table_head(titles: &[&'static str]) -> Html {
    html! { <thead><tr>{ for titles.iter().map(|title| html! { <th>{ *title }</th> }) }</tr></thead> }
}

/// An option of a `<select>` whose label is also its value.
pub fn name_option(name: &Rc<str>, selected: bool) -> Html {
    html! { <option key={&**name} value={name.to_string()} {selected}>{ name.clone() }</option> }
}

/// An option of a `<datalist>`.
pub fn suggestion(value: &Rc<str>) -> Html {
    html! { <option key={&**value} value={value.to_string()} /> }
}

/// For a roving tabindex: the Tab key reaches one element of a group, and the arrow keys reach the others.
pub fn tabindex(is_tab_stop: bool) -> &'static str {
    if is_tab_stop { "0" } else { "-1" }
}

pub fn on_toggle<E>(state: &UseStateHandle<bool>) -> Callback<E> {
    let state = state.clone();
    Callback::from(move |_| state.set(!*state))
}

/// The line below counters that began at a reload.
pub fn since_reload(guide: &Guide) -> Html {
    html! { if guide.counts_since_reload { <p class="small muted since-reload">{ "Counted since the reload" }</p> } }
}
