//! The rows for the headers of a record.

use shore_page_model::state::record_tools::HeaderDraft;
use web_sys::HtmlInputElement;
use yew::prelude::*;

use crate::ui::icons::{self, icon};

type Headers = UseStateHandle<Vec<HeaderDraft>>;

pub fn header_rows(headers: &Headers) -> Html {
    let add = on_change(headers, |rows, _| rows.push(HeaderDraft::default()));
    html! {
        <div class="field header-rows">
            if !headers.is_empty() { <span>{ "Headers" }</span> }
            <>{ for headers.iter().enumerate().map(|(index, header)| row(headers, index, header)) }</>
            <button type="button" class="inline-link" onclick={add}>{ "Add a header" }</button>
        </div>
    }
}

fn row(headers: &Headers, index: usize, header: &HeaderDraft) -> Html {
    let typed = |event: InputEvent| event.target_unchecked_into::<HtmlInputElement>().value();
    let set_name = on_change(headers, move |rows, event| rows[index].name = typed(event));
    let set_value = on_change(headers, move |rows, event| rows[index].value = typed(event));
    let remove = on_change(headers, move |rows, _| drop(rows.remove(index)));
    let number = index + 1;
    html! {
        <div>
            <input type="text" autocomplete="off" placeholder="name" aria-label={format!("Header {number}: name")}
                value={header.name.clone()} oninput={set_name} />
            <input type="text" autocomplete="off" placeholder="value" aria-label={format!("Header {number}: value")}
                value={header.value.clone()} oninput={set_value} />
            <button type="button" class="button plain icon" aria-label={format!("Remove header {number}")}
                onclick={remove}>
                { icon(icons::CLOSE) }
            </button>
        </div>
    }
}

fn on_change<E>(headers: &Headers, change: impl Fn(&mut Vec<HeaderDraft>, E) + 'static) -> Callback<E> {
    let headers = headers.clone();
    Callback::from(move |event| {
        let mut rows = Vec::clone(&headers);
        change(&mut rows, event);
        headers.set(rows);
    })
}
