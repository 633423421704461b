//! `kafka-acls`. Kafka's tool prints resources and entries in the order of hash maps, and this one sorts them.

use core::fmt;

use shore_base::SmallSort;
use shore_client::calls::{self, AclFilter};
use shore_wire::security::acl::{self, Acl, Operation, PatternType, Permission, ResourceType};

use crate::failure::{ErrorStyle, Failure, Stop};
use crate::java::join;
use crate::options::{Args, Run, Tool};
use crate::script::Script;

pub const TOOL: Tool = Tool {
    name: "acls",
    about: "Lists, adds and removes the ACLs of a cluster.",
    options: "
--list  List the ACLs of the given resources, or all ACLs.
--add  Add ACLs.
--remove  Remove ACLs. Without a principal, remove all ACLs of the resources.
--force  With --remove: do not ask for confirmation.
--topic TOPIC  A topic, or '*' for all. Like the other resources, it can be repeated.
--group GROUP  A group, or '*' for all.
--cluster  The cluster.
--transactional-id ID  A transactional id, or '*' for all.
--delegation-token ID  A delegation token, or '*' for all.
--user-principal PRINCIPAL  A user as a resource, for the operations on its delegation tokens.
--resource-pattern-type TYPE  literal (the default) or prefixed. To list or remove, also any or match.
--operation OPERATION  Read, Write, Create, Delete, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, \
IdempotentWrite, CreateTokens, DescribeTokens, TwoPhaseCommit or All (the default). Can be repeated.
--producer  The operations of a producer: Write, Describe and Create on topics, Write and Describe on transactional ids.
--idempotent  With --producer: also IdempotentWrite on the cluster.
--consumer  The operations of a consumer: Read and Describe on topics, and Read on groups.
--allow-principal PRINCIPAL  Allow the operations to this principal, such as User:alice or 'User:*'. Can be repeated.
--allow-host ADDRESS  Allow them only from this IP address. Can be repeated.
--deny-principal PRINCIPAL  Deny the operations to this principal, whatever other ACLs allow. Can be repeated.
--deny-host ADDRESS  Deny them only from this IP address. Can be repeated.
--principal [PRINCIPAL]  With --list: only the ACLs of this principal. Can be repeated.
--bootstrap-controller HOST:PORT  Connect to the controllers instead of the brokers.",
    errors: ErrorStyle::Acls,
    asks: |args| args.has("remove") && !args.has("force"),
    run: Run::Script(run),
    ..Tool::DEFAULT
};

/// A resource on the command line.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Pattern<'a> {
    kind: ResourceType,
    name: &'a str,
    /// The code of a [`PatternType`], or [`acl::ANY`] or [`acl::MATCH`].
    pattern_type: i8,
}

/// An ACL without its resource.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Entry<'a> {
    principal: &'a str,
    host: &'a str,
    operation: Operation,
    permission: Permission,
}

const LITERAL: i8 = PatternType::Literal.code();
const PATTERN_TYPES: [(&str, i8); 4] =
    [("ANY", acl::ANY), ("MATCH", acl::MATCH), ("LITERAL", LITERAL), ("PREFIXED", PatternType::Prefixed.code())];
const CLUSTER: Pattern = Pattern { kind: ResourceType::Cluster, name: acl::CLUSTER_NAME, pattern_type: LITERAL };

fn run(args: &Args, script: &mut Script) -> Result<(), Stop> {
    match check_options(args)? {
        "add" => add(args, script),
        "remove" => remove(args, script),
        _ => list(args, script),
    }
}

/// Returns the action.
fn check_options(args: &Args) -> Result<&'static str, Stop> {
    let has = |option| args.has(option);
    let quantity = if has("bootstrap-server") { "Only one" } else { "One" };
    let error = format!("{quantity} of --bootstrap-server or --bootstrap-controller must be specified");
    args.one_of(&["bootstrap-server", "bootstrap-controller"], &error)?;
    let error = "Command must include exactly one action: --list, --add, --remove. ";
    let action = args.one_of(&["add", "remove", "list"], error)?;
    args.forbid(&["list"], &["producer", "consumer", "allow-host", "allow-principal", "deny-host", "deny-principal"])?;
    args.forbid(&["producer", "consumer"], &["operation", "deny-principal", "deny-host"])?;
    let has_producer_resources = has("cluster") || has("transactional-id");
    let is_valid_consumer = has("topic") && has("group") && (has("producer") || !has_producer_resources);
    let error = if has("principal") && !has("list") {
        "The --principal option is only available if --list is set"
    } else if has("producer") && !has("topic") {
        "With --producer you must specify a --topic"
    } else if has("idempotent") && !has("producer") {
        "The --idempotent option is only available if --producer is set"
    } else if has("consumer") && !is_valid_consumer {
        "With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option should \
         be specified."
    } else {
        return Ok(action);
    };
    Err(Stop::Usage(error.to_owned()))
}

