#![expect(clippy::disallowed_methods, reason = "tests read their cases from files")]

mod errors;
mod referee;
