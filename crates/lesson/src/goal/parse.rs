//! The text form of goals.

use shore_base::Duration;

use super::{Comparison, FACTS, Goal, Operand, Operator, Query, Value};

/// The column, counted from 1, and a message.
type SyntaxError = (usize, String);

/// Parses goals with commas between them.
pub(crate) fn parse_goals(text: &str) -> Result<Vec<Goal>, SyntaxError> {
    let mut reader = Reader { text, at: 0 };
    let goals = reader.goals()?;
    match reader.rest() {
        "" => Ok(goals),
        _ => reader.fail("a comma or the end of the line must follow"),
    }
}

struct Reader<'a> {
    text: &'a str,
    /// In bytes.
    at: usize,
}

impl<'a> Reader<'a> {
    fn rest(&self) -> &'a str {
        &self.text[self.at..]
    }

    fn fail<T>(&self, message: impl Into<String>) -> Result<T, SyntaxError> {
        Err((self.text[..self.at].chars().count() + 1, message.into()))
    }

    fn skip_spaces(&mut self) {
        self.at = self.text.len() - self.rest().trim_start().len();
    }

    fn take(&mut self, expected: &str) -> bool {
        let is_next = self.rest().starts_with(expected);
        if is_next {
            self.at += expected.len();
            self.skip_spaces();
        }
        is_next
    }

    fn need(&mut self, expected: &str) -> Result<(), SyntaxError> {
        if self.take(expected) { Ok(()) } else { self.fail(format!("\"{expected}\" must follow")) }
    }

    fn take_while(&mut self, accepts: impl Fn(char) -> bool) -> &'a str {
        let rest = self.rest();
        let taken = &rest[..rest.find(|letter| !accepts(letter)).unwrap_or(rest.len())];
        self.at += taken.len();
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
            self.need(")")?;
            return Ok(Goal::Ever { goals, has_held: false });
        }
        if self.take("for(") {
            let seconds = self.take_while(|letter| letter.is_ascii_digit());
            let Ok(seconds) = seconds.parse() else { return self.fail("a time such as 30s must follow") };
            self.need("s")?;
            self.need(",")?;
            let goals = self.goals()?;
            self.need(")")?;
            return Ok(Goal::For { time: Duration::from_secs(seconds), goals, since: None });
        }
        let left = self.query()?;
        let Some((_, operator)) = Operator::ALL.into_iter().find(|(text, _)| self.take(text)) else {
            return self.fail("a comparison must follow: ==, !=, >=, <=, > or <");
        };
        let is_query = self.rest().starts_with(|letter: char| letter.is_ascii_alphabetic())
            && self.rest().trim_start_matches(|letter: char| letter.is_ascii_alphabetic()).starts_with('(');
        let right = if is_query { Operand::Query(self.query()?) } else { Operand::Value(self.value()?) };
        Ok(Goal::Compare(Comparison { left, operator, right }))
    }

    fn query(&mut self) -> Result<Query, SyntaxError> {
        let before = self.at;
        let name = self.take_while(|letter| letter.is_ascii_alphabetic());
        let Some(fact) = FACTS.iter().find(|fact| fact.name == name) else {
            self.at = before;
            let known: Vec<&str> = FACTS.iter().map(|fact| fact.name).collect();
            return self.fail(format!("no fact \"{name}\": it must be one of {}", known.join(", ")));
        };
        self.need("(")?;
        let (mut about, mut options) = (String::new(), Vec::new());
        while !self.take(")") {
            let argument = self.take_while(|letter| !matches!(letter, ',' | ')')).trim();
            match argument.split_once('=') {
                Some((option, value)) => options.push((option.to_owned(), value.to_owned())),
                None if about.is_empty() && options.is_empty() => about = argument.to_owned(),
                None => options.push((argument.to_owned(), String::new())),
            }
            if !self.take(",") && !self.rest().starts_with(')') {
                return self.fail("\")\" must follow");
            }
        }
        self.skip_spaces();
        Ok(Query { fact, about, options })
    }

    /// A number, or a text such as `none`, `2+1` or `1,2,3`.
    fn value(&mut self) -> Result<Value, SyntaxError> {
        let mut text = String::new();
        loop {
            text += self.take_while(|letter| letter.is_alphanumeric() || matches!(letter, '+' | '-' | '.' | '_'));
            let mut next = self.rest().chars();
            if next.next() != Some(',') || !next.next().is_some_and(|letter| letter.is_ascii_digit()) {
                break;
            }
            text.push(',');
            self.at += 1;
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
            ("", 1, "no fact \"\""),
            ("sales(orders) > 1", 1, "no fact \"sales\": it must be one of partitions"),
            ("records orders", 8, "\"(\" must follow"),
            ("records(orders", 15, "\")\" must follow"),
            ("records(orders) is 1", 17, "a comparison must follow"),
            ("records(orders) >= ", 20, "a value must follow"),
            ("records(orders) >= 1 now", 22, "a comma or the end"),
            ("for(soon, rate(shop) > 1)", 5, "a time such as 30s"),
        ] {
            let (at, why) = parse_goals(text).expect_err(text);
            assert!(at == column && why.starts_with(message), "{text}: {at} {why}");
        }
    }
}