fn add(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let (name, code) = pattern_type(args)?;
    if PatternType::from_code(code).is_none() {
        return Err(Stop::Usage(format!(
            "A '--resource-pattern-type' value of '{name}' is not valid when adding acls."
        )));
    }
    let changes = changes(args)?;
    if changes.iter().any(|(_, entries)| entries.is_empty()) {
        let message = "You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.";
        return Err(Stop::Usage(message.to_owned()));
    }
    for (pattern, entries) in changes {
        let existing = calls::described_acls(&script.call(calls::describe_acls(pattern.filter()))?);
        let mut added = Vec::new();
        for entry in entries {
            let acl = entry.to_acl(pattern);
            if existing.contains(&acl) {
                script.print(format!("Acl (pattern={pattern}, entry={entry}) already exists."));
            } else {
                added.push(acl);
            }
        }
        if !added.is_empty() {
            let lines = indent(added.iter().map(Entry::of));
            script.print(format!("Adding ACLs for resource `{pattern}`: \n {lines}\n"));
            script.call(calls::create_acls(&added))?;
        }
    }
    Ok(())
}

fn remove(args: &Args, script: &mut Script) -> Result<(), Stop> {
    for (pattern, entries) in changes(args)? {
        let mut filters: Vec<AclFilter> = entries.iter().map(|entry| entry.filter(pattern)).collect();
        let question = if entries.is_empty() {
            filters.push(pattern.filter());
            format!("Are you sure you want to delete all ACLs for resource filter `{pattern}`? (y/n)")
        } else {
            let lines = indent(entries);
            format!("Are you sure you want to remove ACLs: \n {lines}\n from resource filter `{pattern}`? (y/n)")
        };
        if args.has("force") || script.confirm(&question)? {
            script.call(calls::delete_acls(filters))?;
        }
    }
    Ok(())
}

fn list(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let mut filters: Vec<AclFilter> = patterns(args)?.into_iter().map(Pattern::filter).collect();
    if filters.is_empty() {
        filters.push(AclFilter::ANY);
    }
    let principals = principals(args, "principal")?;
    let responses = script.call_all(filters.into_iter().map(calls::describe_acls))?;
    let mut acls: Vec<Acl> = responses.iter().flat_map(calls::described_acls).collect();
    acls.small_sort();
    acls.dedup();
    if principals.is_empty() {
        print_acls(script, &acls);
    }
    for principal in principals {
        script.print(format!("ACLs for principal `{principal}`"));
        let own: Vec<Acl> = acls.iter().filter(|acl| acl.principal == principal).cloned().collect();
        print_acls(script, &own);
    }
    Ok(())
}

fn print_acls(script: &mut Script, sorted: &[Acl]) {
    for acls in sorted.chunk_by(|one, next| Pattern::of(one) == Pattern::of(next)) {
        let lines = indent(acls.iter().map(Entry::of));
        script.print(format!("Current ACLs for resource `{}`:\n{lines}\n", Pattern::of(&acls[0])));
    }
}

fn indent<'a>(entries: impl IntoIterator<Item = Entry<'a>>) -> String {
    join(entries.into_iter().map(|entry| format!("\t{entry}")), "\n")
}

/// The entries to add or remove, for each resource.
fn changes(args: &Args) -> Result<Vec<(Pattern<'_>, Vec<Entry<'_>>)>, Stop> {
    let mut patterns = patterns(args)?;
    if args.has("idempotent") {
        push_new(&mut patterns, CLUSTER);
    }
    if patterns.is_empty() {
        let message = "You must provide at least one resource: --topic <topic> or --cluster or --group <group> or \
                       --delegation-token <Delegation Token ID>";
        return Err(Stop::Usage(message.to_owned()));
    }
    let mut changes = Vec::new();
    for pattern in patterns {
        let operations = operations(args, pattern.kind)?;
        if !operations.is_empty() {
            changes.push((pattern, entries(args, &operations)?));
        }
    }
    Ok(changes)
}

/// Empty if the roles `--producer` and `--consumer` need nothing of this type of resource.
fn operations(args: &Args, kind: ResourceType) -> Result<Vec<Operation>, Stop> {
    use Operation::*;
    const ROLES: [(&str, ResourceType, &[Operation]); 5] = [
        ("producer", ResourceType::Topic, &[Write, Create, Describe]),
        ("producer", ResourceType::TransactionalId, &[Write, Describe]),
        ("idempotent", ResourceType::Cluster, &[IdempotentWrite]),
        ("consumer", ResourceType::Topic, &[Read, Describe]),
        ("consumer", ResourceType::Group, &[Read]),
    ];
    if args.has("producer") || args.has("consumer") {
        let roles = ROLES.iter().filter(|(option, resource, _)| args.has(option) && *resource == kind);
        return Ok(roles.flat_map(|(.., operations)| *operations).copied().collect());
    }
    if !args.has("operation") {
        return Ok(vec![All]);
    }
    let valid = [kind.operations(), &[All]].concat();
    let parse = |name: &str| {
        let is_named = |operation: &&Operation| operation.name().replace('_', "").eq_ignore_ascii_case(name.trim());
        let invalid = || Stop::Usage(format!("ResourceType {kind} only supports operations [{}]", join(&valid, ", ")));
        valid.iter().find(is_named).copied().ok_or_else(invalid)
    };
    args.values("operation").map(parse).collect()
}

