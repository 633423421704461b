//! A recursive descent parser. This file has the statements.

mod expressions;
mod names;

use std::ops::Range;
use std::sync::Arc;

use self::names::Scope;
use crate::lexer::{Token, tokenize};
use crate::operators::Operator;
use crate::syntax::{Expression, Kind, Statement};
use crate::{Catalog, Class, Exception, Position, Program, RecordType, Result, STANDARD, Type, Value};

pub const MAX_SOURCE_BYTES: usize = 32 * 1024;
const MAX_DEPTH: u32 = 120;
const MAX_RECORDS: usize = 50;

const THROWABLE: &[&str] =
    &["java.lang.RuntimeException", "java.lang.IllegalArgumentException", "java.lang.IllegalStateException"];

/// Parses statements that can use the standard classes, those of `catalog`, and the `predefined` variables.
pub fn parse(source: &str, catalog: &'static Catalog, predefined: &[&'static str]) -> Result<Program> {
    if source.len() > MAX_SOURCE_BYTES {
        return Err(Exception::invalid(format!(
            "the code has {} bytes; shorten it to {MAX_SOURCE_BYTES}",
            source.len()
        )));
    }
    let mut parser = Parser {
        source,
        tokens: tokenize(source)?,
        next: 0,
        catalogs: [catalog, &STANDARD],
        scope: Scope::with_predefined(predefined),
        outer_scopes: Vec::new(),
        records: Vec::new(),
        imports: Vec::new(),
        static_imports: Vec::new(),
        depth: 0,
        deepest: 0,
    };
    let mut body = Vec::new();
    while !parser.peek().is_empty() {
        parser.statement(&mut body)?;
    }
    Ok(Program { body, variables: parser.scope.names(), imports: parser.imports })
}

struct Parser<'a> {
    source: &'a str,
    tokens: Vec<Token<'a>>,
    next: usize,
    catalogs: [&'static Catalog; 2],
    /// The variables of the innermost function.
    scope: Scope<'a>,
    outer_scopes: Vec<Scope<'a>>,
    records: Vec<Arc<RecordType>>,
    imports: Vec<Range<usize>>,
    /// A class, and the name of a member or `*`.
    static_imports: Vec<(&'static Class, &'a str)>,
    /// The depth of the current node in the syntax tree, and that of its deepest descendant so far.
    depth: u32,
    deepest: u32,
}

impl<'a> Parser<'a> {
    fn statement(&mut self, out: &mut Vec<Statement>) -> Result<()> {
        match self.peek() {
            ";" => {}
            "{" => return self.block().map(|block| out.extend(block)),
            "if" => return self.if_statement().map(|statement| out.push(statement)),
            "record" if self.token(1).is_word() => return self.record(),
            "import" => self.import()?,
            "return" => out.push(self.return_statement()?),
            "throw" => out.push(self.throw_statement()?),
            "public" | "private" | "static" if self.token(1).text == "record" => {
                return Err(self.error(format!("a local record has no modifier; remove {}", self.peek())));
            }
            _ if self.is_declaration() => self.declaration(out)?,
            _ => out.push(self.expression_statement()?),
        }
        self.expect(";")
    }

    /// A block in braces, or a single statement.
    fn block(&mut self) -> Result<Vec<Statement>> {
        let first_slot = self.scope.slots();
        let mut statements = Vec::new();
        self.nested(|parser| {
            if !parser.accept("{") {
                return parser.statement(&mut statements);
            }
            while !["}", ")", ""].contains(&parser.peek()) {
                parser.statement(&mut statements)?;
            }
            parser.expect("}")
        })?;
        self.scope.hide_from(first_slot);
        Ok(statements)
    }

    fn if_statement(&mut self) -> Result<Statement> {
        self.advance();
        self.expect("(")?;
        let condition = self.expression()?;
        self.expect(")")?;
        let then = self.block()?;
        let otherwise = if self.accept("else") { self.block()? } else { Vec::new() };
        Ok(Statement::If { condition, then, otherwise })
    }

    fn return_statement(&mut self) -> Result<Statement> {
        if self.outer_scopes.is_empty() {
            return Err(self.error("return works only in a lambda; remove this statement"));
        }
        self.advance();
        let value = if self.peek() == ";" { None } else { Some(self.expression()?) };
        Ok(Statement::Return(value))
    }

    fn throw_statement(&mut self) -> Result<Statement> {
        self.advance();
        self.expect("new")?;
        let class = THROWABLE.iter().find(|class| class.strip_prefix("java.lang.") == Some(self.peek()));
        let class = class.ok_or_else(|| self.error("this exception is not supported; throw a RuntimeException"))?;
        self.advance();
        self.expect("(")?;
        let message = if self.peek() == ")" { self.literal(Value::NULL) } else { self.expression()? };
        self.expect(")")?;
        Ok(Statement::Throw { class, message })
    }

    /// All known classes are imported anyway, so only static imports have an effect.
    fn import(&mut self) -> Result<()> {
        let start = self.token(0).offset;
        self.advance();
        let is_static = self.accept("static");
        let mut path = vec![self.word()?];
        while self.accept(".") {
            path.push(if self.accept("*") { "*" } else { self.word()? });
        }
        if is_static && let [.., class, member] = path[..] {
            self.static_imports.extend(self.find_class(class).map(|class| (class, member)));
        }
        self.imports.push(start..self.token(0).offset + 1);
        Ok(())
    }

