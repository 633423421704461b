//! The text form of goals.

use std::cmp::Ordering::{self, Equal, Greater, Less};

use shore_base::Duration;

use super::{FACTS, Goal, Operand, Query, Value};
use crate::renamed::current_fact_name;

/// The column, counted from 1, and a message.
pub(crate) type SyntaxError = (usize, String);

/// Each operator with the orders that satisfy it. `None` stands for two different texts.
const OPERATORS: [(&str, &[Option<Ordering>]); 6] = [
    ("==", &[Some(Equal)]),
    ("!=", &[Some(Less), Some(Greater), None]),
    (">=", &[Some(Greater), Some(Equal)]),
    ("<=", &[Some(Less), Some(Equal)]),
    (">", &[Some(Greater)]),
    ("<", &[Some(Less)]),
];
/// Deeper goals could overflow the stack.
const MAX_DEPTH: usize = 8;

/// Parses comma-separated goals.
pub(crate) fn parse_goals(text: &str) -> Result<Vec<Goal>, SyntaxError> {
    let mut parser = Parser { text, position: 0 };
    let goals = parser.goals(0)?;
    match parser.rest() {
        "" => Ok(goals),
        _ => parser.fail("a comma or the end of the line must follow"),
    }
}

pub(crate) fn parse_query(text: &str) -> Result<Query, SyntaxError> {
    let mut parser = Parser { text, position: 0 };
    let query = parser.query()?;
    if parser.rest().is_empty() { Ok(query) } else { parser.fail("\"}\" must follow") }
}

struct Parser<'a> {
    text: &'a str,
    /// The byte offset of the next character.
    position: usize,
}

impl<'a> Parser<'a> {
    fn rest(&self) -> &'a str {
        &self.text[self.position..]
    }

    fn fail<T>(&self, message: impl Into<String>) -> Result<T, SyntaxError> {
        Err((self.text[..self.position].chars().count() + 1, message.into()))
    }

    fn skip_spaces(&mut self) {
        self.position = self.text.len() - self.rest().trim_start().len();
    }

    fn take(&mut self, expected: &str) -> bool {
        let is_next = self.rest().starts_with(expected);
        if is_next {
            self.position += expected.len();
            self.skip_spaces();
        }
        is_next
    }

    fn expect_token(&mut self, expected: &str) -> Result<(), SyntaxError> {
        if self.take(expected) { Ok(()) } else { self.fail(format!("\"{expected}\" must follow")) }
    }

    fn take_while(&mut self, accepts: impl Fn(char) -> bool) -> &'a str {
        let rest = self.rest();
        let taken = &rest[..rest.find(|ch| !accepts(ch)).unwrap_or(rest.len())];
        self.position += taken.len();
        taken
    }

    fn goals(&mut self, depth: usize) -> Result<Vec<Goal>, SyntaxError> {
        if depth > MAX_DEPTH {
            return self.fail("the goals are nested too deeply");
        }
        let mut goals = vec![self.goal(depth)?];
        while self.take(",") {
            goals.push(self.goal(depth)?);
        }
        Ok(goals)
    }

    fn goal(&mut self, depth: usize) -> Result<Goal, SyntaxError> {
        if self.take("ever(") {
            let goals = self.goals(depth + 1)?;
            self.expect_token(")")?;
            return Ok(Goal::Ever { goals, has_held: false });
        }
        if self.take("for(") {
            let seconds = self.take_while(|ch| ch.is_ascii_digit());
            let Ok(seconds) = seconds.parse() else { return self.fail("a time such as 30s must follow") };
            self.expect_token("s")?;
            self.expect_token(",")?;
            let goals = self.goals(depth + 1)?;
            self.expect_token(")")?;
            return Ok(Goal::For { time: Duration::from_secs(seconds), goals, since: None });
        }
        let left = self.query()?;
        let Some((operator, orders)) = OPERATORS.into_iter().find(|(text, _)| self.take(text)) else {
            return self.fail("a comparison must follow: ==, !=, >=, <=, > or <");
        };
        let is_query = self.rest().starts_with(|ch: char| ch.is_ascii_alphabetic())
            && self.rest().trim_start_matches(is_name_char).starts_with('(');
        let start = self.position;
        let right = if is_query { Operand::Query(self.query()?) } else { Operand::Value(self.value()?) };
        if operator.starts_with(['<', '>']) && matches!(right, Operand::Value(Value::Text(_))) {
            self.position = start;
            return self.fail(format!("a number without a unit must follow {operator}"));
        }
        Ok(Goal::Compare(left, orders, right))
    }

    fn query(&mut self) -> Result<Query, SyntaxError> {
        let start = self.position;
        let name = self.take_while(is_name_char);
        let Some(fact) = FACTS.iter().find(|fact| fact.name == current_fact_name(name)) else {
            self.position = start;
            return self.fail(format!(
                "\"{name}\" cannot be measured; use records, lag, lost, insync, rate or time, for example"
            ));
        };
        self.expect_token("(")?;
        let mut argument = String::new();
        let mut options = Vec::new();
        while !self.take(")") {
            let start = self.position;
            let token = self.take_while(|ch| !matches!(ch, ',' | ')')).trim();
            let (option, value) = token.split_once('=').unwrap_or((token, ""));
            if argument.is_empty() && options.is_empty() && !token.contains('=') {
                argument = token.to_owned();
            } else if fact.options.contains(&option) || option == super::IN_CLUSTER {
                options.push((option.to_owned(), value.to_owned()));
            } else {
                self.position = start;
                let known = if fact.options.is_empty() { "none".to_owned() } else { fact.options.join(", ") };
                return self.fail(format!("{name} has no option \"{option}\"; it has {known}"));
            }
            if !self.take(",") && !self.rest().starts_with(')') {
                return self.fail("\")\" must follow");
            }
        }
        self.skip_spaces();
        Ok(Query { fact, argument, options })
    }

    /// A number, or a string such as `none`, `2+1`, `1,2,3` or `"5 EUR"`.
    fn value(&mut self) -> Result<Value, SyntaxError> {
        if self.take("\"") {
            let text = self.take_while(|ch| ch != '"');
            self.expect_token("\"")?;
            return Ok(Value::parse(Some(text)));
        }
        let mut text = String::new();
        loop {
            text += self.take_while(|ch| ch.is_alphanumeric() || matches!(ch, '+' | '-' | '.' | '_'));
            let mut next = self.rest().chars();
            if next.next() != Some(',') || !next.next().is_some_and(|ch| ch.is_ascii_digit()) {
                break;
            }
            text.push(',');
            self.position += 1;
        }
        self.skip_spaces();
        if text.is_empty() { self.fail("a value must follow") } else { Ok(Value::parse(Some(text))) }
    }
}

