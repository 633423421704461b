//! The cluster's ACLs, with an index for the authorizer, and the filters of DescribeAcls and DeleteAcls.

use std::collections::BTreeMap;
use std::ops::Bound;

use shore_base::Uuid;
use shore_wire::codec::DecodeError;
use shore_wire::security::acl::{ANY, Acl, MATCH, PatternType, WILDCARD};

#[derive(Clone, Debug, Default)]
pub(crate) struct Acls {
    by_id: BTreeMap<Uuid, Acl>,
    /// Invariant: holds exactly the ACLs of `by_id`. Each list is sorted by principal, and is not empty.
    by_resource_name: BTreeMap<String, Vec<Acl>>,
}

impl Acls {
    pub fn insert(&mut self, id: Uuid, acl: &Acl) {
        self.remove(id);
        self.by_id.insert(id, acl.clone());
        let list = self.by_resource_name.entry(acl.resource_name.clone()).or_default();
        list.insert(list.partition_point(|other| other.principal <= acl.principal), acl.clone());
    }

    pub fn remove(&mut self, id: Uuid) {
        let Some(acl) = self.by_id.remove(&id) else { return };
        let list = self.by_resource_name.get_mut(&acl.resource_name).expect("each ACL is in the index");
        list.remove(list.iter().position(|other| *other == acl).expect("each ACL is in the index"));
        if list.is_empty() {
            self.by_resource_name.remove(&acl.resource_name);
        }
    }

    pub fn has_id(&self, id: Uuid) -> bool {
        self.by_id.contains_key(&id)
    }

    pub fn contains(&self, acl: &Acl) -> bool {
        self.by_resource_name
            .get(&acl.resource_name)
            .is_some_and(|list| of_principal(list, &acl.principal).contains(acl))
    }

    pub fn with_ids(&self) -> impl Iterator<Item = (Uuid, &Acl)> {
        self.by_id.iter().map(|(&id, acl)| (id, acl))
    }

    /// Sorted by resource name and principal.
    pub fn iter(&self) -> impl Iterator<Item = &Acl> {
        self.by_resource_name.values().flatten()
    }

    /// The lists that can hold ACLs for a resource of this name: those of the wildcard, the name and its prefixes. Each
    /// is sorted by principal. The caller must still compare each ACL's resource type and pattern.
    pub fn candidates<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a [Acl]> {
        let mut rest = name;
        let prefixes = std::iter::from_fn(move || {
            while !rest.is_empty() {
                let up_to = (Bound::Unbounded, Bound::Included(rest));
                let (found, list) = self.by_resource_name.range::<str, _>(up_to).next_back()?;
                // A longer prefix of the name would sort between `found` and `rest`.
                let common = found.bytes().zip(rest.bytes()).take_while(|(ours, theirs)| ours == theirs).count();
                let is_prefix = common == found.len();
                rest = &rest[..rest.floor_char_boundary(common.saturating_sub(is_prefix.into()))];
                if is_prefix {
                    return Some(list);
                }
            }
            None
        });
        self.by_resource_name.get(WILDCARD).into_iter().chain(prefixes).map(Vec::as_slice)
    }
}

/// The ACLs that name exactly this principal, in a list that is sorted by principal.
pub(crate) fn of_principal<'a>(list: &'a [Acl], principal: &str) -> &'a [Acl] {
    let rest = &list[list.partition_point(|acl| acl.principal.as_str() < principal)..];
    &rest[..rest.partition_point(|acl| acl.principal == principal)]
}

/// Whether the pattern of an ACL matches a resource name.
pub(crate) fn matches_name(acl: &Acl, name: &str) -> bool {
    match acl.pattern_type {
        PatternType::Literal => acl.resource_name == name || acl.resource_name == WILDCARD,
        PatternType::Prefixed => name.starts_with(&acl.resource_name),
    }
}

/// Selects ACLs. `None` and [`ANY`] match everything.
pub(crate) struct AclFilter<'a> {
    pub resource_type: i8,
    pub resource_name: Option<&'a str>,
    pub pattern_type: i8,
    pub principal: Option<&'a str>,
    pub host: Option<&'a str>,
    pub operation: i8,
    pub permission: i8,
}

impl AclFilter<'_> {
    pub fn matches(&self, acl: &Acl) -> bool {
        let has_code = |wanted: i8, code: i8| wanted == ANY || wanted == code;
        let has_text = |wanted: Option<&str>, text: &str| wanted.is_none_or(|wanted| wanted == text);
        let has_pattern = match self.pattern_type {
            MATCH => self.resource_name.is_none_or(|name| matches_name(acl, name)),
            wanted => has_code(wanted, acl.pattern_type.code()) && has_text(self.resource_name, &acl.resource_name),
        };
        has_pattern
            && has_code(self.resource_type, acl.resource_type.code())
            && has_text(self.principal, &acl.principal)
            && has_text(self.host, &acl.host)
            && has_code(self.operation, acl.operation.code())
            && has_code(self.permission, acl.permission.code())
    }

    /// See [`check_codes`].
    pub fn check(&self) -> Result<(), DecodeError> {
        check_codes([self.resource_type, self.pattern_type, self.operation, self.permission])
    }
}

/// Rejects a request with the code UNKNOWN in an ACL or a filter. As in Kafka, this closes the connection.
pub(crate) fn check_codes(codes: [i8; 4]) -> Result<(), DecodeError> {
    if codes.contains(&0) { Err(DecodeError::Invalid { what: "kind of an ACL", value: 0 }) } else { Ok(()) }
}
