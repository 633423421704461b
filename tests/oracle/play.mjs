// Sends the requests of a transcript to a broker and returns the normalized responses.
import { batch, messages } from './batch.mjs';
import { CLOSED, Connection, NOTHING } from './connection.mjs';
import { errorName } from './errors.mjs';
import { Normalizer } from './normalize.mjs';
import { resolve } from './notation.mjs';
import { aclsOf } from './permissions.mjs';
import { bearer, normalizeToken, salted, scramFinal } from './sasl.mjs';
import { decodeResponse, encodeRequest, framed, Writer } from './schema.mjs';
import { createAcls, maxRetries, settle, shouldRetry } from './settle.mjs';

/** @returns {Promise<{label: string, response: unknown}[]>} one for each step with a response */
export async function play(transcript, broker, apis) {
  const player = new Player(transcript, broker, apis);
  try {
    await player.grantPermissions(transcript.steps);
    for (const step of transcript.steps) await player[step.kind](step);
    return player.responses;
  } catch (error) {
    error.message = `${transcript.name}.txt against ${broker.name}, after ${player.responses.length} responses: ${error.message}`;
    throw error;
  } finally {
    for (const connection of Object.values(player.connections)) connection.end();
  }
}

class Player {
  constructor(transcript, broker, apis) {
    this.broker = broker;
    this.apis = apis;
    this.connections = {};
    this.pending = {};
    this.responses = [];
    this.prefix = `${transcript.name}.`;
    this.normalizer = new Normalizer(this.prefix, broker, transcript.kafkaVersion);
    this.scope = {
      responses: {},
      calls: CALLS,
      name: (text) => (text.startsWith('~') ? this.prefix + text.slice(1) : text),
    };
  }

  /** Creates the ACLs of all users in advance, so that the broker settles only once. */
  async grantPermissions(steps) {
    const users = new Set(steps.map((step) => step.user).filter(Boolean));
    const acls = [...users].flatMap((user) => aclsOf(user, this.prefix));
    if (acls.length > 0) await createAcls(this.broker, this.apis, acls);
  }

  /** Returns the connection of a step. It is logged in if the step has a user. */
  async connection(step) {
    const name = connectionName(step);
    const existing = this.connections[name];
    if (existing && !existing.closed) return existing;
    const connection = new Connection(this.address(nodeOf(step)));
    this.connections[name] = connection;
    if (step.user && !step.isForwarded) await this.logIn(connection, step.user);
    return connection;
  }

  /** `node` is the id of a broker or the name of a listener. */
  address(node) {
    if (typeof node === 'number') return (this.broker.nodes?.[node - 1] ?? this.broker).address;
    const port = node === 'controller' ? this.broker.controller : this.broker.saslPorts?.[node];
    if (!port) throw new Error(`there is no listener ${node}; \`secure\` transcripts have sasl and reauth`);
    return `127.0.0.1:${port}`;
  }

  /** Uses OAUTHBEARER, because an unsigned token can name any user without setup. */
  async logIn(connection, user) {
    const requests = [
      [this.apis.SaslHandshake, { mechanism: 'OAUTHBEARER' }],
      [this.apis.SaslAuthenticate, { authBytes: bearer({ sub: user }) }],
    ];
    for (const [api, body] of requests) {
      connection.send(encodeRequest(api, api.max, 0, 'oracle', body));
      const frame = await connection.next();
      if (typeof frame === 'symbol' || decodeResponse(api, api.max, 0, frame).errorCode !== 0) {
        throw new Error(`${api.name} has failed for ${user}`);
      }
    }
  }

  async request(step) {
    const api = this.apis[step.api];
    if (!api) throw new Error(`unknown API ${step.api}`);
    const body = resolve(step.body, this.scope);
    this.normalizer.noteRequest(body);
    const send = async () => {
      const connection = await this.connection(step);
      connection.correlation += 1;
      const { correlation } = connection;
      const client = step.client === undefined ? 'oracle' : step.client;
      const request = encodeRequest(api, step.version, correlation, client, body, step.skipsMissingFields);
      connection.send(step.isForwarded ? this.wrap(request, correlation, step.user) : request);
      if (step.api === 'Produce' && body.acks === 0) return undefined;
      const frame = await connection.next();
      // Later requests on this connection would get no response either.
      if (frame === NOTHING) connection.end();
      if (typeof frame === 'symbol') return frame;
      return decodeResponse(api, step.version, correlation, step.isForwarded ? this.unwrap(frame, correlation) : frame);
    };
    if (step.later) {
      this.pending[step.as] = { step, body, response: send() };
      return;
    }
    let response = await send();
    for (let tries = 0; tries < maxRetries(this.broker, step) && shouldRetry(step, response); tries += 1) {
      await new Promise((resolve) => setTimeout(resolve, 20));
      response = await send();
    }
    if (response !== undefined) await this.record(step, body, response);
  }