fn is_name_char(ch: char) -> bool {
    ch.is_ascii_alphabetic() || ch == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn goals_can_be_combined() {
        let text = "isr(orders-0) == 2,3,4, for(20s, rate(shop) > 0.5, ever(owned(my-app) == 2+1)), \
                    bytes_per_record(a) == bytes_per_record(b)";
        let goals = parse_goals(text).expect("good goals");
        let [Goal::Compare(_, _, isr), Goal::For { goals: inner, .. }, Goal::Compare(..)] = &goals[..] else {
            panic!("{goals:?}");
        };
        assert_eq!(*isr, Operand::Value(Value::Text("2,3,4".into())));
        assert!(matches!(&inner[..], [Goal::Compare(..), Goal::Ever { .. }]), "{inner:?}");
    }

    #[test]
    fn the_former_names_of_facts_still_work() {
        for (text, name) in [
            ("others(c)", "other_producers_rate"),
            ("passed(g)", "share_start_offset"),
            ("size(t)", "bytes_per_record"),
        ] {
            assert_eq!(parse_query(text).expect(text).fact.name, name);
        }
    }

    #[test]
    fn an_error_has_a_column() {
        for (text, column, message) in [
            ("", 1, "\"\" cannot be measured"),
            ("sales(orders) > 1", 1, "\"sales\" cannot be measured; use records"),
            ("lag(billing, topic=a) > 1", 14, "lag has no option \"topic\"; it has partition"),
            ("records orders", 8, "\"(\" must follow"),
            ("records(orders", 15, "\")\" must follow"),
            ("records(orders) is 1", 17, "a comparison must follow"),
            ("records(orders) >= ", 20, "a value must follow"),
            ("records(orders) >= 1 now", 22, "a comma or the end"),
            ("time() > 5m", 10, "a number without a unit must follow >"),
            ("for(soon, rate(shop) > 1)", 5, "a time such as 30s"),
        ] {
            let (actual_column, error) = parse_goals(text).expect_err(text);
            assert!(actual_column == column && error.starts_with(message), "{text}: {actual_column} {error}");
        }
    }
}
