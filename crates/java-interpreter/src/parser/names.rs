//! Resolves the names of variables, types and methods, and suggests a replacement for an unknown one.

use std::ops::RangeInclusive;
use std::sync::Arc;

use super::Parser;
use crate::catalog::{Signature, signatures};
use crate::syntax::{Callee, Component, Variable};
use crate::{Class, Exception, RecordType, Result, Scalar, Type};

/// The variables of a function.
#[derive(Default)]
pub(super) struct Scope<'a> {
    locals: Vec<Local<'a>>,
    /// The first locals are like fields: a declaration can hide them.
    predefined: usize,
    /// The variables of the enclosing function that this one uses.
    pub captures: Vec<Variable>,
}

struct Local<'a> {
    name: &'a str,
    declared: Type,
    is_visible: bool,
}

/// What a static member or a constructor belongs to.
pub(super) enum Owner {
    Class(&'static Class),
    Record(Arc<RecordType>),
}

impl<'a> Scope<'a> {
    pub fn with_predefined(names: &[&'a str]) -> Self {
        let locals = names.iter().map(|name| Local { name, declared: Type::Other, is_visible: true }).collect();
        Self { locals, predefined: names.len(), captures: Vec::new() }
    }

    pub fn slots(&self) -> usize {
        self.locals.len()
    }

    pub fn names(&self) -> Vec<Option<String>> {
        self.locals.iter().map(|local| local.is_visible.then(|| local.name.to_owned())).collect()
    }

    pub fn hide_from(&mut self, slot: usize) {
        for local in &mut self.locals[slot..] {
            local.is_visible = false;
        }
    }

    fn find(&self, name: &str) -> Option<usize> {
        self.locals.iter().rposition(|local| local.is_visible && local.name == name)
    }

    fn capture(&mut self, outer: Variable) -> Variable {
        let index = self.captures.iter().position(|known| *known == outer).unwrap_or(self.captures.len());
        if index == self.captures.len() {
            self.captures.push(outer);
        }
        Variable::Captured(index)
    }
}

impl Owner {
    pub fn usage(&self, name: &str) -> String {
        match self {
            Self::Class(class) => class.usage(name),
            Self::Record(record) => {
                let components: Vec<&str> = record.components.iter().map(|(name, _)| name.as_str()).collect();
                format!("new {}({})", record.name, components.join(", "))
            }
        }
    }
}

impl<'a> Parser<'a> {
    pub(super) fn declare(&mut self, name: &'a str, declared: Type) -> Result<usize> {
        if self.scopes().any(|scope| scope.find(name).is_some_and(|slot| slot >= scope.predefined)) {
            return Err(Exception::invalid(format!("the variable {name} is already defined; choose another name")));
        }
        self.scope.locals.push(Local { name, declared, is_visible: true });
        Ok(self.scope.slots() - 1)
    }

    /// Finds a variable. Each function between its declaration and its use captures it.
    pub(super) fn resolve(&mut self, name: &str) -> Option<Variable> {
        let mut found = None;
        for scope in self.outer_scopes.iter_mut().chain([&mut self.scope]) {
            found = scope.find(name).map(Variable::Local).or_else(|| Some(scope.capture(found?)));
        }
        found
    }

    /// Reads the target of an assignment.
    pub(super) fn assignable(&mut self) -> Result<(usize, Type)> {
        let name = self.peek();
        match self.resolve(name) {
            Some(Variable::Local(slot)) => {
                self.advance();
                Ok((slot, self.scope.locals[slot].declared.clone()))
            }
            Some(Variable::Captured(_)) => {
                Err(self.error(format!("a lambda cannot change the outer variable {name}; declare one inside it")))
            }
            None => Err(self.unknown_name()),
        }
    }

    fn scopes(&self) -> impl Iterator<Item = &Scope<'a>> {
        self.outer_scopes.iter().chain([&self.scope])
    }

    /// The number of tokens in the type that starts `ahead` of the next token, if they can be a type.
    pub(super) fn type_length(&self, ahead: usize) -> Option<usize> {
        let mut end = self.token(ahead).is_word().then_some(ahead + 1)?;
        let mut open_brackets = 0;
        loop {
            let token = self.token(end);
            match token.text {
                "." if self.token(end + 1).is_word() => end += 1,
                "[" if self.token(end + 1).text == "]" => end += 1,
                "<" => open_brackets += 1,
                _ if open_brackets == 0 => return Some(end - ahead),
                ">" => open_brackets -= 1,
                "," | "?" => {}
                _ if token.is_word() => {}
                _ => return None,
            }
            end += 1;
        }
    }

