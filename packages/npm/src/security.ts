// The option `security` and Kafka's own security configs. Within the process, TLS is only modelled: a client needs
// `ssl`, and its certificate gives it a principal, but nothing is encrypted.
import { FLAG, NAME, NAMES, OBJECT, check, checkOptions, type Check } from './arguments.js';
import { InvalidOptionError, UnsupportedError } from './errors.js';
import { AclPermissionTypes, ResourcePatternTypes } from './kafka/constants.js';
import type { AclEntry } from './kafka/types/admin.js';
import { currentPlatform, type Certificates } from './platform.js';
import type { NeededAcls, SecurityOptions, TlsOptions } from './types.js';
import { resolveSecurity, type ListenerConfig, type NeededAcl } from './wasm/kafka_shore.js';

export const DEFAULT_PORT = 9092;

const PLAINTEXT: ListenerConfig = {
  name: 'PLAINTEXT',
  protocol: 'PLAINTEXT',
  hasTls: false,
  mechanisms: [],
  clientAuth: 'none',
  host: '',
  port: DEFAULT_PORT,
  advertisedHost: '',
  advertisedPort: DEFAULT_PORT,
};
/** Without one of these configs, a cluster has only the default listener. */
const LISTENER_CONFIGS = ['listeners', 'advertised.listeners', 'listener.security.protocol.map'];
const UNSUPPORTED_CONFIG = /(^|\.)ssl\.(keystore\.|truststore\.|key\.password|cipher\.suites|enabled\.protocols)/;

/** The listeners, users and certificates of a cluster. */
export class ClusterSecurity {
  /** All broker configs, including those for the option `security`. */
  readonly configs: Record<string, string>;
  /** The listeners of the first broker. The package's own clients use the first. */
  readonly listeners: readonly ListenerConfig[];
  /** Whether the ports of the listeners are the user's choice. */
  readonly hasOwnPorts: boolean;
  readonly passwords: ReadonlyMap<string, string>;
  readonly initialAcls: readonly AclEntry[];
  /** Set in Node if a listener has TLS. */
  readonly certificates: Certificates | undefined;

  /** Throws if an option or a config is invalid. The core must be loaded. */
  constructor(options: SecurityOptions, configs: Record<string, string>) {
    checkSecurityOptions(options);
    const unsupported = Object.keys(configs).find((name) => UNSUPPORTED_CONFIG.test(name));
    if (unsupported) {
      const remedy = 'pass certificates with the option security.tls, or with --tls-cert, --tls-key and --tls-ca';
      throw new InvalidOptionError(`the package does not support the config ${unsupported}; ${remedy}`);
    }
    const { users = {}, acls = false, tls = false, clientCertificates = [] } = options;
    const ownTls = typeof tls === 'object' ? tls : undefined;
    this.passwords = new Map(Object.entries(users));
    this.initialAcls = typeof acls === 'boolean' ? [] : acls.map(readAcl);
    this.hasOwnPorts = 'listeners' in configs;
    const isDefault = Object.keys(options).length === 0 && !LISTENER_CONFIGS.some((name) => name in configs);
    const resolved = isDefault ? { configs, listeners: [PLAINTEXT] } : resolve(options, configs);
    this.configs = resolved.configs;
    this.listeners = resolved.listeners;
    if (!this.listeners.some(({ hasTls }) => hasTls)) return;
    this.certificates = currentPlatform()?.createCertificates?.(ownTls, clientCertificates);
    if (!this.certificates && (ownTls || this.hasClientAuth)) {
      throw new UnsupportedError('Certificates need Node. In a browser, use { tls: true } and users.');
    }
  }

  get hasAuthorizer(): boolean {
    return Boolean(this.configs['authorizer.class.name']?.trim());
  }

  /** Whether clients have principals of their own, or need permissions. */
  get isRestricted(): boolean {
    return this.hasAuthorizer || this.hasClientAuth || this.listeners.some(({ mechanisms }) => mechanisms.length > 0);
  }

  get hasClientAuth(): boolean {
    return this.listeners.some(({ clientAuth }) => clientAuth !== 'none');
  }

  /**
   * Stands for the TLS handshake of a client with kafkajs's option `ssl`. Returns the subject of its certificate, or
   * throws the reason why the listener refuses it.
   */
  handshake({ name, hasTls, clientAuth }: ListenerConfig, ssl: unknown): string | undefined {
    if (!hasTls) return undefined;
    if (!ssl) throw new Error(`the listener ${name} needs TLS; set the option ssl`);
    const { cert, key } = ssl as { cert?: unknown; key?: unknown };
    if (clientAuth === 'none' || (clientAuth === 'requested' && !cert)) return undefined;
    if (!cert || !key) throw new Error(`the listener ${name} needs a client certificate; set ssl.cert and ssl.key`);
    return this.certificates!.verifyClient(String(cert));
  }
}

