//! A transactional id, as its coordinator knows it.

use std::rc::Rc;

use shore_page_model::state::App;
use shore_page_model::state::layout::state_diagram::TRANSACTION;
use shore_view::message::Subject;
use shore_view::text;
use yew::prelude::*;

use super::{Sheet, events, facts, state_diagram};

pub fn transaction(app: &App, id: &Rc<str>) -> Html {
    let Some(transaction) = app.screen.transactions.iter().find(|transaction| transaction.id == *id) else {
        return Html::default();
    };
    let events = events::latest(app, &Subject::Transaction(id.clone()));
    let mut rows = vec![
        ("State", transaction.state.to_string()),
        ("Producer id", transaction.producer_id.to_string()),
        ("Producer epoch", transaction.producer_epoch.to_string()),
        ("Timeout", text::duration(transaction.timeout_millis.max(0) as u64 * 1_000)),
    ];
    if let Some(pending) = &transaction.pending {
        rows.push(("Next state", pending.to_string()));
    }
    if let Some(started) = transaction.started_millis {
        rows.push(("Last started", text::timestamp(started)));
    }
    html! {
        <Sheet title={id.to_string()} subtitle="Transactional id" is_name=true>
            { state_diagram::state_diagram(&TRANSACTION, &transaction.state, &events) }
            { facts(&rows) }
            <section>
                <h3>{ "Partitions in the transaction" }</h3>
                if transaction.partitions.is_empty() {
                    <p class="muted">{ "None" }</p>
                } else {
                    <ul class="partitions row">
                        { for transaction.partitions.iter().map(|(topic, index)| {
                            let partition = text::partition(topic, *index);
                            html! { <li key={partition.clone()}><code>{ partition }</code></li> }
                        }) }
                    </ul>
                }
            </section>
            { events::list(&events) }
        </Sheet>
    }
}
