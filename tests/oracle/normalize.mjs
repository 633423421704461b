// Normalizes responses: replaces everything that may differ between two runs of the same broker. The rest must be
// equal.
//
//   ids        generated topic ids, member ids, producer ids and session ids become id#1, id#2 … in the order of their first
//              appearance; ids from the transcript stay as they are
//   times      during the run become `now`
//   locations  ports, cluster id, directories and disk space become placeholders
//   lists      of all topics or groups contain only those of the transcript, and are sorted if Apache Kafka has no order
//   SASL       SCRAM nonces and signatures become placeholders, and token lifetimes are rounded to minutes
//   errors     become their names, and records are decoded
import { readRecords } from './batch.mjs';
import { REAUTH_MS } from './brokers.mjs';
import { errorName } from './errors.mjs';
import { normalizeToken } from './sasl.mjs';
import { defaultOf, ZERO_UUID } from './schema.mjs';

const UUID_IN_TEXT = /[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}/g;
const BASE64_UUID = /^[\w-]{22}$/;
/** Timestamps in this range count as taken during the run. */
const NOW_RANGE = [Date.now() - 3_600_000, Date.now() + 86_400_000];

/** Fields that depend on the run, and their replacements. */
const PLACEHOLDERS = {
  clusterId: (value) => value && 'cluster',
  logDir: (value) => value && 'dir',
  totalBytes: () => 'bytes',
  usableBytes: () => 'bytes',
  finalizedFeaturesEpoch: () => 'epoch',
  sessionLifetimeMs: (value) => (value <= 0 || value === REAUTH_MS ? value : `about ${Math.round(value / 60_000)} min`),
  brokerEpoch: (value) => (value >= 0 ? 'epoch' : value),
};

/** Fields with a random node of a cluster, or with an elected one. */
const ANY_NODE = ['Metadata.controllerId', 'DescribeCluster.controllerId', 'DescribeQuorum.topics.partitions.leaderId'];

/** Numbers that the broker generates. */
const NUMBERED = { producerId: 'producer', sessionId: 'session' };

/** Fields that depend on the length of the metadata log and on earlier elections. */
const METADATA_LOG = /^DescribeQuorum\..*\.(leaderEpoch|highWatermark|logEndOffset)$/;

const ACL_PATTERN = ['resourceType', 'resourceName', 'patternType'];
const ACL_ENTRY = ['principal', 'host', 'operation', 'permissionType'];

/**
 * Lists in the order of a hash map in Apache Kafka, by API and path. They are sorted by these fields, or by the items.
 */