  /** Puts a request into an envelope, like a broker that forwards it. */
  wrap(request, correlation, user = 'ANONYMOUS') {
    const envelope = {
      requestData: request.subarray(4),
      requestPrincipal: principal(user),
      clientHostAddress: Buffer.from([127, 0, 0, 1]),
    };
    return encodeRequest(this.apis.Envelope, 0, correlation, 'oracle', envelope);
  }

  unwrap(frame, correlation) {
    const { errorCode, responseData } = decodeResponse(this.apis.Envelope, 0, correlation, frame);
    if (errorCode !== 0) throw new Error(`the envelope has failed with ${errorName(errorCode)}`);
    return responseData;
  }

  async awaitResponse({ name }) {
    const { step, body, response } = this.pending[name] ?? {};
    if (!step) throw new Error(`no request ${name} is waiting for its response`);
    delete this.pending[name];
    await this.record(step, body, await response);
  }

  async record(step, body, response) {
    const label = step.as ? `${step.label} as ${step.as}` : step.label;
    if (response === CLOSED || response === NOTHING) {
      return void this.responses.push({ label, response: response.description });
    }
    if (step.as) this.scope.responses[step.as] = response;
    if (step.node !== 'controller') await settle(this.broker, this.apis, step, body, response);
    this.responses.push({
      label,
      response: this.normalizer.normalize(this.apis[step.api], step.version, body, response),
    });
  }

  async raw(step) {
    const { frame, bytes } = resolve(step.body, this.scope);
    const connection = await this.connection(step);
    connection.send(bytes ?? framed(Buffer.from(frame)));
    this.recordFrame(step, frame, await connection.next());
  }

  /** Waits for a frame without sending one. Unlike the other steps, it does not open a closed connection again. */
  async read(step) {
    this.recordFrame(step, '', await this.connections[connectionName(step)].next());
  }

  recordFrame({ label, as }, sent, frame) {
    if (typeof frame === 'symbol') return void this.responses.push({ label, response: frame.description });
    if (as) this.scope.responses[as] = { bytes: frame };
    this.responses.push({ label, response: { bytes: normalizeToken(sent, frame) } });
  }

  async close(step) {
    this.connections[connectionName(step)]?.end();
  }

  async kill({ node }) {
    await this.broker.killNode(node);
  }

  async start({ node }) {
    await this.broker.startNode(node);
  }

  async wait({ ms }) {
    await new Promise((resolve) => setTimeout(resolve, ms));
  }
}

const nodeOf = ({ node, user }) => node ?? (user ? 'sasl' : 1);
const connectionName = (step) => [step.conn, nodeOf(step), step.user].join();

/** Encodes the principal of a user as brokers do in an Envelope. */
function principal(user) {
  const out = new Writer();
  out.integer(0, 2); // version
  for (const part of ['User', user]) {
    out.length(Buffer.byteLength(part), true);
    out.raw(part);
  }
  out.integer(0, 1); // not authenticated by a delegation token
  out.unsigned(0); // no tagged fields
  return out.done();
}

// ---- Functions for transcripts ----

/** The levels that a broker of Apache Kafka 4.3.1 supports. */
const FEATURES = {
  'metadata.version': [7, 30],
  'eligible.leader.replicas.version': [0, 1],
  'group.version': [0, 1],
  'kraft.version': [0, 1],
  'share.version': [0, 1],
  'streams.version': [0, 1],
  'transaction.version': [0, 2],
};

const CALLS = {
  batch,
  messages,
  bearer,
  salted,
  scramFinal,
  repeat: (text, count) => String(text).repeat(count),
  join: (...parts) => parts.join(''),
  bytes: (text) => Buffer.from(String(text)),
  concat: (...parts) => Buffer.concat(parts),
  /** The features with which a broker registers. `changes` gives a feature another range, or null to leave it out. */
  features: (changes = {}) =>
    Object.entries({ ...FEATURES, ...changes })
      .filter(([, range]) => range)
      .map(([name, [minSupportedVersion, maxSupportedVersion]]) => ({
        name,
        minSupportedVersion,
        maxSupportedVersion,
      })),
  /** Encodes the metadata of a consumer in a group. */
  subscription: ({ version = 1, topics, userData = null, owned = [] }) => {
    const out = new Writer();
    out.integer(version, 2);
    strings(out, topics);
    bytes(out, userData);
    if (version >= 1) partitions(out, owned);
    return out.done();
  },
  /** Encodes the assignment of a consumer in a group. */
  assignment: ({ version = 1, partitions: given, userData = null }) => {
    const out = new Writer();
    out.integer(version, 2);
    partitions(out, given);
    bytes(out, userData);
    return out.done();
  },
};

function text(out, value) {
  out.integer(Buffer.byteLength(value), 2);
  out.raw(value);
}

function strings(out, values) {
  out.integer(values.length, 4);
  for (const value of values) text(out, value);
}

function bytes(out, value) {
  out.integer(value === null ? -1 : Buffer.byteLength(value), 4);
  out.raw(value ?? '');
}

function partitions(out, all) {
  out.integer(all.length, 4);
  for (const { topic, partitions } of all) {
    text(out, topic);
    out.integer(partitions.length, 4);
    for (const partition of partitions) out.integer(partition, 4);
  }
}
