//! Expressions, from the lowest precedence to the highest.

use std::ops::RangeInclusive;
use std::rc::Rc;

use super::Parser;
use super::names::Owner;
use crate::library::Pattern;
use crate::operators::{Operator, identity_error};
use crate::syntax::{Body, Callee, Code, Expression, Kind, Statement};
use crate::{Exception, Position, Result, Type, Value};

impl Parser<'_> {
    pub(super) fn expression(&mut self) -> Result<Expression> {
        self.nested(|parser| {
            let condition = parser.binary(0)?;
            let position = parser.position();
            if !parser.accept("?") {
                return Ok(condition);
            }
            let then = parser.expression()?;
            parser.expect(":")?;
            Ok(Expression { kind: Kind::Conditional(Box::new([condition, then, parser.expression()?])), position })
        })
    }

    fn binary(&mut self, outer_precedence: u8) -> Result<Expression> {
        let mut left = self.unary()?;
        while let Some((operator, precedence)) = Operator::parse(self.peek())
            && precedence > outer_precedence
        {
            let position = self.position();
            if self.advance() == ">" && self.peek() == ">" {
                return Err(self.error("'>>' is not supported; divide by a power of 2"));
            }
            self.deepen()?;
            let operands = [left, self.nested(|parser| parser.binary(precedence))?];
            let has_string = operands.iter().any(|operand| matches!(operand.kind, Kind::Literal(Value::String(_))));
            if has_string && matches!(operator, Operator::Equal | Operator::NotEqual) {
                return Err(identity_error().at(position));
            }
            left = Expression { kind: Kind::Binary(operator, Box::new(operands)), position };
        }
        Ok(left)
    }

    fn unary(&mut self) -> Result<Expression> {
        let position = self.position();
        let kind = if self.is_lambda() {
            self.lambda()?
        } else if self.accept("!") {
            Kind::Not(Box::new(self.nested(Self::unary)?))
        } else if ["-", "+"].contains(&self.peek()) {
            let sign = if self.advance() == "-" { -1 } else { 1 };
            Kind::Binary(Operator::Multiply, Box::new([self.literal(Value::Int(sign)), self.nested(Self::unary)?]))
        } else if self.is_cast() {
            self.advance();
            let target = self.declared_type()?;
            self.expect(")")?;
            Kind::Cast(target, Box::new(self.nested(Self::unary)?))
        } else {
            return self.postfix();
        };
        Ok(Expression { kind, position })
    }

    fn is_cast(&self) -> bool {
        let length = self.type_length(1).filter(|length| self.peek() == "(" && self.token(length + 1).text == ")");
        let Some(length) = length else { return false };
        let operand = self.token(length + 2);
        let is_numeric = ["int", "long", "double", "char"].contains(&self.token(1).text);
        is_numeric || operand.is_word() || operand.literal.is_some() || ["(", "!"].contains(&operand.text)
    }

    fn is_lambda(&self) -> bool {
        let last = match self.peek() {
            "(" => (1..).find(|ahead| ["(", ")", ""].contains(&self.token(*ahead).text)).unwrap_or_default(),
            _ => 0,
        };
        let has_javascript_arrow = self.token(last + 1).text == "=" && self.token(last + 2).text == ">";
        self.token(last + 1).text == "->" || has_javascript_arrow
    }

    fn lambda(&mut self) -> Result<Kind> {
        let position = self.position();
        self.outer_scopes.push(std::mem::take(&mut self.scope));
        let parameters = if self.peek() == "(" { self.list(Self::parameter)? } else { vec![self.parameter()?] };
        self.expect("->")?;
        let start = self.token(0).offset;
        let statements =
            if self.peek() == "{" { self.block()? } else { vec![Statement::Return(Some(self.expression()?))] };
        if can_return_value(&statements) && !always_exits(&statements) {
            return Err(Exception::invalid("this lambda can end without a result; add a return statement").at(position));
        }
        let scope = std::mem::replace(&mut self.scope, self.outer_scopes.pop().unwrap_or_default());
        let arity = parameters.len()..=parameters.len();
        let body = Body::Lambda { parameters, slots: scope.slots(), statements };
        let captures =
            scope.captures.into_iter().map(|variable| Expression { kind: Kind::Variable(variable), position });
        Ok(Kind::Function(self.code(body, arity, position, start), captures.collect()))
    }

    fn parameter(&mut self) -> Result<Type> {
        let declared = if self.is_declaration() { self.declared_type()? } else { Type::Inferred };
        let position = self.position();
        let name = self.word()?;
        self.declare(name, declared.clone()).map_err(|error| error.at(position))?;
        Ok(declared)
    }

    /// The source of the body goes from the offset `start` to the last token.
    fn code(&self, body: Body, arity: RangeInclusive<usize>, position: Position, start: usize) -> Rc<Code> {
        let last = &self.tokens[self.next - 1];
        let words: Vec<&str> = self.source[start..last.offset + last.text.len()].split_whitespace().take(40).collect();
        Rc::new(Code { body, arity, position, summary: words.join(" ").chars().take(120).collect() })
    }

    fn postfix(&mut self) -> Result<Expression> {
        let start = self.token(0).offset;
        let mut operand = self.primary()?;
        while [".", "[", "::"].contains(&self.peek()) {
            self.deepen()?;
            let symbol = self.advance();
            self.type_arguments()?;
            let position = self.position();
            let kind = match symbol {
                "." => self.method_call(operand)?,
                "::" => {
                    let (callee, arity) = self.method()?;
                    Kind::Function(self.code(Body::Reference(callee), arity, position, start), vec![operand])
                }
                _ => {
                    let index = self.expression()?;
                    self.expect("]")?;
                    Kind::Index(Box::new([operand, index]))
                }
            };
            operand = Expression { kind, position };
        }
        Ok(operand)
    }

    fn method_call(&mut self, receiver: Expression) -> Result<Kind> {
        let position = self.position();
        let name = self.peek();
        let (callee, arity) = self.method()?;
        let can_be_field = matches!(callee, Callee::Method { component: Some(_), .. }) || self.is_field(name);
        if can_be_field && self.peek() != "(" {
            return Ok(Kind::Call(callee, vec![receiver]));
        }
        let mut arguments = self.list(Self::expression)?;
        if !arity.contains(&arguments.len()) {
            return Err(wrong_arity(&self.method_usage(name)).at(position));
        }
        // A constant regular expression is compiled once, and its errors are reported early.
        if ["split", "matches", "replaceAll"].contains(&name)
            && let Some(first) = arguments.first_mut()
            && let Kind::Literal(Value::String(source)) = &first.kind
        {
            let pattern = Pattern::compile(source).map_err(|error| error.at(first.position))?;
            first.kind = Kind::Literal(Value::Pattern(pattern));
        }
        arguments.insert(0, receiver);
        Ok(Kind::Call(callee, arguments))
    }

    fn primary(&mut self) -> Result<Expression> {
        let position = self.position();
        let kind = if let Some(literal) = self.token(0).literal.clone() {
            self.advance();
            Kind::Literal(literal)
        } else if self.accept("(") {
            let inner = self.expression()?;
            self.expect(")")?;
            return Ok(inner);
        } else if self.accept("new") {
            self.instantiation()?
        } else if !self.token(0).is_word() {
            return Err(self.unexpected("a value"));
        } else if let Some(variable) = self.resolve(self.peek()) {
            self.advance();
            Kind::Variable(variable)
        } else if let Some(class) = self.importing_class(self.peek()) {
            let name = self.advance();
            self.static_call(&Owner::Class(class), name).map_err(|error| error.at(position))?
        } else {
            self.static_member()?
        };
        Ok(Expression { kind, position })
    }

    fn instantiation(&mut self) -> Result<Kind> {
        let position = self.position();
        let length = self.type_length(0).unwrap_or(1);
        if self.token(length).text == "(" && self.token(length + 1).text == ")" && self.token(length + 2).text == "{" {
            return Err(self.error("anonymous classes are not supported; use a lambda, such as (key, value) -> value"));
        }
        if self.token(1).text == "[" {
            return Err(self.error("arrays cannot be created; use List.of(…)"));
        }
        let owner = self.owner()?;
        self.type_arguments()?;
        self.static_call(&owner, "new").map_err(|error| error.at(position))
    }

    /// An expression that starts with the name of a class.
    fn static_member(&mut self) -> Result<Kind> {
        if self.token(1).text == "." && self.token(2).text == "class" {
            let class = self.declared_type()?;
            self.next += 2;
            return Ok(Kind::Literal(Value::Class(Rc::new(class))));
        }
        let start = self.token(0).offset;
        let owner = self.owner()?;
        self.type_arguments()?;
        let is_reference = self.accept("::");
        if !is_reference {
            self.expect(".")?;
        }
        self.type_arguments()?;
        let position = self.position();
        if is_reference {
            let (callee, arity) = self.reference(&owner)?;
            return Ok(Kind::Function(self.code(Body::Reference(callee), arity, position, start), Vec::new()));
        }
        let name = self.word()?;
        self.static_call(&owner, name).map_err(|error| error.at(position))
    }

    fn reference(&mut self, owner: &Owner) -> Result<(Callee, RangeInclusive<usize>)> {
        if let Ok((callee, Some(arity))) = self.find_static(owner, self.peek()) {
            self.advance();
            return Ok((callee, arity));
        }
        let (callee, arity) = self.method()?;
        Ok((callee, arity.start() + 1..=arity.end() + 1))
    }

    fn static_call(&mut self, owner: &Owner, name: &str) -> Result<Kind> {
        let (callee, arity) = self.find_static(owner, name)?;
        let Some(arity) = arity else { return Ok(Kind::Call(callee, Vec::new())) };
        let arguments = self.list(Self::expression)?;
        if !arity.contains(&arguments.len()) {
            return Err(wrong_arity(&owner.usage(name)));
        }
        Ok(Kind::Call(callee, arguments))
    }
}

fn wrong_arity(usage: &str) -> Box<Exception> {
    Exception::invalid(format!("the number of arguments does not fit; use {usage}"))
}

fn can_return_value(statements: &[Statement]) -> bool {
    statements.iter().any(|statement| match statement {
        Statement::If { then, otherwise, .. } => can_return_value(then) || can_return_value(otherwise),
        other => matches!(other, Statement::Return(Some(_))),
    })
}

fn always_exits(statements: &[Statement]) -> bool {
    statements.iter().any(|statement| match statement {
        Statement::If { then, otherwise, .. } => always_exits(then) && always_exits(otherwise),
        other => matches!(other, Statement::Return(_) | Statement::Throw { .. }),
    })
}
