//! `cargo xtask docs` writes the documents that are generated from code, and checks the other documents.
//! `cargo xtask build-docs` turns them into a web site.

use std::fs;
use std::path::Path;

use crate::runner::{Outcome, Run, root};
use crate::{native, setup};

struct Document {
    path: &'static str,
    /// The command that prints the document. It names a native program or a Node script.
    generator: &'static str,
}

const DOCUMENTS: &[Document] = &[
    Document { path: "crates/wire/src/fields/schemas.txt", generator: "scripts/message-schemas.mjs" },
    Document { path: "docs/reference/actions.md", generator: "examples/actions" },
    Document { path: "packages/npm/src/generated/actions.ts", generator: "examples/actions typescript" },
    Document { path: "docs/reference/apis.md", generator: "examples/apis" },
    Document { path: "docs/limits/configs.md", generator: "examples/configs" },
    Document { path: "docs/reference/lesson-facts.md", generator: "examples/lesson-facts" },
    Document { path: "docs/reference/options.md", generator: "scripts/options-reference.mjs" },
    Document { path: "docs/reference/streams-api.md", generator: "examples/streams-api" },
];

pub fn run(arguments: &[String]) -> Outcome {
    let only_check = match arguments {
        [] => false,
        [flag] if flag == "--check" => true,
        _ => return Err("the only option is --check".to_owned()),
    };
    for Document { path, generator } in DOCUMENTS {
        let file = root().join(path);
        let text = generator_command(generator)?.output()?;
        if fs::read_to_string(&file).is_ok_and(|old| old == text) {
            continue;
        }
        if only_check {
            return Err(format!("{path} is outdated; run `cargo xtask docs`"));
        }
        fs::write(&file, text).map_err(|error| format!("{path}: {error}"))?;
        println!("wrote {path}");
    }
    check_fidelity_size()?;
    check_links()
}

/// `cargo xtask build-docs`. The generated documents are committed, so this compiles nothing.
pub fn build_site(_: &[String]) -> Outcome {
    const TOOLS: &str = "xtask/typedoc";
    setup::npm_packages(TOOLS)?;
    Run::line("node node_modules/typedoc/bin/typedoc").within(TOOLS).step("Building dist/docs (15 seconds)")?;
    Run::line("node node_modules/pagefind/lib/runner/bin.cjs").within(TOOLS).quiet_step("Building its search index")
}

fn generator_command(generator: &str) -> Outcome<Run> {
    if generator.ends_with(".mjs") {
        return native::script(generator);
    }
    let mut words = generator.split(' ');
    Ok(native::program(words.next().unwrap_or_default())?.args(words))
}

/// Users should read all of this document, so it must stay short.
fn check_fidelity_size() -> Outcome {
    const PATH: &str = "docs/FIDELITY.md";
    const MAX_BYTES: u64 = 15_000;
    let bytes = fs::metadata(root().join(PATH)).map_err(|error| format!("{PATH}: {error}"))?.len();
    if bytes > MAX_BYTES {
        return Err(format!("{PATH} has more than {MAX_BYTES} bytes; move the limits of a feature to its document"));
    }
    Ok(())
}

/// Checks that all links to files of the repository have a target.
fn check_links() -> Outcome {
    let documents = Run::line("git ls-files --cached --others --exclude-standard *.md").output()?;
    let mut broken = Vec::new();
    for document in documents.lines() {
        let path = root().join(document);
        let text = fs::read_to_string(&path).map_err(|error| format!("{document}: {error}"))?;
        let folder = path.parent().unwrap_or(Path::new(""));
        broken
            .extend(linked_files(&text).filter(|to| !folder.join(to).exists()).map(|to| format!("{document} -> {to}")));
    }
    if broken.is_empty() { Ok(()) } else { Err(format!("broken links:\n  {}", broken.join("\n  "))) }
}

/// Returns the files that a Markdown text links to, without anchors.
fn linked_files(text: &str) -> impl Iterator<Item = &str> {
    let targets = text.split("](").skip(1).filter_map(|rest| rest.split([')', '#']).next());
    targets.filter(|target| !target.is_empty() && !target.contains("://"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_to_files_are_found() {
        let text = "[a](A.md), [b](../b/#part), [here](#there), [site](https://example.org/x) and [c] (d)";
        assert_eq!(linked_files(text).collect::<Vec<_>>(), ["A.md", "../b/"]);
    }
}
