//! An interpreter for a subset of Java: statements with lambdas, records and a listed set of library methods.
//! docs/features/streams.md describes the subset. This crate knows nothing of Kafka: a [`Host`] adds classes.
//!
//! [`parse`] resolves all names, but does not infer types. Values carry their types, so a type error is an
//! [`Exception`] at run time.
//!
//! No text can hang or exhaust the memory. All work is charged to a budget ([`Machine::charge`]), and the depth of
//! expressions, calls and values is limited. Values are immutable once they are shared, so a clone of a world can
//! share them too.

mod catalog;
mod exception;
mod interpreter;
mod lexer;
mod library;
mod operators;
mod parser;
mod syntax;
mod types;
mod value;

pub use catalog::{Catalog, Class};
pub use exception::{Exception, Position, Result};
pub use interpreter::{Call, Host, Interpreter, Machine};
pub use library::STANDARD;
pub use parser::{MAX_SOURCE_BYTES, parse};
pub use syntax::Program;
pub use types::{RecordType, Scalar, Type};
pub use value::{Collection, CollectionKind, Function, Native, Value, check_size};
