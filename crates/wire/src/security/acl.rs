//! Access control lists. As in Kafka's tools, "an ACL" means one entry.

use std::collections::BTreeSet;

/// Allows or denies an operation to a principal, on the resources that match a pattern.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Acl {
    pub resource_type: ResourceType,
    /// With [`PatternType::Literal`], [`WILDCARD`] matches all names.
    pub resource_name: String,
    pub pattern_type: PatternType,
    /// Such as `User:alice`. `User:*` matches all principals.
    pub principal: String,
    /// The client's IP address, or [`WILDCARD`].
    pub host: String,
    pub operation: Operation,
    pub permission: Permission,
}

/// Matches all hosts, or all resource names.
pub const WILDCARD: &str = "*";
/// The name of the only resource of the type [`ResourceType::Cluster`].
pub const CLUSTER_NAME: &str = "kafka-cluster";
/// In a filter, this code matches every resource type, pattern type, operation or permission.
pub const ANY: i8 = 1;
/// In a filter, this pattern type selects all patterns that match the resource name.
pub const MATCH: i8 = 2;

impl Acl {
    /// Allows an operation on one resource, from all hosts.
    pub fn allow(principal: &str, operation: Operation, resource_type: ResourceType, resource_name: &str) -> Self {
        Self {
            resource_type,
            resource_name: resource_name.to_owned(),
            pattern_type: PatternType::Literal,
            principal: principal.to_owned(),
            host: WILDCARD.to_owned(),
            operation,
            permission: Permission::Allow,
        }
    }

    /// The command that adds this ACL, for a POSIX shell. The caller appends `--bootstrap-server`.
    pub fn add_command(&self) -> String {
        format!("kafka-acls --add {}", self.arguments())
    }

    /// Like [`Self::add_command`].
    pub fn remove_command(&self) -> String {
        format!("kafka-acls --remove {}", self.arguments())
    }

    fn arguments(&self) -> String {
        let permission = self.permission.name().to_ascii_lowercase();
        let mut text = format!("--{permission}-principal {}", shell_word(&self.principal));
        if self.host != WILDCARD {
            text += &format!(" --{permission}-host {}", shell_word(&self.host));
        }
        text += &format!(" --operation {}", self.operation.tool_name());
        let name = shell_word(&self.resource_name);
        text += &match self.resource_type {
            ResourceType::Topic => format!(" --topic {name}"),
            ResourceType::Group => format!(" --group {name}"),
            ResourceType::Cluster => " --cluster".to_owned(),
            ResourceType::TransactionalId => format!(" --transactional-id {name}"),
            ResourceType::DelegationToken => format!(" --delegation-token {name}"),
            ResourceType::User => format!(" --user-principal {name}"),
        };
        if self.pattern_type == PatternType::Prefixed {
            text += " --resource-pattern-type prefixed";
        }
        text
    }
}

/// Quotes text from a client. The result has no control characters, so it is also safe in a log line.
fn shell_word(text: &str) -> String {
    if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.:=,/@".contains(&byte)) {
        return text.to_owned();
    }
    if !text.contains(char::is_control) {
        return format!("'{}'", text.replace('\'', r"'\''"));
    }
    let mut word = "$'".to_owned();
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() { word.push(byte.into()) } else { word += &format!("\\x{byte:02x}") }
    }
    word + "'"
}

/// The fewest of these ACLs that allow all that they allow. Each must allow one operation on one literal resource.
/// The result is sorted by principal.
pub fn smallest_set(needed: &BTreeSet<Acl>) -> Vec<Acl> {
    let is_redundant = |acl: &Acl| {
        if acl.operation == Operation::IdempotentWrite {
            let writes =
                |other: &&Acl| other.operation == Operation::Write && other.resource_type == ResourceType::Topic;
            return needed.iter().filter(writes).any(|other| other.principal == acl.principal);
        }
        let mut stronger =
            Operation::ALL.iter().filter(|other| **other != acl.operation && other.implies(acl.operation));
        stronger.any(|&operation| needed.contains(&Acl { operation, ..acl.clone() }))
    };
    let mut acls: Vec<Acl> = Vec::new();
    for acl in needed.iter().filter(|acl| !is_redundant(acl)) {
        acls.insert(acls.partition_point(|other| other.principal <= acl.principal), acl.clone());
    }
    acls
}

