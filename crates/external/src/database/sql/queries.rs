//! `INSERT`, `UPDATE`, `DELETE`, `TRUNCATE` and `SELECT`.

use std::cmp::Ordering;
use std::sync::Arc;

use shore_base::SmallSort;

use super::Outcome;
use super::expression::{Expression, Scope};
use super::tokens::Tokens;
use crate::database::{Database, Datum, Definition, Row, Transaction};

const MAX_SELECTED_COLUMNS: usize = 60;

struct Query<'a> {
    database: &'a mut Database,
    transaction: &'a mut Transaction,
}

pub(super) fn execute(
    database: &mut Database,
    transaction: &mut Transaction,
    tokens: &mut Tokens,
) -> Result<Outcome, String> {
    let mut query = Query { database, transaction };
    let outcome = match tokens.accept_any(&["insert", "update", "delete", "truncate", "select"]) {
        Some("insert") => Outcome::Done(format!("INSERT 0 {}", query.insert(tokens)?)),
        Some("update") => Outcome::Done(format!("UPDATE {}", query.update(tokens)?)),
        Some("delete") => Outcome::Done(format!("DELETE {}", query.delete(tokens)?)),
        Some("truncate") => {
            tokens.accept("table");
            transaction.write(&tokens.table_name()?, None, None)?;
            Outcome::Done("TRUNCATE TABLE".to_owned())
        }
        Some(_) => query.select(tokens)?,
        None => return Err(tokens.syntax_error()),
    };
    // An error aborts the transaction, so it does not matter that the statement has already run.
    tokens.expect_end()?;
    Ok(outcome)
}

impl Query<'_> {
    fn insert(&mut self, tokens: &mut Tokens) -> Result<usize, String> {
        tokens.expect("into")?;
        let table = self.read_table(tokens)?;
        let names_columns = tokens.peek() == "(";
        let targets = if names_columns {
            tokens.tuple(|tokens| Ok(table.find(&tokens.name()?)?))?
        } else {
            (0..table.columns.len()).collect()
        };
        check_distinct(&table, &targets)?;
        tokens.expect("values")?;
        let rows = tokens.list(|tokens| tokens.tuple(|tokens| read_value(tokens, &Definition::default())))?;
        tokens.expect_end()?;
        for expressions in &rows {
            match expressions.len().cmp(&targets.len()) {
                Ordering::Greater => return Err("INSERT has more expressions than target columns".to_owned()),
                Ordering::Less if names_columns => {
                    return Err("INSERT has more target columns than expressions".to_owned());
                }
                _ => {}
            }
            let mut values = vec![None; table.columns.len()];
            for (target, expression) in targets.iter().zip(expressions) {
                values[*target] =
                    expression.as_ref().map(|expression| self.scope(&[]).evaluate(expression)).transpose()?;
            }
            self.transaction.put(self.database, &table.name, None, values)?;
        }
        Ok(rows.len())
    }

    fn update(&mut self, tokens: &mut Tokens) -> Result<usize, String> {
        let table = self.read_table(tokens)?;
        self.check_identity(&table, "update", "updates")?;
        tokens.expect("set")?;
        let mut targets = Vec::new();
        let expressions = tokens.list(|tokens| {
            targets.push(table.find(&tokens.name()?)?);
            tokens.expect("=")?;
            read_value(tokens, &table)
        })?;
        check_distinct(&table, &targets)?;
        let rows = self.read_where(tokens, &table)?;
        for (key, row) in &rows {
            let mut values: Vec<_> = row.iter().cloned().map(Some).collect();
            for (target, expression) in targets.iter().zip(&expressions) {
                values[*target] =
                    expression.as_ref().map(|expression| self.scope(row).evaluate(expression)).transpose()?;
            }
            self.transaction.put(self.database, &table.name, Some(key), values)?;
        }
        Ok(rows.len())
    }

    fn delete(&mut self, tokens: &mut Tokens) -> Result<usize, String> {
        tokens.expect("from")?;
        let table = self.read_table(tokens)?;
        self.check_identity(&table, "delete from", "deletes")?;
        let rows = self.read_where(tokens, &table)?;
        for (key, _) in &rows {
            self.transaction.delete(&table.name, key)?;
        }
        Ok(rows.len())
    }

    fn select(&mut self, tokens: &mut Tokens) -> Result<Outcome, String> {
        let table = self.find_selected_table(tokens)?;
        let count_name = tokens.accept("count ( * )").then(|| read_alias(tokens, "count")).transpose()?;
        let items = if count_name.is_some() { Vec::new() } else { read_selection(tokens, &table)? };
        let mut rows = if tokens.accept("from") {
            tokens.table_name()?;
            self.read_where(tokens, &table)?
        } else {
            tokens.expect_end()?;
            vec![Default::default()]
        };
        if let Some(name) = count_name {
            return Ok(Outcome::Rows(vec![name], vec![vec![Datum::Integer(rows.len() as i64)]]));
        }
        if tokens.accept("order by") {
            let order = tokens.list(|tokens| {
                let column = Expression::find_column(&tokens.name()?, &table)?;
                Ok((column, tokens.accept_any(&["asc", "desc"]) == Some("desc")))
            })?;
            rows.small_sort_by(|(_, left), (_, right)| compare_rows(left, right, &order));
        }
        if tokens.accept("limit") {
            rows.truncate(tokens.number()? as usize);
        }
        let mut selected = Vec::new();
        for (_, row) in &rows {
            let values = items.iter().map(|(_, expression)| self.scope(row).evaluate(expression));
            selected.push(values.collect::<Result<_, _>>()?);
        }
        Ok(Outcome::Rows(items.into_iter().map(|(name, _)| name).collect(), selected))
    }

    fn check_identity(&self, table: &Definition, verb: &str, noun: &str) -> Result<(), String> {
        if !self.database.has_publication || table.has_full_identity || !table.primary_key.is_empty() {
            return Ok(());
        }
        let name = &table.name;
        let hint = format!("HINT:  Run ALTER TABLE {name} REPLICA IDENTITY FULL.");
        Err(format!(
            "cannot {verb} table \"{name}\" because it does not have a replica identity and publishes {noun}\n{hint}"
        ))
    }

    /// Looks ahead, because the selected columns come before their table.
    fn find_selected_table(&self, tokens: &mut Tokens) -> Result<Arc<Definition>, String> {
        let start = tokens.position;
        let mut table = Arc::default();
        while !tokens.is_at_end() {
            if tokens.accept("from") {
                table = self.read_table(tokens)?;
                break;
            }
            tokens.position += 1;
        }
        tokens.position = start;
        Ok(table)
    }

    fn read_table(&self, tokens: &mut Tokens) -> Result<Arc<Definition>, String> {
        Ok(self.transaction.table(&tokens.table_name()?)?.definition.clone())
    }

    /// The keys and the rows that an optional `WHERE` selects.
    fn read_where(&mut self, tokens: &mut Tokens, table: &Definition) -> Result<Vec<(Row, Row)>, String> {
        let condition = if tokens.accept("where") {
            Expression::parse(tokens, table)?
        } else {
            Expression::Constant(Datum::Boolean(true))
        };
        let mut rows = Vec::new();
        for (key, row) in &self.transaction.table(&table.name)?.clone().rows {
            if self.scope(row).test(&condition, "WHERE")? == Some(true) {
                rows.push((key.clone(), row.clone()));
            }
        }
        Ok(rows)
    }

    fn scope<'a>(&'a mut self, row: &'a [Datum]) -> Scope<'a> {
        Scope { database: self.database, now: self.transaction.started, row }
    }
}

