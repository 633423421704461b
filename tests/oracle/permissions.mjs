// Users whose name lists their permissions, and the authorization matrix that consists of such users.
//
//   Read:topic:t                 may read the topic ~t
//   Read:group:g+Alter:cluster   may read the group ~g and alter the cluster
//   All:txn:x+!Write:txn:x       has all permissions for the transactional id ~x, and a DENY for writing
//   nobody                       a name without a colon has no permissions

/** The index of an operation is its code. */
const OPERATIONS = `Unknown Any All Read Write Create Delete Alter Describe ClusterAction DescribeConfigs AlterConfigs
  IdempotentWrite CreateTokens DescribeTokens TwoPhaseCommit`.split(/\s+/);
const RESOURCE_TYPES = { topic: 2, group: 3, cluster: 4, txn: 5 };
const LITERAL = 3;
const DENY = 2;
const ALLOW = 3;

/**
 * Returns the users that send a request which needs these permissions: one without any, one for each missing
 * permission, one for each denied permission, and one with all. That one is last because its request changes the state.
 */
export function matrixUsers(needed) {
  const permissions = needed.split('+');
  const missing = permissions.map((one) => permissions.filter((other) => other !== one).join('+'));
  const denied = permissions.map((one) => `${needed}+!${one}`);
  return ['nobody', ...missing.filter(Boolean), ...denied, needed];
}

/** Returns the ACLs that the name of a user lists, as creations of a CreateAcls request. */
export function aclsOf(user, prefix) {
  if (!user.includes(':')) return [];
  return user.split('+').map((permission) => {
    const [operation, type, name] = permission.replace(/^!/, '').split(':');
    if (!OPERATIONS.includes(operation) || !RESOURCE_TYPES[type]) {
      throw new Error(`${permission} is not a permission; write it like Read:topic:t or Alter:cluster`);
    }
    return {
      resourceType: RESOURCE_TYPES[type],
      resourceName: resourceName(type, name, prefix),
      resourcePatternType: LITERAL,
      principal: `User:${user}`,
      host: '*',
      operation: OPERATIONS.indexOf(operation),
      permissionType: permission.startsWith('!') ? DENY : ALLOW,
    };
  });
}

function resourceName(type, name, prefix) {
  if (type === 'cluster') return 'kafka-cluster';
  return name.startsWith('__') ? name : prefix + name;
}
