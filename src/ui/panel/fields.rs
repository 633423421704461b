//! Decoded fields and the bytes that they come from.

use shore_view::message::Field;
use shore_view::text;
use yew::prelude::*;

#[derive(PartialEq, Properties)]
pub struct FieldsProps {
    pub title: AttrValue,
    pub fields: Vec<Field>,
    /// The first bytes.
    pub bytes: Vec<u8>,
    pub total_bytes: u64,
}

/// A table of fields above a hex dump. Hovering over a field highlights its bytes.
#[component]
pub fn Fields(props: &FieldsProps) -> Html {
    let highlighted = use_state(|| None::<(u32, u32)>);
    let highlight = |range: Option<(u32, u32)>| {
        let highlighted = highlighted.clone();
        Callback::from(move |_: MouseEvent| highlighted.set(range))
    };
    let row = |(index, field): (usize, &Field)| {
        let is_highlighted = field.bytes.is_some() && field.bytes == *highlighted;
        let class = classes!(is_highlighted.then_some("highlighted"));
        html! {
            <tr key={index} {class} onmouseenter={highlight(field.bytes)}>
                <td style={format!("--depth:{}", field.depth.min(5))}>{ field.name.clone() }</td>
                <td>
                    <span class="value">{ field.value.clone() }</span>
                    if !field.meaning.is_empty() {
                        <small>{ field.meaning.clone() }</small>
                    }
                </td>
            </tr>
        }
    };
    let shown_bytes = props.bytes.len() as u64;
    html! {
        <section>
            <h3>{ props.title.clone() }{ " " }<span class="muted small">{ text::size(props.total_bytes) }</span></h3>
            <table class="table of-text fields" onmouseleave={highlight(None)}>
                <tbody>{ for props.fields.iter().enumerate().map(row) }</tbody>
            </table>
            { hex_dump(&props.bytes, *highlighted) }
            if shown_bytes < props.total_bytes {
                <p class="small muted">
                    { format!("First {} of {}", text::size(shown_bytes), text::size(props.total_bytes)) }
                </p>
            }
        </section>
    }
}

const BYTES_PER_LINE: usize = 8;

/// `highlighted` is a start and a length.
fn hex_dump(bytes: &[u8], highlighted: Option<(u32, u32)>) -> Html {
    let is_highlighted = |position: usize| {
        highlighted.is_some_and(|(start, len)| (start as usize..(start + len) as usize).contains(&position))
    };
    let hex_byte = |(position, byte): (usize, &u8)| {
        if is_highlighted(position) {
            html! { <><mark>{ format!("{byte:02x}") }</mark>{ " " }</> }
        } else {
            html! { { format!("{byte:02x} ") } }
        }
    };
    let lines = bytes.chunks(BYTES_PER_LINE).enumerate().map(|(row, line)| {
        let start = row * BYTES_PER_LINE;
        let padding = " ".repeat(3 * (BYTES_PER_LINE - line.len()));
        let ascii: String = line.iter().copied().map(printable_char).collect();
        html! {
            <>
                <span class="offset">{ format!("{start:04x}  ") }</span>
                { for (start..).zip(line).map(hex_byte) }
                { padding }
                <span class="offset">{ " " }</span>{ ascii }{ "\n" }
            </>
        }
    });
    html! { <pre class="hex code-block" tabindex="0" aria-label="Bytes">{ for lines }</pre> }
}

fn printable_char(byte: u8) -> char {
    if byte.is_ascii_graphic() || byte == b' ' { char::from(byte) } else { '·' }
}
