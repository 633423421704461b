//! The text form of goals.

use shore_base::Duration;

use super::{Comparison, FACTS, Goal, Operand, Operator, Query, Value};

/// The column, counted from 1, and a message.
type SyntaxError = (usize, String);

/// Parses comma-separated goals.
pub(crate) fn parse_goals(text: &str) -> Result<Vec<Goal>, SyntaxError> {
    let mut parser = Parser { text, position: 0 };
    let goals = parser.goals()?;
    match parser.rest() {
        "" => Ok(goals),
        _ => parser.fail("a comma or the end of the line must follow"),
    }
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

    fn goals(&mut self) -> Result<Vec<Goal>, SyntaxError> {
        let mut goals = vec![self.goal()?];
        while self.take(",") {
            goals.push(self.goal()?);
        }
        Ok(goals)
    }

    fn goal(&mut self) -> Result<Goal, SyntaxError> {
        if self.take("ever(") {
            let goals = self.goals()?;
            self.expect_token(")")?;
            return Ok(Goal::Ever { goals, has_held: false });
        }
        if self.take("for(") {
            let seconds = self.take_while(|ch| ch.is_ascii_digit());
            let Ok(seconds) = seconds.parse() else { return self.fail("a time such as 30s must follow") };
            self.expect_token("s")?;
            self.expect_token(",")?;
            let goals = self.goals()?;
            self.expect_token(")")?;
            return Ok(Goal::For { time: Duration::from_secs(seconds), goals, since: None });
        }
        let left = self.query()?;
        let Some((_, operator)) = Operator::ALL.into_iter().find(|(text, _)| self.take(text)) else {
            return self.fail("a comparison must follow: ==, !=, >=, <=, > or <");
        };
        let is_query = self.rest().starts_with(|ch: char| ch.is_ascii_alphabetic())
            && self.rest().trim_start_matches(|ch: char| ch.is_ascii_alphabetic()).starts_with('(');
        let right = if is_query { Operand::Query(self.query()?) } else { Operand::Value(self.value()?) };
        Ok(Goal::Compare(Comparison { left, operator, right }))
    }

    fn query(&mut self) -> Result<Query, SyntaxError> {
        let start = self.position;
        let name = self.take_while(|ch| ch.is_ascii_alphabetic());
        let Some(fact) = FACTS.iter().find(|fact| fact.name == name) else {
            self.position = start;
            return self.fail(format!(
                "\"{name}\" cannot be measured; use records, lag, lost, insync or another name from docs/goals.md"
            ));
        };
        self.expect_token("(")?;
        let (mut argument, mut options) = (String::new(), Vec::new());
        while !self.take(")") {
            let token = self.take_while(|ch| !matches!(ch, ',' | ')')).trim();
            match token.split_once('=') {
                Some((option, value)) => options.push((option.to_owned(), value.to_owned())),
                None if argument.is_empty() && options.is_empty() => argument = token.to_owned(),
                None => options.push((token.to_owned(), String::new())),
            }
            if !self.take(",") && !self.rest().starts_with(')') {
                return self.fail("\")\" must follow");
            }
        }
        self.skip_spaces();
        Ok(Query { fact, argument, options })
    }

    /// A number, or a string such as `none`, `2+1` or `1,2,3`.
    fn value(&mut self) -> Result<Value, SyntaxError> {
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
        match text.parse() {
            _ if text.is_empty() => self.fail("a value must follow"),
            Ok(number) => Ok(Value::Number(number)),
            Err(_) => Ok(Value::Text(text)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn goals_can_be_combined() {
        let text = "isr(orders-0) == 2,3,4, for(20s, rate(shop) > 0.5, ever(owned(my-app) == 2+1)), \
                    home(a, user1, by=old) == home(a, user1, by=new)";
        let goals = parse_goals(text).expect("good goals");
        let [Goal::Compare(isr), Goal::For { goals: inner, .. }, Goal::Compare(_)] = &goals[..] else {
            panic!("{goals:?}");
        };
        assert_eq!(isr.right, Operand::Value(Value::text("2,3,4")));
        assert!(matches!(&inner[..], [Goal::Compare(_), Goal::Ever { .. }]), "{inner:?}");
    }

    #[test]
    fn an_error_has_a_column() {
        for (text, column, message) in [
            ("", 1, "\"\" cannot be measured"),
            ("sales(orders) > 1", 1, "\"sales\" cannot be measured; use records"),
            ("records orders", 8, "\"(\" must follow"),
            ("records(orders", 15, "\")\" must follow"),
            ("records(orders) is 1", 17, "a comparison must follow"),
            ("records(orders) >= ", 20, "a value must follow"),
            ("records(orders) >= 1 now", 22, "a comma or the end"),
            ("for(soon, rate(shop) > 1)", 5, "a time such as 30s"),
        ] {
            let (actual_column, error) = parse_goals(text).expect_err(text);
            assert!(actual_column == column && error.starts_with(message), "{text}: {actual_column} {error}");
        }
    }
}
