//! Tests of projects, imports and comparisons. The checker of `shore-page-model` has those of reloads.

mod clusters;
mod compare;
mod import;
mod project;
