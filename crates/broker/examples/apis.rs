//! Prints docs/reference/apis.md.

fn main() {
    print!("{}", shore_broker::apis_markdown());
}
