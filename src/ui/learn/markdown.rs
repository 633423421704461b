//! Renders CommonMark. The text may be a stranger's, so HTML in it is shown as text, and images are not loaded.

use std::rc::Rc;

use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag, TextMergeStream};
use shore_lesson::Course;
use yew::prelude::*;

use super::course::use_course;
use super::glossary::TermButton;
use crate::ui::drawer::terminal::CommandButton;

#[derive(PartialEq, Properties)]
pub struct MarkdownProps {
    pub text: AttrValue,
}

/// Paragraphs and lists. Terms of the glossary become buttons, and `[1]` becomes the letter of a callout.
#[component]
pub fn Markdown(props: &MarkdownProps) -> Html {
    let course = use_course(true).and_then(Result::ok);
    Renderer { course, is_inline: false, linked: Vec::new() }.render(&props.text)
}

/// Text within a line, without buttons.
pub fn inline(text: &str) -> Html {
    Renderer { course: None, is_inline: true, linked: Vec::new() }.render(text)
}

struct Renderer {
    course: Option<Rc<Course>>,
    is_inline: bool,
    /// The terms that have a button already.
    linked: Vec<String>,
}

/// Deeper elements are flattened, because rendering them could overflow the stack.
const MAX_DEPTH: usize = 12;

impl Renderer {
    fn render(&mut self, text: &str) -> Html {
        let mut open: Vec<(Tag, Vec<Html>)> = Vec::new();
        let mut nodes = Vec::new();
        for event in TextMergeStream::new(Parser::new(text)) {
            let node = match event {
                Event::Start(tag) => {
                    open.push((tag, std::mem::take(&mut nodes)));
                    continue;
                }
                Event::End(_) => {
                    let Some((tag, siblings)) = open.pop() else { continue };
                    let children = std::mem::replace(&mut nodes, siblings);
                    if open.len() > MAX_DEPTH {
                        nodes.extend(children);
                        continue;
                    }
                    self.element(&tag, children.into_iter().collect())
                }
                Event::Text(text) => match open.last() {
                    Some((tag, _)) if is_shell(tag) => commands(&text),
                    Some((Tag::Strong, _)) => self.defined_term(&text),
                    Some((Tag::Paragraph | Tag::Item, _)) if !self.is_inline => self.prose(&text),
                    _ => html! { { &*text } },
                },
                Event::Code(code)
                    if !self.is_inline && code.starts_with("kafka-") && code.contains("localhost:9092") =>
                {
                    html! { <CommandButton command={code.to_string()} /> }
                }
                Event::Code(code) => html! { <code>{ &*code }</code> },
                Event::Html(text) | Event::InlineHtml(text) => html! { { &*text } },
                Event::SoftBreak => html! { " " },
                Event::HardBreak => html! { <br /> },
                Event::Rule => html! { <hr /> },
                _ => continue,
            };
            nodes.push(node);
        }
        nodes.into_iter().collect()
    }

    fn element(&self, tag: &Tag, children: Html) -> Html {
        match tag {
            Tag::Emphasis => html! { <em>{ children }</em> },
            Tag::Strong => html! { <strong>{ children }</strong> },
            Tag::Link { dest_url, .. } if dest_url.starts_with("https://") || dest_url.starts_with("http://") => {
                html! { <a href={dest_url.to_string()} target="_blank" rel="noopener noreferrer">{ children }</a> }
            }
            _ if self.is_inline => children,
            Tag::Paragraph | Tag::HtmlBlock => html! { <p>{ children }</p> },
            Tag::Heading { .. } => html! { <h3>{ children }</h3> },
            Tag::BlockQuote(_) => html! { <blockquote>{ children }</blockquote> },
            _ if is_shell(tag) => html! { <div class="commands stack">{ children }</div> },
            Tag::CodeBlock(_) => html! { <pre><code>{ children }</code></pre> },
            Tag::List(None) => html! { <ul>{ children }</ul> },
            Tag::List(Some(start)) => html! { <ol start={start.to_string()}>{ children }</ol> },
            Tag::Item => html! { <li>{ children }</li> },
            _ => children,
        }
    }

    fn defined_term(&mut self, words: &str) -> Html {
        match self.course.clone().as_ref().and_then(|course| course.term(words)) {
            Some(term) => self.term_button(&term.name, words),
            None => html! { { words } },
        }
    }

    fn term_button(&mut self, term: &str, words: &str) -> Html {
        self.linked.push(term.to_owned());
        html! { <><TermButton term={term.to_owned()} label={words.to_owned()} /><span></span></> }
    }

    /// Links the first use of each term that is not basic, and draws the letters of callouts.
    fn prose(&mut self, text: &str) -> Html {
        let course = self.course.clone().unwrap_or_default();
        let mut nodes = Vec::new();
        let mut rendered_end = 0;
        let mut next_term_start = 0;
        let mut is_in_word = false;
        for (index, ch) in text.char_indices() {
            let is_word_start = !std::mem::replace(&mut is_in_word, ch.is_alphanumeric() || ch == '-');
            let (node, length) = match (&text.as_bytes()[index..], is_word_start && index >= next_term_start) {
                _ if index < rendered_end => continue,
                // The non-breaking space keeps a callout from wrapping to the start of a line.
                ([b' ', b'[', digit @ b'1'..=b'3', b']', ..], _) => {
                    (html! { <>{ "\u{a0}" }{ callout(digit - b'0') }</> }, 4)
                }
                ([b'[', digit @ b'1'..=b'3', b']', ..], _) => (callout(digit - b'0'), 3),
                (_, true) => match course.term_at(&text[index..]) {
                    Some((term, length)) if !term.is_basic && !self.linked.contains(&term.name) => {
                        (self.term_button(&term.name, &text[index..index + length]), length)
                    }
                    found => {
                        next_term_start = index + found.map_or(0, |(_, length)| length);
                        continue;
                    }
                },
                _ => continue,
            };
            nodes.extend([html! { { &text[rendered_end..index] } }, node]);
            rendered_end = index + length;
            next_term_start = rendered_end;
        }
        nodes.into_iter().chain([html! { { &text[rendered_end..] } }]).collect()
    }
}

fn is_shell(tag: &Tag) -> bool {
    matches!(tag, Tag::CodeBlock(CodeBlockKind::Fenced(language)) if &**language == "sh")
}

/// A button for each command of a code block. Empty lines separate the commands.
fn commands(text: &str) -> Html {
    text.split("\n\n").map(|command| html! { <CommandButton command={command.trim().to_owned()} /> }).collect()
}

/// A number would read as a part of the sentence, so the page shows a letter.
fn callout(number: u8) -> Html {
    let letter = char::from(b'A' + number - 1);
    let onclick = Callback::from(move |_| super::callouts::reveal_callout(letter));
    html! {
        <span class={format!("callout callout-{number}")} {onclick} role="img" aria-label={format!("callout {letter}")}>
            { letter }
        </span>
    }
}
