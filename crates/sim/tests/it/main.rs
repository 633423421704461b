//! Tests of whole simulated clusters. They share one binary, because each binary costs link time.

mod replication;
mod timeline;
mod tracking;