/// `None` is `DEFAULT`.
fn read_value(tokens: &mut Tokens, table: &Definition) -> Result<Option<Expression>, String> {
    if tokens.accept("default") { Ok(None) } else { Expression::parse(tokens, table).map(Some) }
}

fn read_selection(tokens: &mut Tokens, table: &Definition) -> Result<Vec<(String, Expression)>, String> {
    let mut items = Vec::new();
    tokens.list(|tokens| {
        if tokens.accept("*") {
            let columns = table.columns.iter().enumerate();
            items.extend(columns.map(|(index, column)| (column.name.clone(), Expression::Column(index))));
        } else {
            let expression = Expression::parse(tokens, table)?;
            items.push((read_alias(tokens, expression.title(table))?, expression));
        }
        if items.len() > MAX_SELECTED_COLUMNS {
            return Err(format!("a query can select at most {MAX_SELECTED_COLUMNS} columns here"));
        }
        Ok(())
    })?;
    Ok(items)
}

fn read_alias(tokens: &mut Tokens, default: &str) -> Result<String, String> {
    if tokens.accept("as") { tokens.name() } else { Ok(default.to_owned()) }
}

fn compare_rows(left: &Row, right: &Row, order: &[(usize, bool)]) -> Ordering {
    let compare = |&(column, is_descending): &(usize, bool)| {
        let ordering = left[column].cmp(&right[column]);
        if is_descending { ordering.reverse() } else { ordering }
    };
    order.iter().map(compare).find(|ordering| ordering.is_ne()).unwrap_or(Ordering::Equal)
}

fn check_distinct(table: &Definition, columns: &[usize]) -> Result<(), String> {
    match (0..columns.len()).find(|at| columns[..*at].contains(&columns[*at])) {
        Some(at) => Err(format!("column \"{}\" specified more than once", table.columns[columns[at]].name)),
        None => Ok(()),
    }
}