/** Selects the ACLs of one user, or of all. */
export function neededAclsOf(all: readonly NeededAcl[], user: string | undefined): NeededAcls {
  const needed = all.filter(
    ({ principal }) => user === undefined || [`User:${user}`, `User:CN=${user}`, user].includes(principal),
  );
  const acls = needed.map(({ command: _, ...acl }) => ({
    ...acl,
    resourcePatternType: ResourcePatternTypes.LITERAL,
    permissionType: AclPermissionTypes.ALLOW,
    host: '*',
  }));
  return { acls, commands: needed.map(({ command }) => command) };
}

/** The core has the rules for the values of the options, which it shares with `shore serve`. */
function resolve(options: SecurityOptions, configs: Record<string, string>) {
  const { users = {}, acls = false, superUsers = [], tls = false, clientCertificates = [] } = options;
  try {
    return resolveSecurity({
      hasTls: tls !== false,
      clientCertificates: [...clientCertificates],
      users: Object.keys(users),
      acceptsUnverifiedTokens: Boolean(options.oauthWithoutSignatureCheck),
      hasAcls: acls !== false,
      superUsers: [...superUsers],
      port: DEFAULT_PORT,
      configs,
    });
  } catch (error) {
    throw typeof error === 'string' ? new InvalidOptionError(error) : error;
  }
}

function checkSecurityOptions(options: SecurityOptions): void {
  // `check` quotes an invalid value, and a string here may be a password or a key.
  const secrets = [options.users, options.tls];
  if (secrets.some((value) => typeof value === 'string')) {
    throw new InvalidOptionError("users must be like { alice: 'secret' }, and tls must be true or { cert, key, ca }");
  }
  checkOptions(options, {
    users: OBJECT,
    acls: flagOr({ expected: 'an array of ACLs', isValid: Array.isArray }),
    superUsers: NAMES,
    tls: flagOr(OBJECT),
    clientCertificates: NAMES,
    oauthWithoutSignatureCheck: FLAG,
  });
  const { users, tls } = options;
  if (users && Object.keys(users).length === 0)
    throw new InvalidOptionError('users is empty; add a user, or leave it out');
  if (options.clientCertificates?.length === 0)
    throw new InvalidOptionError('clientCertificates is empty; add a name, or leave it out');
  for (const [name, password] of Object.entries(users ?? {})) {
    if (NAME.isValid(password)) continue;
    throw new InvalidOptionError(`the password of the user '${name}' must be ${NAME.expected}`);
  }
  if (typeof tls === 'object') checkTlsOptions(tls);
}

function checkTlsOptions(tls: TlsOptions): void {
  const pem: Check = {
    expected: 'PEM text',
    isValid: (value) => typeof value === 'string' || ArrayBuffer.isView(value),
  };
  checkOptions(tls, { cert: pem, key: pem, ca: pem });
  if (!tls.cert || !tls.key)
    throw new InvalidOptionError('tls needs both cert and key; with tls: true, they are generated');
}

function readAcl(acl: AclEntry): AclEntry {
  const checks = {
    resourceType: constantOf('AclResourceTypes'),
    resourceName: NAME,
    resourcePatternType: constantOf('ResourcePatternTypes'),
    principal: { expected: "like 'User:alice'", isValid: (value: unknown) => /^[^:]+:./.test(String(value)) },
    host: NAME,
    operation: constantOf('AclOperationTypes'),
    permissionType: constantOf('AclPermissionTypes'),
  };
  check('an ACL', acl, OBJECT);
  for (const [name, expected] of Object.entries(checks))
    check(`${name} of an ACL`, acl[name as keyof AclEntry], expected);
  return { ...checkOptions(acl, checks) };
}

/** The broker checks the number, because it knows more of them than kafkajs. */
function constantOf(name: string): Check {
  return {
    expected: `one of ${name}`,
    isValid: (value) => Number.isInteger(value) && Number(value) >= 0 && Number(value) < 128,
  };
}

function flagOr({ expected, isValid }: Check): Check {
  return { expected: `true, false or ${expected}`, isValid: (value) => FLAG.isValid(value) || isValid(value) };
}
