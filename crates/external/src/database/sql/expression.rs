//! Parses and evaluates expressions.

use shore_base::WallTime;

use super::definitions::read_type;
use super::tokens::{Tokens, unquote};
use crate::database::table::MAX_ROW_BYTES;
use crate::database::{Database, Datum, Decimal, Definition, Type};

/// Limits the depth of the recursion.
const MAX_TOKENS: usize = 200;
/// The operators that follow an operand, from the weakest to the strongest.
const LEVELS: [&[&str]; 7] = [
    &["or"],
    &["and"],
    &["=", "<>", "!=", "<", "<=", ">", ">=", "like", "in", "not in", "between", "is null", "is not null"],
    &["||"],
    &["+", "-"],
    &["*", "/", "%"],
    &["::"],
];
const COMPARISONS: usize = 2;
const CASTS: usize = 6;

pub(super) enum Expression {
    Constant(Datum),
    Column(usize),
    Now,
    RandomUuid,
    Cast(Box<Self>, Type),
    /// An operator or a function, with its operands.
    Call(&'static str, Vec<Self>),
}

impl Expression {
    pub(crate) fn parse(tokens: &mut Tokens, table: &Definition) -> Result<Self, String> {
        Parser { table, limit: tokens.position + MAX_TOKENS }.parse(tokens, 0)
    }

    pub(crate) fn find_column(name: &str, table: &Definition) -> Result<usize, String> {
        table.position(name).ok_or_else(|| format!("column \"{name}\" does not exist"))
    }

    pub fn is_constant(&self) -> bool {
        match self {
            Self::Constant(_) => true,
            Self::Column(_) | Self::Now | Self::RandomUuid => false,
            Self::Cast(operand, _) => operand.is_constant(),
            Self::Call(_, operands) => operands.iter().all(Self::is_constant),
        }
    }

    /// The name of the expression as a column of a result.
    pub fn title<'a>(&self, table: &'a Definition) -> &'a str {
        match self {
            Self::Column(index) => &table.columns[*index].name,
            Self::Call(name @ ("upper" | "lower"), _) => name,
            Self::Now => "now",
            _ => "?column?",
        }
    }
}

struct Parser<'a> {
    table: &'a Definition,
    limit: usize,
}

impl Parser<'_> {
    /// Reads an expression whose operators have at least this level.
    fn parse(&self, tokens: &mut Tokens, weakest: usize) -> Result<Expression, String> {
        self.check_length(tokens)?;
        let mut left = self.parse_operand(tokens)?;
        while let Some((level, operator)) =
            (weakest..LEVELS.len()).find_map(|level| Some((level, tokens.accept_any(LEVELS[level])?)))
        {
            self.check_length(tokens)?;
            if level == CASTS {
                left = Expression::Cast(Box::new(left), read_type(tokens)?);
                continue;
            }
            let mut operands = vec![left];
            match operator {
                "is null" | "is not null" => {}
                "in" | "not in" => operands.extend(tokens.tuple(|tokens| self.parse(tokens, 0))?),
                _ => operands.push(self.parse(tokens, level + 1)?),
            }
            if operator == "between" {
                tokens.expect("and")?;
                operands.push(self.parse(tokens, level + 1)?);
            }
            left = Expression::Call(operator, operands);
        }
        Ok(left)
    }

    fn parse_operand(&self, tokens: &mut Tokens) -> Result<Expression, String> {
        const STARTS: [&str; 9] = [
            "not",
            "-",
            "(",
            "upper (",
            "lower (",
            "gen_random_uuid ( )",
            "now ( )",
            "current_timestamp",
            "current_date",
        ];
        Ok(match tokens.accept_any(&STARTS) {
            Some("not") => Expression::Call("not", vec![self.parse(tokens, COMPARISONS)?]),
            Some("-") => {
                Expression::Call("-", vec![Expression::Constant(Datum::Integer(0)), self.parse(tokens, CASTS)?])
            }
            Some("gen_random_uuid ( )") => Expression::RandomUuid,
            Some(opening) if opening.ends_with('(') => {
                let inner = self.parse(tokens, 0)?;
                tokens.expect(")")?;
                match opening.strip_suffix(" (") {
                    Some(function) => Expression::Call(function, vec![inner]),
                    None => inner,
                }
            }
            Some("current_date") => Expression::Cast(Box::new(Expression::Now), Type::Date),
            Some(_) => Expression::Now,
            None if parse_constant(tokens.peek()).is_some() => {
                Expression::Constant(limit_size(tokens.read(parse_constant)?)?)
            }
            None => {
                let name = tokens.name()?;
                if tokens.peek() == "(" {
                    let known = "count(*), now, gen_random_uuid, upper and lower";
                    return Err(format!("function {name} does not exist\nHINT:  This database has {known}."));
                }
                Expression::Column(Expression::find_column(&name, self.table)?)
            }
        })
    }

    fn check_length(&self, tokens: &Tokens) -> Result<(), String> {
        if tokens.position > self.limit {
            return Err(format!("an expression can have at most {MAX_TOKENS} tokens here"));
        }
        Ok(())
    }
}

