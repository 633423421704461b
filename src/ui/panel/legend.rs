//! The legend: what the marks on the stage mean.

use shore_page_model::state::RequestKind;
use yew::prelude::*;

use crate::ui::router::Link;
use crate::ui::site::Route;

#[component]
pub fn Legend() -> Html {
    let records = [
        ("", "A record with its offset, key and value. Equal keys have the same colour"),
        ("duplicate", "Duplicate: a retry wrote the record again"),
        ("tombstone", "Tombstone: a null value, which deletes its key in a compacted topic"),
        ("gap", "Offsets whose records were removed by compaction"),
        ("lost", "Lost: truncated from the log after it was written"),
    ];
    let kinds = [
        (RequestKind::Produce, "write records"),
        (RequestKind::Fetch, "read records"),
        (RequestKind::Group, "join, sync, heartbeat"),
        (RequestKind::Offsets, "commit and look up positions"),
        (RequestKind::Metadata, "find brokers, leaders and versions"),
        (RequestKind::Admin, "manage topics, configs and producer ids"),
    ];
    html! {
        <>
            { lesson_link() }
            <section>
                <h3>{ "Partitions" }</h3>
                <ul class="legend stack">
                    <li>
                        <span class="batch">{ "42" }</span>
                        <span>{ "Record batch with its first offset, newest on the right" }</span>
                    </li>
                    <li>
                        <span class="batch keyed">{ "42" }</span>
                        <span>{ "A key has one colour everywhere, if its topic has at most 12 keys" }</span>
                    </li>
                    <li>
                        <span class="batch uncommitted">{ "43" }</span>
                        <span>{ "Above the high watermark: consumers cannot read it yet" }</span>
                    </li>
                    <li>
                        <span class="batch txn-open">{ "44" }</span>
                        <span>
                            { "In an open transaction: " }<code>{ "read_committed" }</code>{ " consumers wait" }
                        </span>
                    </li>
                    <li>
                        <span class="batch txn-aborted">{ "45" }</span>
                        <span>{ "Aborted: " }<code>{ "read_committed" }</code>{ " consumers skip it" }</span>
                    </li>
                    <li>
                        <span class="batch commit-marker">{ "C" }</span>
                        <span>{ "End of a committed transaction; A if it was aborted" }</span>
                    </li>
                    <li><i class="replicated"></i><span>{ "A batch that a follower has replicated" }</span></li>
                    <li>
                        <i class="mark mark-0"></i>
                        <span>{ "Next record that a consumer reads, in the colour of the consumer" }</span>
                    </li>
                </ul>
            </section>
            <section>
                <h3>{ "Records, with one broker" }</h3>
                <ul class="legend stack">
                    { for records.iter().map(|(class, meaning)| html! {
                        <li><i class={classes!("cell", *class)}></i><span>{ *meaning }</span></li>
                    }) }
                </ul>
            </section>
            <section>
                <h3>{ "Requests" }</h3>
                <ul class="legend stack">
                    { for kinds.iter().map(|(kind, purpose)| html! {
                        <li>
                            <i class={format!("swatch kind-{}", kind.slug())}></i>
                            <span><b>{ kind.label() }</b>{ ": " }{ *purpose }</span>
                        </li>
                    }) }
                </ul>
                <p class="small muted">
                    { "A box carries records in the colours of their keys: from or to a client, or to a follower. " }
                    { "A dot is a request, a ring is a response." }
                </p>
            </section>
        </>
    }
}

#[component]
pub fn FlowLegend() -> Html {
    let records = [
        ("", "A record, with its key above its value. Each lane is a partition, newest on the right"),
        ("uncommitted", "In an open transaction"),
        ("aborted", "In an aborted transaction"),
        ("traced", "The selected record, what it came from, and what came from it"),
    ];
    let entry = |(class, meaning): (&'static str, &str)| {
        html! {
            <li>
                <span class={classes!("lane-record", class)}><b>{ "key" }</b><span>{ "42" }</span></span>
                <span>{ meaning }</span>
            </li>
        }
    };
    html! {
        <>
            { lesson_link() }
            <section>
                <h3>{ "Topics" }</h3>
                <ul class="legend stack">{ for records.map(entry) }</ul>
                <p class="small muted">{ "Three dots mean that older records do not fit into the lane." }</p>
            </section>
            <section>
                <h3>{ "Kafka Streams" }</h3>
                <p class="muted">
                    { "Open an application to see its internal topics, state stores, windows and instances. " }
                    { "Click an operator to see its code." }
                </p>
            </section>
        </>
    }
}

fn lesson_link() -> Html {
    html! {
        <p class="small">{ "New to Kafka? " }<Link to={Route::Learn}>{ "Start with a lesson" }</Link></p>
    }
}