    pub(super) fn declared_type(&mut self) -> Result<Type> {
        self.accept("final");
        self.skip_qualifiers();
        let name = self.peek();
        let mut declared = match (self.find_record(name), name) {
            (Some(record), _) => Type::Record(record),
            (_, "var") => Type::Inferred,
            (_, "boolean") => Type::Primitive(Scalar::Boolean),
            (_, "char") => Type::Primitive(Scalar::Char),
            (_, "int") => Type::Primitive(Scalar::Int),
            (_, "long") => Type::Primitive(Scalar::Long),
            (_, "double") => Type::Primitive(Scalar::Double),
            (_, "Boolean") => Type::Nullable(Scalar::Boolean),
            (_, "Character") => Type::Nullable(Scalar::Char),
            (_, "Integer") => Type::Nullable(Scalar::Int),
            (_, "Long") => Type::Nullable(Scalar::Long),
            (_, "Double") => Type::Nullable(Scalar::Double),
            (_, "String") => Type::Nullable(Scalar::String),
            (_, "byte") if self.token(1).text == "[" => Type::Other,
            _ if self.type_names().any(|known| known == name) => Type::Other,
            _ => return Err(self.unknown_name()),
        };
        self.advance();
        let mut arguments = self.type_arguments()?;
        if ["List", "ArrayList", "LinkedList"].contains(&name) {
            declared = Type::List(Box::new(arguments.pop().unwrap_or(Type::Other)));
        }
        while self.accept("[") {
            self.expect("]")?;
            declared = Type::Other;
        }
        Ok(declared)
    }

    pub(super) fn type_arguments(&mut self) -> Result<Vec<Type>> {
        let mut arguments = Vec::new();
        if !self.accept("<") || self.accept(">") {
            return Ok(arguments);
        }
        loop {
            let is_unbounded = self.accept("?") && !self.accept("extends") && !self.accept("super");
            arguments.push(if is_unbounded { Type::Other } else { self.nested(Self::declared_type)? });
            if !self.accept(",") {
                return self.expect(">").map(|()| arguments);
            }
        }
    }

    /// Skips the package and the outer class in front of the name of a class.
    fn skip_qualifiers(&mut self) {
        if ["java", "org"].contains(&self.peek()) {
            while self.peek().starts_with(char::is_lowercase) && self.token(1).text == "." {
                self.next += 2;
            }
        }
        if self.token(1).text == "." && self.find_class(self.token(2).text).is_some() && self.token(3).text == "." {
            self.next += 2;
        }
    }

    pub(super) fn owner(&mut self) -> Result<Owner> {
        self.skip_qualifiers();
        let record = self.find_record(self.peek()).map(Owner::Record);
        let owner =
            record.or_else(|| self.find_class(self.peek()).map(Owner::Class)).ok_or_else(|| self.unknown_name())?;
        self.advance();
        Ok(owner)
    }

    pub(super) fn find_record(&self, name: &str) -> Option<Arc<RecordType>> {
        self.records.iter().find(|record| record.name == name).cloned()
    }

    pub(super) fn find_class(&self, name: &str) -> Option<&'static Class> {
        self.classes().find(|class| class.name == name)
    }

