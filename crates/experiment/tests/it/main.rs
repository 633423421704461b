//! Tests of projects, imports and comparisons. The checker of `shore-page-model` has those of reloads.

mod checker;
mod clusters;
mod compare;
mod import;
mod project;
