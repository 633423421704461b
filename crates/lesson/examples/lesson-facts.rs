//! Prints docs/reference/lesson-facts.md.

#![allow(clippy::disallowed_macros)] // The example prints.

use shore_lesson::goal::FACTS;

fn main() {
    println!("# The facts of lessons and of \"Run until\"\n");
    println!("Generated from the table in `crates/lesson/src/goal/facts.rs` by `cargo xtask docs`; do not edit.\n");
    println!(
        "`t` is a topic, `p` a partition, `g` a group, `a` a Kafka Streams application,\n\
         `c` a client and `n` a node. `t-*` asks for the worst partition of a\n\
         topic. For clients and nodes, `name*` stands for all names with this prefix.\n"
    );
    println!(
        "`FILTERS` select records: `key=k`, `value=v`, `by=c`, `keyed`, `duplicate`, `retried`, `repeated` (a group has\n\
         handled it twice) and `missed` (its consumer crashed before it was done). `open` and `aborted` select records of\n\
         such transactions, which are left out otherwise. `first` keeps only the oldest match.\n"
    );
    println!("| fact | |\n|---|---|");
    for fact in FACTS {
        let (call, meaning) = fact.doc.split_once(": ").unwrap_or((fact.doc, ""));
        println!("| {call} | {meaning} |");
    }
}