    fn record(&mut self) -> Result<()> {
        self.advance();
        if self.find_record(self.peek()).is_some() {
            return Err(self.error(format!("the record {} is already defined; choose another name", self.peek())));
        }
        if self.records.len() == MAX_RECORDS {
            return Err(self.error(format!("there are too many records; declare at most {MAX_RECORDS}")));
        }
        let name = self.word()?.to_owned();
        let mut components: Vec<(String, Type)> = Vec::new();
        self.list(|parser| {
            let declared = parser.declared_type()?;
            if components.iter().any(|(name, _)| name == parser.peek()) {
                return Err(parser.error(format!("{} is already defined; choose another name", parser.peek())));
            }
            components.push((parser.word()?.to_owned(), declared));
            Ok(())
        })?;
        self.expect("{")?;
        if !self.accept("}") {
            return Err(self.error("the body of a record must be empty, {}; move its methods into lambdas"));
        }
        self.records.push(Arc::new(RecordType { name, components, print: None }));
        Ok(())
    }

    fn is_declaration(&self) -> bool {
        let has_name = |length| self.token(length).is_word();
        self.peek() != "new" && self.type_length(0).is_some_and(has_name)
    }

    fn declaration(&mut self, out: &mut Vec<Statement>) -> Result<()> {
        let declared = self.declared_type()?;
        loop {
            let position = self.position();
            let name = self.word()?;
            if self.peek() == "(" {
                return Err(self.error("methods cannot be declared; assign a lambda to a variable"));
            }
            let value = if self.accept("=") { Some(self.expression()?) } else { None };
            let slot = self.declare(name, declared.clone()).map_err(|error| error.at(position))?;
            out.extend(value.map(|value| Statement::Declare { slot, declared: declared.clone(), value }));
            if !self.accept(",") {
                return Ok(());
            }
        }
    }

    fn expression_statement(&mut self) -> Result<Statement> {
        let symbol = self.token(1).text;
        if self.token(0).is_word() && ["=", "+=", "-=", "*=", "/=", "%=", "++", "--"].contains(&symbol) {
            let (slot, declared) = self.assignable()?;
            self.advance();
            let value = if ["++", "--"].contains(&symbol) { self.literal(Value::Int(1)) } else { self.expression()? };
            let operator = Operator::parse(&symbol[..1]).map(|(operator, _)| operator);
            return Ok(Statement::Assign { slot, declared, operator, value });
        }
        let position = self.position();
        let expression = self.expression()?;
        if self.peek() == ";" && !matches!(expression.kind, Kind::Call(..)) {
            return Err(
                Exception::invalid("this value is not used; return it, or assign it to a variable").at(position)
            );
        }
        Ok(Statement::Expression(expression))
    }

    fn literal(&self, value: Value) -> Expression {
        Expression { kind: Kind::Literal(value), position: self.position() }
    }

    /// Items in parentheses, separated by commas.
    fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        self.expect("(")?;
        let mut items = Vec::new();
        let mut has_more = self.peek() != ")";
        while has_more {
            items.push(item(self)?);
            has_more = self.accept(",");
        }
        self.expect(")")?;
        Ok(items)
    }

    /// Parses a child of the current node. The limit keeps the recursion over the tree within the stack.
    fn nested<T>(&mut self, child: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let deepest_sibling = std::mem::replace(&mut self.deepest, self.depth);
        self.depth += 1;
        self.deepen()?;
        let parsed = child(self)?;
        self.depth -= 1;
        self.deepest = self.deepest.max(deepest_sibling);
        Ok(parsed)
    }

    /// Notes that the current node gets a new parent, as `a` does in `a + b`.
    fn deepen(&mut self) -> Result<()> {
        self.deepest += 1;
        if self.deepest > MAX_DEPTH {
            return Err(self.error("this statement is too long or too deeply nested; split it with variables"));
        }
        Ok(())
    }

    fn token(&self, ahead: usize) -> &Token<'a> {
        &self.tokens[(self.next + ahead).min(self.tokens.len() - 1)]
    }

    fn peek(&self) -> &'a str {
        self.token(0).text
    }

    fn position(&self) -> Position {
        self.token(0).position
    }

    fn advance(&mut self) -> &'a str {
        let text = self.peek();
        self.next = (self.next + 1).min(self.tokens.len() - 1);
        text
    }

    fn accept(&mut self, text: &str) -> bool {
        let is_next = self.peek() == text;
        if is_next {
            self.advance();
        }
        is_next
    }

    fn expect(&mut self, text: &str) -> Result<()> {
        if self.accept(text) {
            return Ok(());
        }
        let last = &self.tokens[self.next.saturating_sub(1)];
        if self.position().line > last.position.line {
            let column = last.position.column + last.text.chars().count() as u32;
            return Err(
                Exception::invalid(format!("'{text}' is missing here")).at(Position { column, ..last.position })
            );
        }
        Err(self.unexpected(&format!("'{text}'")))
    }

    fn word(&mut self) -> Result<&'a str> {
        if self.token(0).is_word() { Ok(self.advance()) } else { Err(self.unexpected("a name")) }
    }

    fn unexpected(&self, wanted: &str) -> Box<Exception> {
        self.error(match self.peek() {
            "" => format!("expected {wanted}, but the code ends here"),
            "=" if self.token(1).text == ">" => "the arrow of a lambda is -> in Java".to_owned(),
            found => self.alternative(found).unwrap_or_else(|| format!("expected {wanted}, but found '{found}'")),
        })
    }

    fn error(&self, message: impl Into<String>) -> Box<Exception> {
        Exception::invalid(message).at(self.position())
    }
}