fn parse_constant(token: &str) -> Option<Datum> {
    if let Some(text) = unquote(token, "'") {
        return Some(Datum::Text(text.into()));
    }
    match &*token.to_lowercase() {
        "null" => Some(Datum::Null),
        "true" => Some(Datum::Boolean(true)),
        "false" => Some(Datum::Boolean(false)),
        _ => token.parse().ok().map(Datum::Integer).or_else(|| Decimal::parse(token).map(Datum::Numeric)),
    }
}

/// The context in which an expression is evaluated.
pub(super) struct Scope<'a> {
    pub database: &'a mut Database,
    pub now: WallTime,
    pub row: &'a [Datum],
}

impl Scope<'_> {
    pub(crate) fn evaluate(&mut self, expression: &Expression) -> Result<Datum, String> {
        match expression {
            Expression::Constant(value) => Ok(value.clone()),
            Expression::Column(index) => Ok(self.row[*index].clone()),
            Expression::Now => Ok(Datum::at(self.now)),
            Expression::RandomUuid => Ok(self.database.random_uuid(self.now)),
            Expression::Cast(operand, kind) => {
                let value = self.evaluate(operand)?;
                kind.convert(&value)?.ok_or_else(|| format!("cannot cast type {} to {kind}", value.kind()))
            }
            Expression::Call(operator, operands) => {
                let values = operands.iter().map(|operand| self.evaluate(operand));
                call(operator, &values.collect::<Result<Vec<_>, _>>()?)
            }
        }
    }

    pub(crate) fn test(&mut self, condition: &Expression, clause: &str) -> Result<Option<bool>, String> {
        to_truth(&self.evaluate(condition)?, clause)
    }
}

fn call(operator: &str, operands: &[Datum]) -> Result<Datum, String> {
    Ok(match (operator, operands) {
        ("is null", [value]) => Datum::Boolean(value.is_null()),
        ("is not null", [value]) => Datum::Boolean(!value.is_null()),
        ("not", [value]) => to_truth(value, operator)?.map_or(Datum::Null, |is_true| Datum::Boolean(!is_true)),
        ("and" | "or", _) => {
            let truths = operands.iter().map(|value| to_truth(value, operator)).collect::<Result<Vec<_>, _>>()?;
            let decisive = operator == "or";
            match (truths.contains(&Some(decisive)), truths.contains(&None)) {
                (true, _) => Datum::Boolean(decisive),
                (false, true) => Datum::Null,
                (false, false) => Datum::Boolean(!decisive),
            }
        }
        ("not in", _) => call("not", &[call("in", operands)?])?,
        ("in", [value, list @ ..]) => {
            let matches = list.iter().map(|item| call_binary("=", value, item));
            call("or", &matches.collect::<Result<Vec<_>, _>>()?)?
        }
        ("between", [value, low, high]) => {
            call("and", &[call_binary(">=", value, low)?, call_binary("<=", value, high)?])?
        }
        ("upper", [Datum::Text(text)]) => Datum::Text(text.to_uppercase().into()),
        ("lower", [Datum::Text(text)]) => Datum::Text(text.to_lowercase().into()),
        (_, [Datum::Null]) => Datum::Null,
        (_, [left, right]) => call_binary(operator, left, right)?,
        _ => return Err(format!("function {operator}({}) does not exist", operands[0].kind())),
    })
}

