//! The drawings above the chapters. Each shows records as boxes, as the stage does.

use yew::prelude::*;

/// The left edge of the box at this index in a row.
fn x(index: usize) -> f64 {
    0.5 + 11.0 * index as f64
}

/// A row of boxes.
fn boxes(indexes: std::ops::Range<usize>, y: f64, height: f64, kind: &'static str) -> Html {
    let record_box = |index| {
        html! {
            <rect class={kind} x={x(index).to_string()} y={y.to_string()} width="9" height={height.to_string()}
                rx="1.6" />
        }
    };
    html! { <>{ for indexes.map(record_box) }</> }
}

/// The position of a consumer below a row.
fn mark(index: usize, y: f64, kind: &'static str) -> Html {
    html! { <path class={classes!("mark", kind)} d={format!("M{} {}h7l-3.5-6z", x(index) + 1.0, y + 6.0)} /> }
}

pub fn chapter_icon(chapter: &str) -> Html {
    let drawing = match chapter {
        "Topics and offsets" => html! { <>{ boxes(0..8, 10.0, 14.0, "") }{ mark(5, 27.0, "kind-group") }</> },
        "Command line and code" => html! {
            <><path class="line" d="M14 12L3 22l11 10M73 12l11 10-11 10" />{ boxes(2..6, 15.0, 14.0, "") }</>
        },
        "Partitions and keys" => {
            html! { <>{ boxes(0..5, 2.0, 10.0, "") }{ boxes(0..8, 17.0, 10.0, "") }{ boxes(0..3, 32.0, 10.0, "") }</> }
        }
        "Consumer groups" => html! {
            <>
                { boxes(0..8, 5.0, 10.0, "") }{ mark(5, 16.0, "kind-group") }
                { boxes(0..8, 26.0, 10.0, "") }{ mark(7, 37.0, "kind-produce") }
            </>
        },
        "Queues" => html! {
            <>
                { boxes(0..2, 10.0, 14.0, "old") }{ boxes(2..8, 10.0, 14.0, "") }
                { mark(2, 27.0, "kind-group") }{ mark(3, 27.0, "kind-produce") }{ mark(5, 27.0, "kind-good") }
            </>
        },
        "Delivery guarantees" => html! {
            <>
                { boxes(0..4, 15.0, 14.0, "") }{ boxes(4..6, 15.0, 14.0, "open") }
                <rect class="done" x="67.5" y="15" width="19" height="14" rx="7" />
                <path class="line kind-good" d="M73 22l3 3 5-6" />
            </>
        },
        "Retention and compaction" => {
            html! {
                <>{ boxes(0..2, 15.0, 14.0, "old") }{ boxes(3..4, 15.0, 14.0, "") }{ boxes(5..8, 15.0, 14.0, "") }</>
            }
        }
        "Replication" => html! {
            <>
                { boxes(0..7, 3.0, 16.0, "") }{ boxes(0..6, 25.0, 5.0, "") }{ boxes(0..6, 36.0, 5.0, "") }
                <path class="line" d="M66 0v44" />
            </>
        },
        "Kafka Connect" => html! {
            <>
                <path class="line" d="M2 10h16v26H2zM2 19h16M2 27h16M18 23h12M58 23h12M70 12h16l-3 24H73z" />
                { boxes(3..5, 17.0, 12.0, "") }
            </>
        },
        "Schemas" => html! {
            <>
                <path class="line" d="M16 6H9v12l-5 4 5 4v12h7M71 6h7v12l5 4-5 4v12h-7" />
                { boxes(2..6, 9.0, 10.0, "") }{ boxes(2..5, 25.0, 10.0, "") }{ boxes(5..6, 25.0, 10.0, "open") }
            </>
        },
        "Stream processing" => html! {
            <>
                { boxes(0..2, 4.0, 12.0, "") }{ boxes(0..2, 28.0, 12.0, "") }{ boxes(6..8, 16.0, 12.0, "") }
                <path class="line" d="M23 10l14 8M23 34l14-8M52 22h12" /><circle class="on" cx="44" cy="22" r="8" />
            </>
        },
        "Designing with Kafka" => html! {
            <>
                { boxes(0..3, 15.0, 14.0, "") }
                <path class="line" d="M37 22h12M45 18l4 4-4 4" />
                { boxes(5..8, 15.0, 14.0, "") }
            </>
        },
        _ => html! {
            <>
                <path class="line" d="M44 10L17 34M44 10l27 24M17 34h54" />
                <circle class="on" cx="44" cy="10" r="8" />
                <circle cx="17" cy="34" r="8" />
                <circle cx="71" cy="34" r="8" />
            </>
        },
    };
    html! { <svg class="figure" viewBox="0 0 88 44" width="56" height="28" aria-hidden="true">{ drawing }</svg> }
}
