//! Runs a syntax tree.

use std::mem::take;
use std::rc::Rc;

use smallvec::SmallVec;

use crate::library;
use crate::operators::Operator;
use crate::syntax::{Body, Callee, Expression, Kind, Statement, Variable};
use crate::{CollectionKind, Exception, Function, Position, Program, Result, Scalar, Type, Value};

pub struct Interpreter<'a> {
    pub machine: &'a mut Machine,
    pub host: &'a mut dyn Host,
}

/// Implements the classes of the catalog that was passed to [`parse`](crate::parse).
pub trait Host {
    /// Returns `None` if the host has no such method.
    fn call(&mut self, machine: &mut Machine, call: &Call<'_>) -> Result<Option<Value>>;
}

pub struct Call<'a> {
    /// The class of a static member. Without it, the first argument is the receiver.
    pub class: Option<&'static str>,
    /// A constructor has the name `new`.
    pub name: &'a str,
    pub arguments: &'a [Value],
    pub position: Position,
}

/// The budget and the output of one unit of work, such as the processing of a record.
#[derive(Clone, Default)]
pub struct Machine {
    /// The work so far. One unit is about one copied byte.
    pub spent: u64,
    /// The lines that the code has printed.
    pub printed: Vec<String>,
    /// A lambda has added to a list that it got as an argument.
    pub has_changed_argument: bool,
    depth: u32,
}

impl Machine {
    const BUDGET: u64 = 100_000_000;
    const STEP_COST: u64 = 20;
    const MAX_DEPTH: u32 = 250;

    pub fn charge(&mut self, cost: u64) -> Result<()> {
        self.spent = self.spent.saturating_add(cost);
        if self.spent > Self::BUDGET {
            return Err(Exception::invalid("the code does too much work at once; use smaller values or fewer results"));
        }
        Ok(())
    }
}

type Values = SmallVec<Value, 4>;

struct Frame<'a> {
    locals: Values,
    /// The first locals are parameters.
    parameters: usize,
    captured: &'a [Value],
}