fn entries<'a>(args: &'a Args, operations: &[Operation]) -> Result<Vec<Entry<'a>>, Stop> {
    let mut entries = Vec::new();
    for (permission, principal_option, host_option) in
        [(Permission::Allow, "allow-principal", "allow-host"), (Permission::Deny, "deny-principal", "deny-host")]
    {
        let mut hosts: Vec<&str> = args.values(host_option).map(str::trim).collect();
        if hosts.is_empty() {
            hosts.push(acl::WILDCARD);
        }
        for principal in principals(args, principal_option)? {
            for &host in &hosts {
                for &operation in operations {
                    push_new(&mut entries, Entry { principal, host, operation, permission });
                }
            }
        }
    }
    Ok(entries)
}

fn principals<'a>(args: &'a Args, option: &str) -> Result<Vec<&'a str>, Failure> {
    let mut principals = Vec::new();
    for principal in args.values(option).map(str::trim) {
        if !principal.contains(':') {
            let message = format!("expected a string in format principalType:principalName but got {principal}");
            return Err(Failure::illegal_argument(message).with_hint(format!("Write User:{principal}.")));
        }
        push_new(&mut principals, principal);
    }
    Ok(principals)
}

fn patterns(args: &Args) -> Result<Vec<Pattern<'_>>, Stop> {
    let (_, pattern_type) = pattern_type(args)?;
    let mut patterns = Vec::new();
    for (option, value) in &args.given {
        let name = value.as_deref().unwrap_or_default();
        let (kind, name) = match *option {
            "topic" => (ResourceType::Topic, name.trim()),
            "group" => (ResourceType::Group, name.trim()),
            // As in Kafka's tool, the cluster counts only as a literal resource.
            "cluster" if pattern_type == LITERAL => (CLUSTER.kind, CLUSTER.name),
            "transactional-id" => (ResourceType::TransactionalId, name),
            "delegation-token" => (ResourceType::DelegationToken, name.trim()),
            "user-principal" => (ResourceType::User, name.trim()),
            _ => continue,
        };
        push_new(&mut patterns, Pattern { kind, name, pattern_type });
    }
    Ok(patterns)
}

fn pattern_type(args: &Args) -> Result<(&'static str, i8), Stop> {
    let given = args.value("resource-pattern-type")?.unwrap_or("literal");
    let found = PATTERN_TYPES.into_iter().find(|(name, _)| name.eq_ignore_ascii_case(given));
    found.ok_or_else(|| {
        let message = format!("Cannot parse argument '{given}' of option resource-pattern-type");
        let cause =
            format!("joptsimple.ValueConversionException: Value [{given}] is not one of [ANY|MATCH|LITERAL|PREFIXED]");
        let details = format!("Caused by: {cause}\n");
        Failure { details, ..Failure::new("joptsimple.OptionArgumentConversionException", message) }.into()
    })
}

fn push_new<T: PartialEq>(items: &mut Vec<T>, item: T) {
    if !items.contains(&item) {
        items.push(item);
    }
}

impl<'a> Pattern<'a> {
    fn of(acl: &'a Acl) -> Self {
        Self { kind: acl.resource_type, name: &acl.resource_name, pattern_type: acl.pattern_type.code() }
    }

    /// Matches all ACLs of the resource.
    fn filter(self) -> AclFilter {
        AclFilter {
            resource_type: self.kind.code(),
            resource_name: Some(self.name.to_owned()),
            pattern_type: self.pattern_type,
            ..AclFilter::ANY
        }
    }
}

impl<'a> Entry<'a> {
    fn of(acl: &'a Acl) -> Self {
        Self { principal: &acl.principal, host: &acl.host, operation: acl.operation, permission: acl.permission }
    }

    /// The pattern types that only filters have become literal.
    fn to_acl(self, pattern: Pattern) -> Acl {
        Acl {
            pattern_type: PatternType::from_code(pattern.pattern_type).unwrap_or(PatternType::Literal),
            host: self.host.to_owned(),
            permission: self.permission,
            ..Acl::allow(self.principal, self.operation, pattern.kind, pattern.name)
        }
    }

    fn filter(self, pattern: Pattern) -> AclFilter {
        AclFilter { pattern_type: pattern.pattern_type, ..AclFilter::from(&self.to_acl(pattern)) }
    }
}

impl fmt::Display for Pattern<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, name, pattern_type } = *self;
        let pattern_type = PATTERN_TYPES.iter().find(|(_, code)| *code == pattern_type).map_or("", |(name, _)| name);
        write!(f, "ResourcePattern(resourceType={kind}, name={name}, patternType={pattern_type})")
    }
}

impl fmt::Display for Entry<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { principal, host, operation, permission } = self;
        write!(f, "(principal={principal}, host={host}, operation={operation}, permissionType={permission})")
    }
}
