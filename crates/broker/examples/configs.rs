//! Prints docs/limits/configs.md.

fn main() {
    print!("{}", shore_broker::configs_markdown());
}
