// Intended differences from Apache Kafka. Those that users can notice are also in docs/FIDELITY.md.

import { line } from './notation.mjs';

/** @type {{name: string, request: RegExp, path: RegExp, when?: (kafka: unknown, ours: unknown) => boolean}[]} */
export const EXPLAINED = [
  {
    name: 'APIs of missing features are not advertised',
    request: /^ApiVersions/,
    path: /^apiKeys\.\d+$/,
    when: (_kafka, ours) => ours === undefined,
  },
  {
    name: 'request versions that Apache Kafka 4 dropped are advertised',
    request: /^ApiVersions/,
    path: /^apiKeys\.\d+\.minVersion$/,
    when: (kafka, ours) => (ours ?? 0) < kafka,
  },
  {
    name: 'error messages of Apache Kafka 4.3.1 in old versions',
    // Old versions are compared with Apache Kafka 3.9.1, but our messages are those of 4.3.1.
    request: /^CreateTopics 1/,
    path: /^topics\.\d+\.errorMessage$/,
    when: (kafka, ours) =>
      ours === kafka.replace(/registered\.$/, 'registered or some brokers have all their log directories cordoned.'),
  },
  {
    name: 'a removed replica is not eligible',
    // A replica that a reassignment removes deletes its log, so it must not be elected.
    request: /^DescribeTopicPartitions/,
    path: /\.eligibleLeaderReplicas$/,
    when: (kafka, ours) => line(kafka) === line([1, 3]) && line(ours) === line([3]),
  },
  {
    name: 'zstd for consumers of message sets',
    // Both return an error. Our message set is empty, and that of Apache Kafka is null.
    request: /^Fetch [0-3]/,
    path: /\.records$/,
    when: (kafka, ours) => kafka === undefined && ours.length === 0,
  },
  {
    name: 'repeated messages after markers',
    // If a read starts with transaction markers, Apache Kafka returns the messages after them twice.
    request: /^Fetch [0-3]/,
    path: /\.records$/,
    when: (kafka, ours) => kafka?.length === 2 * ours?.length && line(kafka) === line([...ours, ...ours]),
  },
  {
    name: 'the age of a segment',
    // We use the newest timestamp of a segment, and Apache Kafka uses the modification time of its file.
    request: /^ListOffsets 0/,
    path: /\.oldStyleOffsets$/,
    when: (kafka) => kafka === undefined,
  },
  {
    name: 'text that is not UTF-8',
    // We close the connection. Apache Kafka reads the text with replacement characters.
    request: /^raw/,
    path: /^$/,
    when: (_kafka, ours) => ours === 'closed',
  },
  {
    name: 'a repeated partition in a Fetch request',
    // We return the partition twice. Apache Kafka returns only the last entry.
    request: /^Fetch/,
    path: /^responses\.\d+\.partitions$/,
    when: (kafka, ours) => kafka?.length < ours?.length,
  },
  {
    name: 'a fetch session of another principal',
    // Apache Kafka lets everybody who knows its id use a session, and names its topics in the errors.
    request: /^Fetch 12 by nobody$/,
    path: /^(errorCode|sessionId|responses)$/,
    when: (kafka, ours) =>
      ours === 'FETCH_SESSION_ID_NOT_FOUND' || (ours === undefined && (kafka === 'session#1' || kafka.length === 2)),
  },
  {
    name: "the leader's address in an error for a follower",
    // Apache Kafka sends it only to consumers.
    request: /^Fetch 18 by ClusterAction:cluster$/,
    path: /^nodeEndpoints$/,
    when: (kafka) => kafka === undefined,
  },
  {
    name: 'aborted transactions of a partition that is deleted while a Fetch waits',
    // Our list is empty instead of null. Clients treat both alike.
    request: /^Fetch \d+ as (gone|deleted)$/,
    path: /\.abortedTransactions$/,
    when: (kafka) => kafka === null,
  },
  {
    name: 'an unknown codec before version 7',
    // We fail only that partition. Apache Kafka fails the whole request.
    request: /^Produce [3-6]/,
    path: /\.(errorCode|logStartOffset)$/,
    when: (kafka, ours) => kafka === 'UNKNOWN_SERVER_ERROR' || ours === 0,
  },
  {
    name: 'topic id zero',
    // We return UNKNOWN_TOPIC_ID. If another partition follows, Apache Kafka fails the whole request.
    request: /^Fetch 1[3-8]/,
    path: /^(errorCode|sessionId|responses)$/,
    when: (kafka, ours) => kafka === 'UNKNOWN_SERVER_ERROR' || kafka === undefined || ours === undefined,
  },
  {
    name: 'the loggers of a broker',
    // We have no loggers.
    request: /^DescribeConfigs/,
    path: /\.configs\.(org|kafka|root|state)/,
    when: (_kafka, ours) => ours === undefined,
  },
  {
    name: 'configs that hosts set',
    // We describe them with the defaults of Apache Kafka.
    request: /^DescribeConfigs/,
    path: new RegExp(
      `\\.configs\\.(${[
        'connections.max.idle.ms',
        'controller.quorum.voters',
        'listener.security.protocol.map',
        'listeners',
        'log.dirs',
      ]
        .map((name) => name.replaceAll('.', '\\.'))
        .join('|')})\\.`,
    ),
  },
  {
    name: 'documentation of configs',
    // Our texts are our own.
    request: /^DescribeConfigs/,
    path: /\.documentation$/,
  },
  {
    name: 'a request that interrupts a SASL exchange',
    // Both close the connection. Apache Kafka first sends an error response, which no client waits for.
    request: /^Heartbeat/,
    path: /^$/,
    when: (kafka, ours) => kafka?.errorCode === 'ILLEGAL_SASL_STATE' && ours === 'closed',
  },
  {
    name: 'a failed login has a response',
    // Apache Kafka has none for an unknown mechanism in a re-authentication, or for a token of another scheme.
    request: /^Sasl/,
    path: /^$/,
    when: (kafka, ours) => kafka === 'closed' && /^(SASL_AUTHENTICATION_FAILED|UNSUPPORTED_SASL)/.test(ours?.errorCode),
  },
  {
    name: 'a repeated protocol in a JoinGroup request',
    // We respond, and Apache Kafka does not.
    request: /^JoinGroup/,
    path: /^$/,
    when: (kafka) => kafka === 'nothing',
  },
  {
    name: 'the reason why a subscribed pattern is invalid',
    // Our error does not say what is wrong with the pattern.
    request: /^ConsumerGroupHeartbeat/,
    path: /^errorMessage$/,
    when: (kafka, ours) => ours === kafka?.replace(/(valid regular expression): .*/, '$1.'),
  },
];
