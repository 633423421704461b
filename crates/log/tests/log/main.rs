//! Tests of the public interface of a log.

mod append;
mod compaction;
mod crashing_store;
mod damage;
mod deletion;
mod producers;
mod read;
mod recovery;
mod retention;
mod rewind;
mod roll;
mod support;
mod transactions;
