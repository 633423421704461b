//! Prints docs/reference/streams-api.md.

#![allow(clippy::disallowed_macros)] // The example prints.

use shore_java_interpreter::STANDARD;
use shore_streams::{CATALOG, CONFIGS};

fn main() {
    println!("# The classes and configs of topologies\n");
    println!(
        "Generated from the tables in `crates/streams` and `crates/java-interpreter` by `cargo xtask docs`; do not edit."
    );
    println!("[streams.md](../features/streams.md) describes the language. An argument with `?` is optional.");
    for (title, catalog) in [("Kafka Streams", CATALOG), ("Java", STANDARD)] {
        println!("\n## {title}\n\n| class | static members | methods |\n|---|---|---|");
        for class in catalog.classes {
            println!("| `{}` | {} | {} |", class.name, class.statics, class.methods);
        }
    }
    println!("\n## Configs\n\n| name | default | values |\n|---|---|---|");
    for (name, default, values) in CONFIGS {
        println!("| `{name}` | {default} | {values} |");
    }
}
