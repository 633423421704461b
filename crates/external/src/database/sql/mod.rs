//! A subset of PostgreSQL's SQL. Each statement is parsed and executed by one function.

mod definitions;
mod dump;
mod expression;
mod queries;
mod tokens;

use std::fmt;

use shore_base::WallTime;

use self::tokens::Tokens;
pub use self::tokens::{quote_name, quote_table, quote_text, split_statement};
use super::table::PUBLIC;
use super::{Database, Datum, SqlError, Table, Transaction};

/// Statements with which tutorials prepare a server, and why the model does not need them.
const UNNEEDED: [(&[&str], &str); 5] = [
    (&["create schema"], "a schema appears with its first table"),
    (&["create database"], "every name leads to the same database"),
    (&["create user", "create role", "alter user", "alter role", "grant"], "every user may do everything"),
    (&["create publication", "alter system set wal_level"], "connectors can read the changes of all tables"),
    (&["create index"], "the tables are small"),
];

/// A connection to the database.
#[derive(Clone, Default)]
pub struct Session {
    state: State,
    search_path: Option<String>,
}

#[derive(Clone, Default)]
enum State {
    /// Each statement is a transaction.
    #[default]
    Idle,
    /// After `BEGIN`.
    Open(Transaction),
    /// A statement of the open transaction has failed.
    Aborted,
}

/// The result of a statement. It prints as in psql.
pub enum Outcome {
    /// A command tag, such as `INSERT 0 1`. It is empty for an empty statement.
    Done(String),
    /// The names of the columns, and the rows.
    Rows(Vec<String>, Vec<Vec<Datum>>),
}

impl Session {
    /// Runs one statement, without its semicolon.
    pub fn execute(&mut self, database: &mut Database, statement: &str, now: WallTime) -> Result<Outcome, SqlError> {
        let search_path = self.search_path().to_owned();
        let result =
            Tokens::new(statement, &search_path).and_then(|mut tokens| self.dispatch(database, &mut tokens, now));
        if result.is_err() && self.is_in_transaction() {
            self.state = State::Aborted;
        }
        result.map_err(SqlError)
    }

    /// Whether `COMMIT` or `ROLLBACK` is still to come.
    pub fn is_in_transaction(&self) -> bool {
        !matches!(self.state, State::Idle)
    }

    /// Whether a statement of the open transaction has failed.
    pub fn is_aborted(&self) -> bool {
        matches!(self.state, State::Aborted)
    }

    /// Finds a table by its name in SQL.
    pub fn find_table<'a>(&self, database: &'a Database, name: &str) -> Result<&'a Table, SqlError> {
        Ok(database.table(&Tokens::new(name, self.search_path())?.table_name()?)?)
    }

    fn search_path(&self) -> &str {
        self.search_path.as_deref().unwrap_or(PUBLIC)
    }

    fn dispatch(&mut self, database: &mut Database, tokens: &mut Tokens, now: WallTime) -> Result<Outcome, String> {
        let done = |tag: &str| Ok(Outcome::Done(tag.to_owned()));
        if tokens.is_at_end() {
            return done("");
        }
        if let Some(verb) = tokens.accept_any(&["commit", "end", "rollback"]) {
            tokens.accept("transaction");
            tokens.expect_end()?;
            return match (verb, core::mem::take(&mut self.state)) {
                ("rollback", _) | (_, State::Aborted) => done("ROLLBACK"),
                (_, State::Idle) => done("COMMIT"),
                (_, State::Open(transaction)) => {
                    database.commit(transaction, now).map_err(String::from).and(done("COMMIT"))
                }
            };
        }
        if self.is_aborted() {
            return Err("current transaction is aborted, commands ignored until end of transaction block".to_owned());
        }
        if let Some(verb) = tokens.accept_any(&["begin", "start transaction"]) {
            tokens.accept("transaction");
            tokens.expect_end()?;
            if !self.is_in_transaction() {
                self.state = State::Open(database.begin(now));
            }
            return done(&verb.to_uppercase());
        }
        if tokens.accept_any(&["set search_path to", "set search_path ="]).is_some() {
            let schema = tokens.name()?;
            tokens.expect_end().map_err(|_| "the search path can have only one schema here")?;
            self.search_path = Some(schema);
            return done("SET");
        }
        if tokens.accept("show wal_level") {
            return Ok(Outcome::Rows(vec!["wal_level".to_owned()], vec![vec![Datum::Text("logical".into())]]));
        }
        if let Some((_, reason)) = UNNEEDED.iter().find(|(phrases, _)| tokens.accept_any(phrases).is_some()) {
            return done(&format!("NOTICE:  This statement has no effect in this model, because {reason}."));
        }
        if tokens.accept("drop schema") {
            return Err("a schema of this model disappears with its last table; use DROP TABLE".to_owned());
        }
        if tokens.accept("alter sequence") {
            return definitions::alter_sequence(database, tokens).and(done("ALTER SEQUENCE"));
        }
        if let Some(verb) = tokens.accept_any(&["create", "alter", "drop"]) {
            if self.is_in_transaction() {
                return Err(format!("this database cannot {verb} a table inside a transaction block"));
            }
            definitions::execute(verb, database, tokens, now)?;
            return done(&format!("{} TABLE", verb.to_uppercase()));
        }
        if let State::Open(transaction) = &mut self.state {
            return queries::execute(database, transaction, tokens);
        }
        let mut transaction = database.begin(now);
        let outcome = queries::execute(database, &mut transaction, tokens)?;
        database.commit(transaction, now)?;
        Ok(outcome)
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (names, rows) = match self {
            Self::Done(tag) if tag.is_empty() => return Ok(()),
            Self::Done(tag) => return writeln!(f, "{tag}"),
            Self::Rows(names, rows) => (names, rows),
        };
        let text = |value: &Datum| if value.is_null() { String::new() } else { value.to_string() };
        let mut widths: Vec<usize> = names.iter().map(|name| name.chars().count()).collect();
        for row in rows {
            for (width, value) in widths.iter_mut().zip(row) {
                *width = text(value).chars().count().max(*width);
            }
        }
        let mut print = |cells: Vec<String>, separator| writeln!(f, "{}", cells.join(separator).trim_end());
        print(names.iter().zip(&widths).map(|(name, width)| format!(" {name:^width$} ")).collect(), "|")?;
        print(widths.iter().map(|width| "-".repeat(width + 2)).collect(), "+")?;
        for row in rows {
            let cell = |(value, width): (&Datum, &usize)| match value.to_float() {
                Some(_) => format!(" {:>width$} ", text(value)),
                None => format!(" {:width$} ", text(value)),
            };
            print(row.iter().zip(&widths).map(cell).collect(), "|")?;
        }
        writeln!(f, "({} {})\n", rows.len(), if rows.len() == 1 { "row" } else { "rows" })
    }
}