const UNORDERED = {
  'Produce.responses': ['name', 'topicId'],
  'Produce.responses.partitionResponses': 'index',
  'ListOffsets.topics': 'name',
  'ListOffsets.topics.partitions': 'partitionIndex',
  'CreateTopics.topics': 'name',
  'CreatePartitions.results': 'name',
  'DeleteTopics.responses': ['name', 'topicId'],
  'Metadata.topics': 'name',
  'ListGroups.groups': 'groupId',
  'DeleteGroups.results': 'groupId',
  'ConsumerGroupDescribe.groups': 'groupId',
  'ConsumerGroupDescribe.groups.members': 'memberId',
  'ShareGroupDescribe.groups': 'groupId',
  'ShareGroupDescribe.groups.members': 'memberId',
  'AlterShareGroupOffsets.responses': 'topicName',
  'ConsumerGroupHeartbeat.assignment.topicPartitions.partitions': '',
  'ConsumerGroupDescribe.groups.members.assignment.topicPartitions.partitions': '',
  'ConsumerGroupDescribe.groups.members.targetAssignment.topicPartitions.partitions': '',
  'DescribeGroups.groups': 'groupId',
  'DescribeGroups.groups.members': ['memberId', 'memberMetadata'],
  'JoinGroup.members': ['memberId', 'metadata'],
  'ListTransactions.transactionStates': 'transactionalId',
  'DescribeLogDirs.results.topics': 'name',
  'DescribeLogDirs.results.topics.partitions': 'partitionIndex',
  'AlterReplicaLogDirs.results': 'topicName',
  'AlterReplicaLogDirs.results.partitions': 'partitionIndex',
  'AlterClientQuotas.entries': 'entity',
  'AlterClientQuotas.entries.entity': 'entityType',
  'DescribeClientQuotas.entries': 'entity',
  'DescribeClientQuotas.entries.entity': 'entityType',
  'DescribeClientQuotas.entries.values': 'key',
  'OffsetFetch.topics': 'name',
  'OffsetFetch.groups.topics': 'name',
  'DescribeUserScramCredentials.results': 'user',
  'DescribeUserScramCredentials.results.credentialInfos': 'mechanism',
  'SaslHandshake.mechanisms': '',
  'ShareFetch.responses': 'topicId',
  'AlterUserScramCredentials.results': 'user',
  'DescribeAcls.resources': ACL_PATTERN,
  'DescribeAcls.resources.acls': ACL_ENTRY,
  'DeleteAcls.filterResults.matchingAcls': [...ACL_PATTERN, ...ACL_ENTRY],
  'ElectLeaders.replicaElectionResults': 'topic',
  'AddPartitionsToTxn.resultsByTransaction': 'transactionalId',
  'AddPartitionsToTxn.resultsByTransaction.topicResults': 'name',
  'AddPartitionsToTxn.resultsByTransaction.topicResults.resultsByPartition': 'partitionIndex',
  'AddPartitionsToTxn.resultsByTopicV3AndBelow': 'name',
  'AddPartitionsToTxn.resultsByTopicV3AndBelow.resultsByPartition': 'partitionIndex',
  'DescribeProducers.topics.partitions.activeProducers': 'producerId',
  'DescribeTransactions.transactionStates.topics': 'topic',
  'DescribeTransactions.transactionStates.topics.partitions': '',
  'WriteTxnMarkers.markers': 'producerId',
  'WriteTxnMarkers.markers.topics': 'name',
  'WriteTxnMarkers.markers.topics.partitions': 'partitionIndex',
  'DeleteRecords.topics': 'name',
  'DescribeQuorum.topics.partitions.observers': 'replicaId',
  'DeleteRecords.topics.partitions': 'partitionIndex',
};

/** Lists without an order before Apache Kafka 4. */
const UNORDERED_BEFORE_4 = {
  ...UNORDERED,
  'Metadata.topics.partitions': 'partitionIndex',
  'OffsetCommit.topics': 'name',
  'OffsetCommit.topics.partitions': 'partitionIndex',
  'OffsetFetch.topics.partitions': 'partitionIndex',
};

/** Lists that become objects with these fields as keys. */
const KEYED = {
  'ApiVersions.apiKeys': 'apiKey',
  'ApiVersions.supportedFeatures': 'name',
  'ApiVersions.finalizedFeatures': 'name',
  'DescribeConfigs.results.configs': 'name',
};

/** Lists of everything on a broker. Only items of the transcript are kept, by the prefix of these fields. */
const LISTINGS = {
  'Metadata.topics': 'name',
  'ElectLeaders.replicaElectionResults': 'topic',
  'ListGroups.groups': 'groupId',
  'DescribeLogDirs.results.topics': 'name',
  'ListTransactions.transactionStates': 'transactionalId',
  'DescribeTopicPartitions.topics': 'name',
  'ListPartitionReassignments.topics': 'name',
};