    /// The class from which a static member is imported.
    pub(super) fn importing_class(&self, name: &str) -> Option<&'static Class> {
        let candidates = self.static_imports.iter().filter(|(_, member)| ["*", name].contains(member));
        candidates.map(|(class, _)| *class).find(|class| has_static(class, name))
    }

    /// Returns the member, and the numbers of its arguments unless it is a field.
    pub(super) fn find_static(&self, owner: &Owner, name: &str) -> Result<(Callee, Option<RangeInclusive<usize>>)> {
        let class = match owner {
            Owner::Class(class) => class,
            Owner::Record(record) if name == "new" => {
                let count = record.components.len();
                return Ok((Callee::Constructor(record.clone()), Some(count..=count)));
            }
            Owner::Record(_) => {
                return Err(Exception::invalid(format!("a record has no static members; use {}", owner.usage(name))));
            }
        };
        let overloads: Vec<Signature> = signatures(class.statics).filter(|member| member.name() == name).collect();
        if let Some(first) = overloads.first() {
            let arity = span(overloads.iter().filter_map(|member| member.arity()));
            return Ok((Callee::Static { class: class.name, name: first.name() }, arity));
        }
        let qualified = format!("{}.{name}", class.name);
        let known = if class.statics.is_empty() { "no static members" } else { class.statics };
        let listing = || format!("{qualified} is not supported; {} has {known}", class.name);
        Err(Exception::invalid(self.alternative(&qualified).unwrap_or_else(listing)))
    }

    /// Reads the name of an instance method. The class of the receiver is unknown, so any class can have the method.
    pub(super) fn method(&mut self) -> Result<(Callee, RangeInclusive<usize>)> {
        let name = self.peek();
        let component = self.find_component(name);
        let arities =
            self.methods().filter(|method| method.name() == name).map(|method| method.arity().unwrap_or(0..=0));
        let arity = span(arities.chain(component.is_some().then_some(0..=0))).ok_or_else(|| self.unknown_method())?;
        self.advance();
        Ok((Callee::Method { name: name.to_owned(), component }, arity))
    }

    pub(super) fn is_field(&self, name: &str) -> bool {
        self.methods().any(|member| member.0 == name)
    }

    pub(super) fn method_usage(&self, name: &str) -> String {
        let class = self.classes().find(|class| class.method_names().contains(&name));
        class.map_or_else(|| format!("{name}()"), |class| class.usage(name))
    }

    fn find_component(&self, name: &str) -> Option<Component> {
        let mut matches = self.records.iter().filter_map(|record| {
            let (_, declared) = record.components.iter().find(|(known, _)| known == name)?;
            Some((record, declared.scalar()))
        });
        let (record, scalar) = matches.next()?;
        let is_unambiguous = matches.all(|(_, other)| other == scalar);
        Some(Component { record: record.name.clone(), scalar: scalar.filter(|_| is_unambiguous) })
    }

    fn classes(&self) -> impl Iterator<Item = &'static Class> + use<> {
        self.catalogs.into_iter().flat_map(|catalog| catalog.classes)
    }

    fn methods(&self) -> impl Iterator<Item = Signature> + use<> {
        self.classes().flat_map(|class| signatures(class.methods))
    }

    fn type_names(&self) -> impl Iterator<Item = &str> {
        let listed = self.catalogs.into_iter().flat_map(|catalog| catalog.types.split_whitespace());
        let records = self.records.iter().map(|record| record.name.as_str());
        records.chain(self.classes().map(|class| class.name)).chain(listed)
    }

    /// The error message for a name or symbol that is known to be outside the subset.
    pub(super) fn alternative(&self, name: &str) -> Option<String> {
        let mut alternatives = self.catalogs.into_iter().flat_map(|catalog| catalog.alternatives);
        let (_, advice) = alternatives.find(|(names, _)| names.split_whitespace().any(|known| known == name))?;
        Some(format!("'{name}' is not supported here; {advice}"))
    }

    fn unknown_method(&self) -> Box<Exception> {
        let name = self.peek();
        if !self.token(0).is_word() || self.alternative(name).is_some() {
            return self.unexpected("the name of a method");
        }
        let components = || self.records.iter().flat_map(|record| &record.components).map(|(name, _)| name.as_str());
        let accessor = name.strip_prefix("get").and_then(|property| nearest(property, components()));
        self.error(
            match accessor.or_else(|| nearest(name, components().chain(self.methods().map(|method| method.name())))) {
                Some(similar) => format!("cannot find the method {name}; did you mean {similar}?"),
                None => {
                    format!("cannot find the method {name}; docs/reference/streams-api.md lists the supported methods")
                }
            },
        )
    }

    fn unknown_name(&self) -> Box<Exception> {
        let name = self.peek();
        if !self.token(0).is_word() || self.alternative(name).is_some() {
            return self.unexpected("a type");
        }
        let variables = self.scopes().flat_map(|scope| &scope.locals).filter(|local| local.is_visible);
        let similar = nearest(name, variables.map(|local| local.name).chain(self.type_names()));
        let owner = self.classes().find(|class| self.token(1).text == "(" && has_static(class, name));
        let is_class = name.starts_with(char::is_uppercase) && name.contains(char::is_lowercase);
        let is_serde = ["serde", "serdes", "serializer"].iter().any(|suffix| name.to_lowercase().ends_with(suffix));
        let is_typo = similar.is_some_and(|similar| strsim::osa_distance(name, similar) <= 1);
        self.error(match (owner, similar) {
_ if is_serde && !is_typo => {
format!("cannot find {name}; there are no custom serdes, so declare a record and use JsonSerde.of(Order.class)")
}
            (Some(class), _) => format!("cannot find {name}; did you mean {}.{name}?", class.name),
            (_, Some(similar)) if similar == name => format!("{name} is supported only as a type; use a lambda"),
            (_, Some(similar)) => format!("cannot find {name}; did you mean {similar}?"),
            _ if is_class => {
                format!("cannot find the class {name}; for data, declare it above: record {name}(String id) {{}}")
            }
            _ => format!("cannot find {name}; declare it above: var {name} = …;"),
        })
    }
}

fn has_static(class: &Class, name: &str) -> bool {
    signatures(class.statics).any(|member| member.name() == name)
}

/// The smallest range that contains all ranges.
fn span(ranges: impl Iterator<Item = RangeInclusive<usize>>) -> Option<RangeInclusive<usize>> {
    ranges.reduce(|a, b| *a.start().min(b.start())..=*a.end().max(b.end()))
}

fn nearest<'a>(name: &str, candidates: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let name = Some(name.to_lowercase()).filter(|name| name.len() < 100)?;
    let distances = candidates.map(|candidate| (strsim::osa_distance(&name, &candidate.to_lowercase()), candidate));
    let (distance, candidate) = distances.min_by_key(|(distance, _)| *distance)?;
    (distance <= name.len().div_ceil(5) && distance < name.len()).then_some(candidate)
}
