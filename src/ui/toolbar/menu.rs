//! A button that opens a menu.

use wasm_bindgen::JsCast;
use web_sys::{Element, Node};
use yew::prelude::*;

use crate::ui::browser::{self, query_all};
use crate::ui::elements::on_toggle;
use crate::ui::icons::{self, icon};

#[derive(PartialEq, Properties)]
pub struct MenuProps {
    pub label: AttrValue,
    /// The menu with the plus sign stands out.
    #[prop_or_default]
    pub icon: Option<&'static str>,
    #[prop_or_default]
    pub shortcut: Option<&'static str>,
    /// Lines separate the groups.
    pub groups: Vec<Vec<MenuItem>>,
}

#[derive(PartialEq)]
pub struct MenuItem {
    label: AttrValue,
    icon: &'static str,
    detail: Option<String>,
    onclick: Callback<MouseEvent>,
}

impl MenuItem {
    pub fn new(label: impl Into<AttrValue>, icon: &'static str, onclick: Callback<MouseEvent>) -> Self {
        Self { label: label.into(), icon, detail: None, onclick }
    }

    /// Adds a remark at the end of the row.
    pub fn with_detail(self, detail: String) -> Self {
        Self { detail: Some(detail), ..self }
    }
}

#[component]
pub fn Menu(props: &MenuProps) -> Html {
    let is_open = use_state_eq(|| false);
    let button = use_node_ref();
    let container = use_node_ref();
    use_effect_with((*is_open, container.clone()), |(_, container)| {
        move_focus(container, "Home");
    });
    // The focus returns to the button before a dialog opens, so that the dialog can return it there as well.
    let close = {
        let is_open = is_open.setter();
        let button = button.clone();
        move || {
            browser::focus(&button);
            is_open.set(false);
        }
    };
    let item = |item: &MenuItem| {
        let close = close.clone();
        let onclick = item.onclick.reform(move |event| {
            close();
            event
        });
        html! {
            <button class="button plain" role="menuitem" tabindex="-1" {onclick}>
                { icon(item.icon) }<span>{ &item.label }</span>
                if let Some(detail) = &item.detail { <small class="muted">{ detail }</small> }
            </button>
        }
    };
    let onkeydown = {
        let close = close.clone();
        let container = container.clone();
        move |event: KeyboardEvent| {
            if event.key() == "Escape" {
                event.prevent_default();
                close();
            } else if move_focus(&container, &event.key()).is_some() {
                event.prevent_default();
            }
        }
    };
    let onfocusout = {
        let is_open = is_open.setter();
        let container = container.clone();
        move |event: FocusEvent| {
            let next = event.related_target().and_then(|next| next.dyn_into::<Node>().ok());
            if !container.get().is_some_and(|container| container.contains(next.as_ref())) {
                is_open.set(false);
            }
        }
    };
    // Safari does not focus a button that is clicked. The menu would lose the focus, and close before the click.
    let keep_focus = |event: MouseEvent| event.prevent_default();
    let groups = props.groups.iter().filter(|items| !items.is_empty());
    html! {
        <div class="menu" ref={container} {onfocusout} onmousedown={keep_focus}>
            <button class={classes!("button", (props.icon != Some(icons::PLUS)).then_some("plain"))} ref={button}
                aria-haspopup="menu" aria-expanded={is_open.to_string()} aria-keyshortcuts={props.shortcut}
                onclick={on_toggle(&is_open)}>
                { props.icon.map(icon) }<span>{ &props.label }</span>{ icon(icons::CHEVRON_DOWN) }
            </button>
            if *is_open {
                <div class="floating" role="menu" aria-label={&props.label} {onkeydown}>
                    { for groups.map(|items| html! { <div role="group">{ for items.iter().map(item) }</div> }) }
                </div>
            }
        </div>
    }
}

/// Returns `None` if the key does not move the focus.
fn move_focus(container: &NodeRef, key: &str) -> Option<()> {
    let items = query_all(&container.cast::<Element>()?, "[role=menuitem]");
    let last = items.len().checked_sub(1)?;
    let current = items.iter().position(|item| item.matches(":focus") == Ok(true));
    let next = match key {
        "Home" => 0,
        "End" => last,
        "ArrowDown" => (current? + 1) % items.len(),
        "ArrowUp" => current?.checked_sub(1).unwrap_or(last),
        _ => return None,
    };
    items[next].focus().ok()
}