impl Interpreter<'_> {
    /// Runs a program with the values of its predefined variables. Returns the final values of all variables.
    pub fn run(&mut self, program: &Program, predefined: &[Value]) -> Result<Vec<Value>> {
        let mut frame = Frame { locals: predefined.into(), parameters: 0, captured: &[] };
        frame.locals.resize(program.variables.len(), Value::NULL);
        self.execute(&program.body, &mut frame)?;
        Ok(frame.locals.into_vec())
    }

    /// Calls a function. It takes the arguments, so that it can change a list that nothing else refers to.
    pub fn call(&mut self, function: &Function, arguments: &mut [Value]) -> Result<Value> {
        self.nested(|this| this.enter(function, arguments)).map_err(|error| error.at(function.position()))
    }

    fn enter(&mut self, function: &Function, arguments: &mut [Value]) -> Result<Value> {
        if !function.accepts(arguments.len()) {
            return Err(Exception::invalid(format!("this function must have {} parameters", arguments.len())));
        }
        match &function.code.body {
            Body::Reference(callee) => {
                let mut all: Values = function.captured.iter().cloned().chain(arguments.iter_mut().map(take)).collect();
                self.invoke(callee, &mut all, function.position())
            }
            Body::Lambda { parameters, slots, statements } => {
                self.machine.charge(*slots as u64 * Machine::STEP_COST)?;
                let mut frame =
                    Frame { locals: Values::new(), parameters: parameters.len(), captured: &function.captured };
                for (declared, argument) in parameters.iter().zip(arguments) {
                    frame.locals.push(declared.assign(take(argument))?);
                }
                frame.locals.resize(*slots, Value::NULL);
                Ok(self.execute(statements, &mut frame)?.unwrap_or_default())
            }
        }
    }

    fn nested<T>(&mut self, work: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        self.machine.charge(Machine::STEP_COST)?;
        if self.machine.depth == Machine::MAX_DEPTH {
            return Err(Exception::invalid("calls are nested too deeply; a function must not call itself"));
        }
        self.machine.depth += 1;
        let result = work(self);
        self.machine.depth -= 1;
        result
    }

    /// Returns the value of a `return` statement.
    fn execute(&mut self, statements: &[Statement], frame: &mut Frame<'_>) -> Result<Option<Value>> {
        for statement in statements {
            match statement {
                Statement::Expression(expression) => {
                    if let Value::Native(object) = self.evaluate(expression, frame)?
                        && object.must_be_used()
                    {
                        let message = format!("this {} is not used; assign it to a variable", object.class());
                        return Err(Exception::invalid(message).at(expression.position));
                    }
                }
                Statement::Declare { slot, declared, value } => {
                    let assigned = declared.assign(self.evaluate(value, frame)?);
                    frame.locals[*slot] = assigned.map_err(|error| error.at(value.position))?;
                }
                Statement::Assign { slot, declared, operator, value } => {
                    let operand = self.evaluate(value, frame)?;
                    let assigned = reassign(&frame.locals[*slot], declared, *operator, operand);
                    frame.locals[*slot] = assigned.map_err(|error| error.at(value.position))?;
                    self.machine.charge(frame.locals[*slot].weight()).map_err(|error| error.at(value.position))?;
                }
                Statement::If { condition, then, otherwise } => {
                    let branch = if self.test(condition, frame)? { then } else { otherwise };
                    if let Some(returned) = self.nested(|this| this.execute(branch, frame))? {
                        return Ok(Some(returned));
                    }
                }
                Statement::Return(Some(value)) => return self.evaluate(value, frame).map(Some),
                Statement::Return(None) => return Ok(Some(Value::NULL)),
                Statement::Throw { class, message } => {
                    return Err(Exception::new(class, self.evaluate(message, frame)?.to_string()).at(message.position));
                }
            }
        }
        Ok(None)
    }

    fn test(&mut self, condition: &Expression, frame: &mut Frame<'_>) -> Result<bool> {
        self.evaluate(condition, frame)?.boolean().map_err(|error| error.at(condition.position))
    }

    fn evaluate(&mut self, expression: &Expression, frame: &mut Frame<'_>) -> Result<Value> {
        self.nested(|this| this.evaluate_kind(expression, frame)).map_err(|error| error.at(expression.position))
    }

    fn evaluate_kind(&mut self, expression: &Expression, frame: &mut Frame<'_>) -> Result<Value> {
        match &expression.kind {
            Kind::Literal(value) => Ok(value.clone()),
            Kind::Variable(variable) => Ok(frame.get(*variable).clone()),
            Kind::Not(operand) => Ok(Value::Boolean(!self.test(operand, frame)?)),
            Kind::Binary(Operator::Or, operands) => {
                Ok(Value::Boolean(self.test(&operands[0], frame)? || self.test(&operands[1], frame)?))
            }
            Kind::Binary(Operator::And, operands) => {
                Ok(Value::Boolean(self.test(&operands[0], frame)? && self.test(&operands[1], frame)?))
            }
            Kind::Binary(operator, operands) => {
                let left = self.evaluate(&operands[0], frame)?;
                let result = operator.apply(&left, &self.evaluate(&operands[1], frame)?)?;
                self.machine.charge(result.weight())?;
                Ok(result)
            }
            Kind::Conditional(parts) => self.evaluate_conditional(parts, frame),
            Kind::Cast(target, operand) => target.cast(self.evaluate(operand, frame)?),
            Kind::Index(operands) => {
                let array = self.evaluate(&operands[0], frame)?;
                library::array_item(&array, self.evaluate(&operands[1], frame)?.int()?)
            }
            Kind::Call(callee, arguments) => {
                let mut values = self.evaluate_all(arguments, frame)?;
                match (callee, values.first()) {
                    (Callee::Method { name, .. }, Some(Value::Collection(_))) if name == "add" || name == "addAll" => {
                        self.add_to_list(name, &arguments[0], values, frame)
                    }
                    _ => self.invoke(callee, &mut values, expression.position),
                }
            }
            Kind::Function(code, captures) => {
                Value::function(code.clone(), self.evaluate_all(captures, frame)?.into_vec())
            }
        }
    }

    fn evaluate_all(&mut self, expressions: &[Expression], frame: &mut Frame<'_>) -> Result<Values> {
        let mut values = Values::new();
        for expression in expressions {
            values.push(self.evaluate(expression, frame)?);
        }
        Ok(values)
    }

    /// If both branches are numbers, the result has the wider type.
    fn evaluate_conditional(&mut self, parts: &[Expression; 3], frame: &mut Frame<'_>) -> Result<Value> {
        let [condition, then, otherwise] = parts;
        let (chosen, skipped) = if self.test(condition, frame)? { (then, otherwise) } else { (otherwise, then) };
        let value = self.evaluate(chosen, frame)?;
        let skipped_scalar = self.predict_scalar(skipped, frame);
        match (value.scalar(), skipped_scalar) {
            (None, known) if value.is_null() => Ok(Value::Null(known)),
            (Some(actual), Some(wider)) if actual < wider && wider.is_numeric() => wider.convert(&value),
            _ => Ok(value),
        }
    }

    /// The type that an expression would have, as far as that is clear without running it.
    fn predict_scalar(&mut self, expression: &Expression, frame: &Frame<'_>) -> Option<Scalar> {
        self.machine.charge(Machine::STEP_COST).ok()?;
        let mut widest = |parts: &[Expression]| parts.iter().filter_map(|part| self.predict_scalar(part, frame)).max();
        match &expression.kind {
            Kind::Literal(value) => value.scalar(),
            Kind::Variable(variable) => frame.get(*variable).scalar(),
            Kind::Cast(target, _) => target.scalar(),
            Kind::Binary(_, operands) => widest(&operands[..]),
            Kind::Conditional(parts) => widest(&parts[1..]),
            Kind::Call(Callee::Static { class: "Math", name: "abs" | "min" | "max" | "floorMod" }, numbers) => {
                widest(numbers)
            }
            Kind::Call(Callee::Static { class, name }, _) => library::result_scalar(class, name),
            Kind::Call(Callee::Method { name, component }, arguments) => {
                if let Kind::Variable(receiver) = arguments[0].kind
                    && let Some(value) = frame.get(receiver).component(name)
                {
                    return value.scalar();
                }
                component.as_ref().map_or_else(|| library::result_scalar("", name), |component| component.scalar)
            }
            _ => None,
        }
    }

    /// A list can change only while a single variable refers to it. So values have no cycles, and a lambda cannot keep
    /// state outside of a store.
    fn add_to_list(
        &mut self,
        name: &str,
        receiver: &Expression,
        mut values: Values,
        frame: &mut Frame<'_>,
    ) -> Result<Value> {
        if !matches!(values.remove(0), Value::Collection(list) if list.kind == CollectionKind::ArrayList) {
            let message = "this list cannot grow; copy it with new ArrayList<>(list)";
            return Err(Exception::new("java.lang.UnsupportedOperationException", message));
        }
        let added = match values.as_slice() {
            [other] if name == "addAll" => other.items()?,
            items => items,
        };
        self.machine.charge(added.len() as u64 * Machine::STEP_COST)?;
        if let Kind::Variable(Variable::Local(slot)) = receiver.kind
            && let Value::Collection(list) = &mut frame.locals[slot]
            && let Some(list) = Rc::get_mut(list)
        {
            list.extend(added)?;
            self.machine.has_changed_argument |= slot < frame.parameters;
            return Ok(Value::Boolean(!added.is_empty()));
        }
        let message = "changing a list that is also used elsewhere is not supported; change \
                       a copy: var copy = new ArrayList<>(list)";
        Err(Exception::invalid(message))
    }

    fn invoke(&mut self, callee: &Callee, arguments: &mut [Value], position: Position) -> Result<Value> {
        let (class, name) = match callee {
            Callee::Constructor(record) => {
                let pairs = record.components.iter().zip(arguments);
                let components = pairs.map(|((_, declared), argument)| declared.assign(take(argument)));
                return Value::record(record, components.collect::<Result<_>>()?);
            }
            Callee::Static { class, name } => (Some(*class), *name),
            Callee::Method { name, .. } => {
                if arguments[0].is_null() {
                    return Err(Exception::null_pointer(format!(
                        "Cannot invoke \"{name}()\" because the value is null"
                    )));
                }
                if let Some(component) = arguments[0].component(name) {
                    return Ok(component.clone());
                }
                if let ([Value::Function(function), rest @ ..], "apply" | "test" | "accept") =
                    (&mut *arguments, name.as_str())
                {
                    return self.call(function, rest);
                }
                (None, name.as_str())
            }
        };
        self.machine.charge(arguments.iter().map(Value::weight).sum())?;
        let call = Call { class, name, arguments, position };
        let result = match library::call(self, &call)? {
            Some(result) => result,
            None => self.host.call(self.machine, &call)?.ok_or_else(|| missing_method(callee, &call))?,
        };
        self.machine.charge(result.weight())?;
        Ok(result)
    }
}