export class Normalizer {
  constructor(prefix, broker, kafkaVersion) {
    this.unordered = kafkaVersion.startsWith('3.') ? UNORDERED_BEFORE_4 : UNORDERED;
    this.prefix = prefix;
    this.broker = broker;
    this.labels = new Map();
    const nodes = broker.nodes?.map((node) => ({ ...node, port: Number(node.address.split(':')[1]) })) ?? [
      { ...broker, id: '' },
    ];
    /** The names of ports. */
    this.ports = new Map(nodes.map(({ id, port }) => [port, `port${id}`]));
    const controllers = broker.nodes ? broker.controllers : [broker.controller];
    for (const [at, port] of controllers.entries()) this.ports.set(port, `controller${broker.nodes ? at + 1 : ''}`);
    for (const [name, port] of Object.entries(broker.saslPorts ?? {})) this.ports.set(port, name);
    this.counts = {};
    this.literal = new Set();
  }

  /** Remembers ids from the transcript, which are not generated by the broker. */
  noteRequest(body) {
    walk(body, (key, value) => {
      if (value === null || value === undefined) return;
      const text = String(value);
      if (this.labels.has(text) || this.labels.has(`${key} ${text}`)) return;
      if (typeof value === 'string') this.literalIn(text);
      this.literal.add(typeof value === 'string' ? text : `${key} ${text}`);
    });
  }

  literalIn(text) {
    for (const uuid of text.match(UUID_IN_TEXT) ?? []) if (!this.labels.has(uuid)) this.literal.add(uuid);
  }

  normalize(api, version, request, response) {
    this.request = request;
    return this.struct(api.response.fields, response, version, api.name);
  }

  struct(fields, value, version, path) {
    const out = {};
    for (const field of fields) {
      const given = value[field.name];
      if (given === undefined) continue;
      const normal = this.field(field, given, version, `${path}.${field.name}`);
      if (!same(normal, defaultOf(field)) || field.name === 'errorCode') out[field.name] = normal;
    }
    return out;
  }

  field(field, value, version, path) {
    if (!field.array || value === null) return this.item(field, value, version, path);
    const kept = LISTINGS[path] ? value.filter((item) => this.belongsToTranscript(item[LISTINGS[path]], path)) : value;
    const by = this.unordered[path];
    const rank = (item) =>
      [by]
        .flat()
        .map((name) => this.order(name ? item[name] : item))
        .join('\0');
    const sorted = by !== undefined ? [...kept].sort((a, b) => compare(rank(a), rank(b))) : kept;
    if (KEYED[path]) return this.keyed(field, value, version, path);
    return sorted.map((item) => this.item(field, item, version, path));
  }

  keyed(field, value, version, path) {
    const rows = value.map((item) => [item[KEYED[path]], this.item(field, item, version, path)]);
    for (const [, row] of rows) delete row[KEYED[path]];
    return Object.fromEntries(rows.sort((a, b) => compare(a[0], b[0])));
  }

  /** Returns whether the transcript requested or created an item. */
  belongsToTranscript(name, path) {
    if (name === null || name === undefined) return true;
    if (path === 'Metadata.topics' && this.request.topics?.length > 0) return true;
    if (path.startsWith('ElectLeaders') && this.request.topicPartitions) return true;
    return name.startsWith(this.prefix);
  }

  item(field, value, version, path) {
    if (value === null) return null;
    if (field.fields) return this.struct(field.fields, value, version, path);
    if (field.name === 'port') return this.ports.get(value) ?? value;
    if (this.broker.nodes && ANY_NODE.includes(path) && value > 0) return 'any';
    if (PLACEHOLDERS[field.name]) return PLACEHOLDERS[field.name](value, this.broker);
    if (['errorCode', 'partitionErrorCode', 'acknowledgeErrorCode'].includes(field.name)) return errorName(value);
    if (field.name === 'memberId' && BASE64_UUID.test(value)) return this.label('id', value);
    if (field.name === 'authBytes') return normalizeToken(this.request.authBytes, value);
    if (METADATA_LOG.test(path)) return 'offset';
    if (NUMBERED[field.name]) return this.numbered(field.name, value);
    switch (field.item) {
      case 'uuid':
        return value === ZERO_UUID ? 0 : this.label('id', value);
      case 'string':
        return this.text(value);
      case 'int64':
        return value >= NOW_RANGE[0] && value <= NOW_RANGE[1] ? 'now' : value;
      case 'records':
        return readRecords(value).map((batch) => this.batch(batch));
      default:
        return value;
    }
  }

