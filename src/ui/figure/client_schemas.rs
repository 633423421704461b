//! The writer schemas of the producers beside the reader schemas of the consumers.

use shore_page_model::state::Selection;
use shore_sim::ClientSpec;
use shore_view::message::{SchemaFormat, Screen};
use shore_view::text;
use yew::prelude::*;

use crate::ui::context::Ui;

pub fn figure(ui: &Ui, screen: &Screen) -> Html {
    let writers = screen.producers.iter().filter_map(|producer| {
        let ClientSpec::Producer(spec) = &*screen.client(&producer.name)? else { return None };
        let schema = spec.format?.indent(spec.schema.as_ref()?);
        let name = &producer.name;
        let select = ui.on_select(Selection::Producer { name: name.clone() });
        let written = text::count(producer.counts.acknowledged, "record");
        Some(html! {
            <section data-anchor={format!("client:{name}")}>
                <h2>{ "Writer schema of " }<button class="button slim" onclick={select}>{ name.clone() }</button></h2>
                <pre class="code-block">{ schema }</pre>
                <p class="muted">{ format!("{written} written") }</p>
            </section>
        })
    });
    let members = screen.groups.iter().flat_map(|group| group.members.iter().map(move |member| (group, member)));
    let readers = members.filter_map(|(group, member)| {
        let name = member.actor.clone()?;
        let ClientSpec::Consumer(spec) = &*screen.client(&name)? else { return None };
        let select = ui.on_select(Selection::Member { group: group.id.clone(), name: name.clone() });
        Some(html! {
            <section data-anchor={format!("client:{name}")}>
                <h2>{ "Reader schema of " }<button class="button slim" onclick={select}>{ name.clone() }</button></h2>
                <pre class="code-block">{ SchemaFormat::Avro.indent(spec.schema.as_ref()?) }</pre>
                if let Some(lag) = screen.lag(group) {
                    <p class="muted" title={lag.origin.explanation()}>{ "Lag " }{ text::format_number(lag.records) }</p>
                }
                if let Some(error) = &member.last_error { <p class="form-error tinted tone-bad">{ error.clone() }</p> }
            </section>
        })
    });
    html! { <div class="client-schemas">{ for writers.chain(readers) }</div> }
}
