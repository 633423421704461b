// Intended differences from Apache Kafka. `fidelity` quotes the sentence in docs/FIDELITY.md that explains it.

import { line } from './notation.mjs';

/**
 * @type {{name: string, fidelity: string, request: RegExp, path: RegExp, when?: (kafka: unknown, ours: unknown) =>
 * boolean}[]}
 */
export const EXPLAINED = [
  {
    name: 'APIs of missing features are not advertised',
    fidelity: 'ApiVersions does not advertise the APIs of missing features',
    request: /^ApiVersions/,
    path: /^apiKeys\.\d+$/,
    when: (_kafka, ours) => ours === undefined,
  },
  {
    name: 'request versions that Apache Kafka 4 dropped are advertised',
    fidelity: 'The request versions that Apache Kafka 4 dropped are advertised and handled',
    request: /^ApiVersions/,
    path: /^apiKeys\.\d+\.minVersion$/,
    when: (kafka, ours) => (ours ?? 0) < kafka,
  },
  {
    name: 'error messages of Apache Kafka 4.3.1 in old versions',
    fidelity: 'Error messages and defaults of configs are those of Apache Kafka 4.3.1',
    request: /^CreateTopics 1/,
    path: /^topics\.\d+\.errorMessage$/,
    when: (kafka, ours) =>
      ours === kafka.replace(/registered\.$/, 'registered or some brokers have all their log directories cordoned.'),
  },
  {
    name: 'a removed replica is not eligible',
    fidelity: 'A replica that a reassignment removes is no longer an eligible leader replica',
    request: /^DescribeTopicPartitions/,
    path: /\.eligibleLeaderReplicas$/,
    when: (kafka, ours) => line(kafka) === line([1, 3]) && line(ours) === line([3]),
  },
  {
    name: 'zstd for consumers of message sets',
    fidelity: 'A batch that cannot be converted from zstd gives an empty message set',
    request: /^Fetch [0-3]/,
    path: /\.records$/,
    when: (kafka, ours) => kafka === undefined && ours.length === 0,
  },
  {
    name: 'repeated messages after markers',
    fidelity: 'If a read starts with transaction markers, Apache Kafka returns the messages after them twice',
    request: /^Fetch [0-3]/,
    path: /\.records$/,
    when: (kafka, ours) => kafka?.length === 2 * ours?.length && line(kafka) === line([...ours, ...ours]),
  },
  {
    name: 'the age of a segment',
    fidelity: 'ListOffsets 0 uses the newest timestamp of a segment',
    request: /^ListOffsets 0/,
    path: /\.oldStyleOffsets$/,
    when: (kafka) => kafka === undefined,
  },
  {
    name: 'text that is not UTF-8',
    fidelity: 'Text that is not valid UTF-8 closes the connection',
    request: /^raw/,
    path: /^$/,
    when: (_kafka, ours) => ours === 'closed',
  },
  {
    name: 'a repeated partition in a Fetch request',
    fidelity: 'A partition that is repeated in a Fetch request is also returned twice',
    request: /^Fetch/,
    path: /^responses\.\d+\.partitions$/,
    when: (kafka, ours) => kafka?.length < ours?.length,
  },
  {
    name: 'aborted transactions of a partition that is deleted while a Fetch waits',
    fidelity: 'its list of aborted transactions is empty instead of null',
    request: /^Fetch \d+ as (gone|deleted)$/,
    path: /\.abortedTransactions$/,
    when: (kafka) => kafka === null,
  },
  {
    name: 'an unknown codec before version 7',
    fidelity: 'an unknown codec fails only its partition',
    request: /^Produce [3-6]/,
    path: /\.(errorCode|logStartOffset)$/,
    when: (kafka, ours) => kafka === 'UNKNOWN_SERVER_ERROR' || ours === 0,
  },
  {
    name: 'topic id zero',
    fidelity: 'A Fetch with topic id zero fails with UNKNOWN_TOPIC_ID',
    request: /^Fetch 1[3-8]/,
    path: /^(errorCode|sessionId|responses)$/,
    when: (kafka, ours) => kafka === 'UNKNOWN_SERVER_ERROR' || kafka === undefined || ours === undefined,
  },
  {
    name: 'the loggers of a broker',
    fidelity: 'DescribeConfigs lists no loggers',
    request: /^DescribeConfigs/,
    path: /\.configs\.(org|kafka|root|state)/,
    when: (_kafka, ours) => ours === undefined,
  },
  {
    name: 'configs that hosts set',
    fidelity: '`listeners`, `log.dirs` and `controller.quorum.voters` are described with the defaults of Apache Kafka',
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
    fidelity: 'DescribeConfigs has its own documentation texts',
    request: /^DescribeConfigs/,
    path: /\.documentation$/,
  },
  {
    name: 'a repeated protocol in a JoinGroup request',
    fidelity: 'A JoinGroup that names a protocol twice',
    request: /^JoinGroup/,
    path: /^$/,
    when: (kafka) => kafka === 'nothing',
  },
  {
    name: 'the reason why a subscribed pattern is invalid',
    fidelity: 'The error for an invalid pattern does not say what is wrong with it',
    request: /^ConsumerGroupHeartbeat/,
    path: /^errorMessage$/,
    when: (kafka, ours) => ours === kafka?.replace(/(valid regular expression): .*/, '$1.'),
  },
];
