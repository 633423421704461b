//! The list of classes and methods that code may use. The parser checks names against it, and the docs print it.

use std::ops::RangeInclusive;

pub struct Catalog {
    pub classes: &'static [Class],
    /// Names that are valid only as types, separated by spaces.
    pub types: &'static str,
    /// Names outside the subset, separated by spaces, with the nearest thing that works.
    pub alternatives: &'static [(&'static str, &'static str)],
}

/// Members are signatures, separated by semicolons: `MAX_VALUE; new(); substring(begin, end?); of(items...)`.
pub struct Class {
    pub name: &'static str,
    pub statics: &'static str,
    pub methods: &'static str,
}

#[derive(Clone, Copy)]
pub(crate) struct Signature(pub &'static str);

impl Class {
    pub const fn new(name: &'static str, statics: &'static str, methods: &'static str) -> Self {
        Self { name, statics, methods }
    }

    /// The signatures of the members with this name, for an error message. Empty if there is none.
    pub fn usage(&self, name: &str) -> String {
        let members = signatures(self.statics).chain(signatures(self.methods));
        members.filter(|member| member.name() == name).map(|member| member.0).collect::<Vec<_>>().join(" or ")
    }

    pub fn method_names(&self) -> Vec<&'static str> {
        let mut names: Vec<_> = signatures(self.methods).map(Signature::name).collect();
        names.dedup();
        names
    }
}

pub(crate) fn signatures(members: &'static str) -> impl Iterator<Item = Signature> {
    members.split_terminator(';').map(|member| Signature(member.trim()))
}

impl Signature {
    pub fn name(self) -> &'static str {
        self.0.split_once('(').map_or(self.0, |(name, _)| name)
    }

    /// The possible numbers of arguments. `None` for a field.
    pub fn arity(self) -> Option<RangeInclusive<usize>> {
        let parameters = self.0.split_once('(')?.1.trim_end_matches(')');
        let required = parameters.split_terminator(',').filter(|name| !name.ends_with(['?', '.'])).count();
        let most = if parameters.ends_with("...") { u16::MAX.into() } else { parameters.split_terminator(',').count() };
        Some(required..=most)
    }
}