impl Frame<'_> {
    fn get(&self, variable: Variable) -> &Value {
        match variable {
            Variable::Local(slot) => &self.locals[slot],
            Variable::Captured(index) => &self.captured[index],
        }
    }
}

fn reassign(old: &Value, declared: &Type, operator: Option<Operator>, operand: Value) -> Result<Value> {
    let target = match (declared, old.scalar()) {
        (Type::Inferred, Some(scalar)) if operator.is_some() => &Type::Primitive(scalar),
        (Type::Inferred, Some(scalar)) => &Type::Nullable(scalar),
        _ => declared,
    };
    match operator {
        Some(operator) => target.cast(operator.apply(old, &operand)?),
        None => target.assign(operand),
    }
}

/// The parser has found the method in some class. In code that javac accepts, the receiver has an unexpected class.
fn missing_method(callee: &Callee, call: &Call<'_>) -> Box<Exception> {
    let name = call.name;
    match callee {
        Callee::Method { component: Some(component), .. } => call.arguments[0].mismatch(&component.record),
        Callee::Method { .. } => {
            let class = call.arguments[0].class();
            Exception::new(Exception::CLASS_CAST, format!("class {class} has no method {name} with these arguments"))
        }
        _ => {
            let classes: Vec<&str> = call.arguments.iter().map(Value::class).collect();
            Exception::invalid(format!("{name} does not take ({})", classes.join(", ")))
        }
    }
}
