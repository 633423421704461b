//! Tests of projects, imports and comparisons. The checker of `shore-page` has those of reloads.

mod clusters;
mod compare;
mod import;
mod project;