  /** Returns the sort key of a value. */
  order(value) {
    if (typeof value === 'number') return String(value).padStart(12, '0');
    if (Buffer.isBuffer(value)) return value.toString('hex');
    if (Array.isArray(value)) {
      return value
        .map((item) => JSON.stringify(item))
        .sort()
        .join('\0');
    }
    return this.labels.get(value) ?? String(value ?? '').replace(UUID_IN_TEXT, (uuid) => this.labels.get(uuid) ?? '');
  }

  numbered(name, value) {
    // `warmUp` takes producer id 0, so in a transcript 0 always means "none".
    if (value <= 0 || this.literal.has(`${name} ${value}`)) return value;
    return this.label(NUMBERED[name], value, `${name} ${value}`);
  }

  batch(batch) {
    const time = (value) => (value >= NOW_RANGE[0] && value <= NOW_RANGE[1] ? 'now' : value);
    const { maxTimestamp, timestamp, records, messages } = batch;
    return {
      ...batch,
      ...(maxTimestamp !== undefined && {
        maxTimestamp: time(maxTimestamp),
        producerId: this.numbered('producerId', batch.producerId),
      }),
      ...(timestamp !== undefined && { timestamp: time(timestamp) }),
      ...(records && { records: records.map((record) => ({ ...record, timestamp: time(record.timestamp) })) }),
      ...(messages && { messages: messages.map((message) => this.batch(message)) }),
    };
  }

  /** Replaces generated ids, times, ports and directories within a string. */
  text(value) {
    let out = value.replace(UUID_IN_TEXT, (uuid) => (this.literal.has(uuid) ? uuid : this.label('id', uuid)));
    for (const [generated, label] of this.labels) {
      const short = /^[0-9a-f]{32}$/.test(generated) && Buffer.from(generated, 'hex').toString('base64url');
      if (short) out = out.replaceAll(short, label);
    }
    // Apache Kafka describes a denied request with its connection id and with addresses of Java objects.
    out = out.replace(/^Request .*(needs \w+ permission\.)$/, 'Request (description) $1');
    out = out.replace(/-?\d{13,}/g, (number) => timePlaceholder(BigInt(number)) ?? number);
    for (const [port, name] of this.ports) out = out.replaceAll(`127.0.0.1:${port}`, `127.0.0.1:${name}`);
    return out.replaceAll(this.broker.data, 'dir');
  }

  label(word, value, key = value) {
    if (this.literal.has(key)) return value;
    if (!this.labels.has(key)) {
      this.counts[word] = (this.counts[word] ?? 0) + 1;
      this.labels.set(key, `${word}#${this.counts[word]}`);
    }
    return this.labels.get(key);
  }
}

/** Recognizes times during the run, and the earliest allowed timestamp, which is 2^63 - 1 ms before the run. */
function timePlaceholder(number) {
  const during = (time) => time >= BigInt(NOW_RANGE[0]) && time <= BigInt(NOW_RANGE[1]);
  if (during(number)) return 'now';
  return during(number + 0x7fff_ffff_ffff_ffffn) ? 'earliest' : undefined;
}

function walk(value, visit, key = '') {
  if (value !== null && typeof value === 'object' && !Buffer.isBuffer(value)) {
    for (const [name, item] of Object.entries(value)) walk(item, visit, Array.isArray(value) ? key : name);
  } else visit(key, value);
}

function compare(a, b) {
  if (a < b) return -1;
  return a > b ? 1 : 0;
}

function same(a, b) {
  if (Array.isArray(a) && Array.isArray(b)) return a.length === 0 && b.length === 0;
  if (Buffer.isBuffer(a) && Buffer.isBuffer(b)) return a.equals(b);
  return a === b || (a === 0 && b === ZERO_UUID);
}
