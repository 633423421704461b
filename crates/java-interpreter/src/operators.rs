//! Binary operators, with Java's numeric promotion.

use std::cmp::Ordering;

use crate::value::check_size;
use crate::{Exception, Result, Scalar, Value};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operator {
    Or,
    And,
    BitOr,
    BitXor,
    BitAnd,
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
}

impl Operator {
    /// The operator of a symbol, and its precedence.
    pub fn parse(symbol: &str) -> Option<(Self, u8)> {
        Some(match symbol {
            "||" => (Self::Or, 1),
            "&&" => (Self::And, 2),
            "|" => (Self::BitOr, 3),
            "^" => (Self::BitXor, 4),
            "&" => (Self::BitAnd, 5),
            "==" => (Self::Equal, 6),
            "!=" => (Self::NotEqual, 6),
            "<" => (Self::Less, 7),
            "<=" => (Self::LessOrEqual, 7),
            ">" => (Self::Greater, 7),
            ">=" => (Self::GreaterOrEqual, 7),
            "+" => (Self::Add, 8),
            "-" => (Self::Subtract, 8),
            "*" => (Self::Multiply, 9),
            "/" => (Self::Divide, 9),
            "%" => (Self::Remainder, 9),
            _ => return None,
        })
    }

    pub fn apply(self, left: &Value, right: &Value) -> Result<Value> {
        let is_logical = matches!(left, Value::Boolean(_));
        let truth = match self {
            Self::Equal => is_identical(left, right)?,
            Self::NotEqual => !is_identical(left, right)?,
            Self::Less => compare(left, right)?.is_some_and(Ordering::is_lt),
            Self::LessOrEqual => compare(left, right)?.is_some_and(Ordering::is_le),
            Self::Greater => compare(left, right)?.is_some_and(Ordering::is_gt),
            Self::GreaterOrEqual => compare(left, right)?.is_some_and(Ordering::is_ge),
            Self::Or | Self::BitOr if is_logical => left.boolean()? | right.boolean()?,
            Self::And | Self::BitAnd if is_logical => left.boolean()? & right.boolean()?,
            Self::BitXor if is_logical => left.boolean()? ^ right.boolean()?,
            Self::Add if is_concatenation(left, right) => {
                check_size(left.weight() + right.weight())?;
                return Ok(format!("{left}{right}").into());
            }
            _ => return self.calculate(left, right),
        };
        Ok(Value::Boolean(truth))
    }

    fn calculate(self, left: &Value, right: &Value) -> Result<Value> {
        let scalar = promote(left, right);
        if scalar == Scalar::Double {
            return self.calculate_doubles(left.double()?, right.double()?).map(Value::Double);
        }
        scalar.convert(&Value::Long(self.calculate_longs(left.long()?, right.long()?)?))
    }

    fn calculate_longs(self, left: i64, right: i64) -> Result<i64> {
        Ok(match self {
            Self::Divide | Self::Remainder if right == 0 => {
                return Err(Exception::new("java.lang.ArithmeticException", "/ by zero"));
            }
            Self::Add => left.wrapping_add(right),
            Self::Subtract => left.wrapping_sub(right),
            Self::Multiply => left.wrapping_mul(right),
            Self::Divide => left.wrapping_div(right),
            Self::Remainder => left.wrapping_rem(right),
            Self::BitOr => left | right,
            Self::BitXor => left ^ right,
            Self::BitAnd => left & right,
            _ => return Err(Exception::invalid("this operator needs booleans; compare the numbers first")),
        })
    }

    fn calculate_doubles(self, left: f64, right: f64) -> Result<f64> {
        Ok(match self {
            Self::Add => left + right,
            Self::Subtract => left - right,
            Self::Multiply => left * right,
            Self::Divide => left / right,
            Self::Remainder => left % right,
            _ => return Err(Exception::invalid("this operator does not work on doubles; cast them to long")),
        })
    }
}

/// The type in which two numbers are combined.
pub(crate) fn promote(left: &Value, right: &Value) -> Scalar {
    let numeric = [left, right].into_iter().filter_map(Value::scalar).filter(|scalar| scalar.is_numeric());
    numeric.fold(Scalar::Int, Scalar::max)
}

fn is_concatenation(left: &Value, right: &Value) -> bool {
    let scalars = [left.scalar(), right.scalar()];
    let has_null = left.is_null() || right.is_null();
    scalars.contains(&Some(Scalar::String)) || (has_null && scalars == [None, None])
}

fn compare(left: &Value, right: &Value) -> Result<Option<Ordering>> {
    match promote(left, right) {
        Scalar::Double => Ok(left.double()?.partial_cmp(&right.double()?)),
        _ => Ok(Some(left.long()?.cmp(&right.long()?))),
    }
}

fn is_identical(left: &Value, right: &Value) -> Result<bool> {
    let is_number = |value: &Value| value.scalar().is_some_and(Scalar::is_numeric);
    match (left, right) {
        // Java unboxes a null that is compared with a number.
        _ if is_number(left) && is_number(right) && left.is_null() != right.is_null() => {
            Err(Value::NULL.mismatch("number"))
        }
        (Value::Null(_), other) | (other, Value::Null(_)) => Ok(other.is_null()),
        (Value::Boolean(truth), other) => Ok(*truth == other.boolean()?),
        _ if is_number(left) || is_number(right) => Ok(compare(left, right)? == Some(Ordering::Equal)),
        _ => Err(identity_error()),
    }
}

pub(crate) fn identity_error() -> Box<Exception> {
    Exception::invalid("in Java, == and != compare the addresses of objects, not their contents; use a.equals(b)")
}