coded_enum! {
    ResourceType {
        Topic = 2 "TOPIC",
        Group = 3 "GROUP",
        Cluster = 4 "CLUSTER",
        TransactionalId = 5 "TRANSACTIONAL_ID",
        DelegationToken = 6 "DELEGATION_TOKEN",
        User = 7 "USER",
    }
}

coded_enum! {
    /// How an ACL's resource name is compared with the name of a resource.
    PatternType {
        Literal = 3 "LITERAL",
        Prefixed = 4 "PREFIXED",
    }
}

coded_enum! {
    Operation {
        All = 2 "ALL",
        Read = 3 "READ",
        Write = 4 "WRITE",
        Create = 5 "CREATE",
        Delete = 6 "DELETE",
        Alter = 7 "ALTER",
        Describe = 8 "DESCRIBE",
        ClusterAction = 9 "CLUSTER_ACTION",
        DescribeConfigs = 10 "DESCRIBE_CONFIGS",
        AlterConfigs = 11 "ALTER_CONFIGS",
        IdempotentWrite = 12 "IDEMPOTENT_WRITE",
        CreateTokens = 13 "CREATE_TOKENS",
        DescribeTokens = 14 "DESCRIBE_TOKENS",
        TwoPhaseCommit = 15 "TWO_PHASE_COMMIT",
    }
}

coded_enum! {
    Permission {
        Deny = 2 "DENY",
        Allow = 3 "ALLOW",
    }
}

impl ResourceType {
    /// The name for people.
    pub fn label(self) -> &'static str {
        match self {
            Self::Topic => "Topic",
            Self::Group => "Group",
            Self::Cluster => "Cluster",
            Self::TransactionalId => "Transactional id",
            Self::DelegationToken => "Delegation token",
            Self::User => "User",
        }
    }

    /// The operations that exist for resources of this type, apart from [`Operation::All`].
    pub const fn operations(self) -> &'static [Operation] {
        use Operation::*;
        match self {
            Self::Topic => &[Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs],
            Self::Group => &[Read, Delete, Describe, DescribeConfigs, AlterConfigs],
            Self::Cluster => &[Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite],
            Self::TransactionalId => &[Write, Describe, TwoPhaseCommit],
            Self::DelegationToken => &[Describe],
            Self::User => &[CreateTokens, DescribeTokens],
        }
    }
}

impl Operation {
    /// The name in `kafka-acls`, such as `DescribeConfigs`.
    pub fn tool_name(self) -> String {
        let capitalize = |word: &str| format!("{}{}", &word[..1], word[1..].to_ascii_lowercase());
        self.name().split('_').map(capitalize).collect()
    }

    /// Whether an ACL that allows this operation also allows `other`. An ACL that denies implies nothing.
    pub fn implies(self, other: Self) -> bool {
        match other {
            _ if self == other || self == Self::All => true,
            Self::Describe => matches!(self, Self::Read | Self::Write | Self::Delete | Self::Alter),
            Self::DescribeConfigs => self == Self::AlterConfigs,
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_quote_the_names_that_clients_choose() {
        for (name, word) in
            [("a.b-c", "a.b-c"), ("", "''"), ("*", "'*'"), ("it's $x", r"'it'\''s $x'"), ("a\n'", r"$'a\x0a\x27'")]
        {
            let acl = Acl::allow("User:alice", Operation::DescribeConfigs, ResourceType::Group, name);
            let expected =
                format!("kafka-acls --add --allow-principal User:alice --operation DescribeConfigs --group {word}");
            assert_eq!(acl.add_command(), expected);
        }
    }
}
