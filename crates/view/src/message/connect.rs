//! Kafka Connect and the external systems in the Flow view.
use std::collections::BTreeMap;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_app::external::database::{quote_name, quote_table, quote_text};

use super::Health;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ConnectWorker {
    pub name: Rc<str>,
    pub health: Health,
    pub status: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ConnectorNode {
    pub name: String,
    pub is_source: bool,
    pub is_paused: bool,
    pub health: Health,
    pub summary: String,
    /// The short form of `trace`, or the reason for a retry.
    pub problem: Option<String>,
    pub trace: Option<String>,
    pub warning: Option<String>,
    pub config: BTreeMap<String, String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SystemNode {
    /// Such as `table:orders`.
    pub id: Rc<str>,
    pub name: String,
    /// How many rows, lines or objects are left out.
    pub omitted: usize,
    pub content: SystemContent,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SystemContent {
    Table(Rc<TableRows>),
    File {
        lines: Vec<String>,
        is_input: bool,
    },
    /// The keys of the newest objects.
    Bucket(Vec<String>),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TableRows {
    pub name: String,
    pub columns: Vec<TableColumn>,
    pub rows: Vec<Vec<Option<String>>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TableColumn {
    pub name: String,
    pub kind: String,
    pub is_key: bool,
    pub needs_value: bool,
}

impl TableRows {
    /// The statement that inserts a row. A column without a value gets its default.
    pub fn insert(&self, values: impl Iterator<Item = Option<String>>) -> String {
        let values: Vec<_> = values.map(|value| value.as_deref().map_or("DEFAULT".to_owned(), quote_text)).collect();
        format!("INSERT INTO {} VALUES ({})", quote_table(&self.name), values.join(", "))
    }

    /// The condition that selects a row. `None` in a table without a primary key.
    pub fn condition(&self, row: &[Option<String>]) -> Option<String> {
        let key = self.columns.iter().zip(row).filter(|(column, _)| column.is_key);
        let parts: Vec<_> = key
            .filter_map(|(column, value)| {
                Some(format!("{} = {}", quote_name(&column.name), quote_text(value.as_ref()?)))
            })
            .collect();
        (!parts.is_empty()).then(|| parts.join(" AND "))
    }
}
