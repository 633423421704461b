//! The wasm module of the npm package: the library, without the page's worker.
//!
//! A `cdylib` would do the same, but Cargo would also link it in each build of the page, which needs only the library.

use shore_js as _;

fn main() {}