fn call_binary(operator: &str, left: &Datum, right: &Datum) -> Result<Datum, String> {
    let unknown = || format!("operator does not exist: {} {operator} {}", left.kind(), right.kind());
    let (left, right) = match (operator, left, right) {
        (_, Datum::Null, _) | (_, _, Datum::Null) => return Ok(Datum::Null),
        ("||", ..) => return limit_size(Datum::Text(format!("{left}{right}").into())),
        ("like", Datum::Text(text), Datum::Text(pattern)) => return Ok(Datum::Boolean(is_like(text, pattern))),
        // A string on the right is usually a literal, which takes the type of the other operand.
        (_, _, Datum::Text(text)) => (left, &left.kind().parse(text)?),
        _ if left.family() == right.family() => (left, right),
        _ => return Err(unknown()),
    };
    Ok(Datum::Boolean(match operator {
        "=" => left == right,
        "<>" | "!=" => left != right,
        "<" => left < right,
        "<=" => left <= right,
        ">" => left > right,
        ">=" => left >= right,
        _ if operator == "like" || left.to_float().is_none() => return Err(unknown()),
        "/" | "%" if right.to_float() == Some(0.0) => return Err("division by zero".to_owned()),
        _ => return calculate(operator, left, right).ok_or_else(|| format!("{} out of range", left.kind())),
    }))
}

fn calculate(operator: &str, left: &Datum, right: &Datum) -> Option<Datum> {
    const QUOTIENT_SCALE: u32 = 16;
    if left.kind() == Type::Double || right.kind() == Type::Double {
        let [left, right] = [left.to_float()?, right.to_float()?];
        return Some(Datum::Float(match operator {
            "+" => left + right,
            "-" => left - right,
            "*" => left * right,
            "/" => left / right,
            _ => left % right,
        }));
    }
    let are_integers = left.kind().is_integer() && right.kind().is_integer();
    let [left, right] = [left.to_decimal()?, right.to_decimal()?];
    let scale = left.scale.max(right.scale);
    let aligned = |operation: fn(i128, i128) -> Option<i128>| {
        Some((operation(left.rescale(scale)?.unscaled, right.rescale(scale)?.unscaled)?, scale))
    };
    let (unscaled, scale) = match operator {
        "+" => aligned(i128::checked_add)?,
        "-" => aligned(i128::checked_sub)?,
        "%" => aligned(i128::checked_rem)?,
        "*" => (left.unscaled.checked_mul(right.unscaled)?, left.scale + right.scale),
        _ if are_integers => aligned(i128::checked_div)?,
        _ => (left.rescale(QUOTIENT_SCALE + right.scale)?.unscaled.checked_div(right.unscaled)?, QUOTIENT_SCALE),
    };
    if are_integers {
        return unscaled.try_into().ok().map(Datum::Integer);
    }
    (scale <= Decimal::MAX_DIGITS).then_some(Datum::Numeric(Decimal { unscaled, scale }))
}

fn is_like(text: &str, pattern: &str) -> bool {
    let mut text = text.chars();
    let mut pattern = pattern.chars();
    // The pattern after its last %, and the text that this % has not taken.
    let mut retry = None;
    loop {
        let wanted = pattern.next();
        if wanted == Some('%') {
            retry = Some((pattern.clone(), text.clone()));
            continue;
        }
        match (wanted, text.next(), &mut retry) {
            (_, None, _) => return wanted.is_none(),
            (Some(wanted), Some(found), _) if wanted == '_' || wanted == found => {}
            (_, _, None) => return false,
            (_, _, Some((after_wildcard, rest))) => {
                rest.next();
                text = rest.clone();
                pattern = after_wildcard.clone();
            }
        }
    }
}

fn to_truth(value: &Datum, clause: &str) -> Result<Option<bool>, String> {
    match value {
        Datum::Boolean(is_true) => Ok(Some(*is_true)),
        Datum::Null => Ok(None),
        other => Err(format!("argument of {} must be type boolean, not type {}", clause.to_uppercase(), other.kind())),
    }
}

fn limit_size(value: Datum) -> Result<Datum, String> {
    if value.size() > MAX_ROW_BYTES {
        return Err(format!("a string can have at most {MAX_ROW_BYTES} bytes here"));
    }
    Ok(value)
}
