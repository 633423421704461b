//! The syntax tree. Variables are resolved to slots.

use std::ops::{Range, RangeInclusive};
use std::rc::Rc;
use std::sync::Arc;

use crate::operators::Operator;
use crate::{Position, RecordType, Scalar, Type, Value};

pub struct Program {
    pub(crate) body: Vec<Statement>,
    /// The names of the variables outside of lambdas, by slot. `None` for a variable of an inner block.
    pub variables: Vec<Option<String>>,
    /// Where the `import` declarations are in the source.
    pub imports: Vec<Range<usize>>,
}

pub(crate) enum Statement {
    Expression(Expression),
    Declare {
        slot: usize,
        declared: Type,
        value: Expression,
    },
    /// `operator` is that of a compound assignment, such as `+=`.
    Assign {
        slot: usize,
        declared: Type,
        operator: Option<Operator>,
        value: Expression,
    },
    If {
        condition: Expression,
        then: Vec<Statement>,
        otherwise: Vec<Statement>,
    },
    Return(Option<Expression>),
    Throw {
        class: &'static str,
        message: Expression,
    },
}

pub(crate) struct Expression {
    pub kind: Kind,
    pub position: Position,
}

pub(crate) enum Kind {
    Literal(Value),
    Variable(Variable),
    Not(Box<Expression>),
    Binary(Operator, Box<[Expression; 2]>),
    Conditional(Box<[Expression; 3]>),
    Cast(Type, Box<Expression>),
    Index(Box<[Expression; 2]>),
    /// Also reads a field. The first argument of an instance method is its receiver.
    Call(Callee, Vec<Expression>),
    /// A lambda or method reference, with the values that it captures.
    Function(Rc<Code>, Vec<Expression>),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Variable {
    Local(usize),
    Captured(usize),
}

pub(crate) enum Callee {
    Static {
        class: &'static str,
        name: &'static str,
    },
    /// `component` is set if a record has a component with this name.
    Method {
        name: String,
        component: Option<Component>,
    },
    Constructor(Arc<RecordType>),
}

pub(crate) struct Component {
    pub record: String,
    /// `None` also if records disagree on the type.
    pub scalar: Option<Scalar>,
}

/// The part of a function that all its instances share.
pub(crate) struct Code {
    pub body: Body,
    pub arity: RangeInclusive<usize>,
    pub position: Position,
    /// The start of the body's source, on one line.
    pub summary: String,
}

pub(crate) enum Body {
    Lambda {
        parameters: Vec<Type>,
        slots: usize,
        statements: Vec<Statement>,
    },
    /// A captured value is the receiver.
    Reference(Callee),
}
