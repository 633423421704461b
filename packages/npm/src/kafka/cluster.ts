import { ErrorCode } from '../error-codes.js';
import type { ClusterDescription, TopicDescription } from '../wasm/kafka_shore.js';
import { notImplemented } from './failures.js';
import { BEGINNING, END } from './offsets.js';
import type { Session } from './session.js';
import type { Cluster } from './types/assigners.js';

/** The metadata of a consumer's topics, in the form that assigners expect. */
export function clusterOf(session: Session): Cluster {
  let topics: TopicDescription[] = [];
  let brokers: ClusterDescription['brokers'] = [];
  const unimplemented = (method: string) => (): never => {
    throw notImplemented(`cluster.${method}()`);
  };
  const cluster: Cluster = {
    findTopicPartitionMetadata: (topic) => topics.find(({ name }) => name === topic)?.partitions ?? [],
    findLeaderForPartitions(topic, partitions) {
      const byLeader: Record<string, number[]> = {};
      for (const { partitionId, leader } of cluster.findTopicPartitionMetadata(topic)) {
        if (!partitions.includes(partitionId)) continue;
        byLeader[leader] ??= [];
        byLeader[leader].push(partitionId);
      }
      return byLeader;
    },
    getNodeIds: () => brokers.map(({ nodeId }) => nodeId),
    async metadata() {
      const all = await session.describeTopics(null);
      return {
        brokers,
        topicMetadata: all.map(({ name, partitions }) => ({
          topic: name,
          topicErrorCode: ErrorCode.NONE,
          partitionMetadata: partitions,
        })),
      };
    },
    addTargetTopic: (topic) => cluster.addMultipleTargetTopics([topic]),
    async addMultipleTargetTopics(names) {
      const [found, described] = await Promise.all([
        session.describeTopics(names),
        session.call<ClusterDescription>({ type: 'describeCluster' }),
      ]);
      topics = [...topics.filter(({ name }) => !names.includes(name)), ...found];
      brokers = described.brokers;
    },
    refreshMetadata: () => cluster.addMultipleTargetTopics(topics.map(({ name }) => name)),
    refreshMetadataIfNecessary: () => cluster.refreshMetadata(),
    defaultOffset: ({ fromBeginning }) => (fromBeginning ? BEGINNING : END),
    fetchTopicsOffset: (requested) =>
      Promise.all(
        requested.map(async ({ topic, partitions, fromBeginning = false, fromTimestamp }) => {
          const topicPartitions = partitions.map(({ partition }) => ({ topic, partition }));
          const timestamp = fromTimestamp ?? cluster.defaultOffset({ fromBeginning });
          const found = await session.listOffsets(topicPartitions, timestamp);
          return { topic, partitions: found.map(({ partition, offset }) => ({ partition, offset })) };
        }),
      ),
    isConnected: () => brokers.length > 0 && !session.isClusterClosed,
    connect: unimplemented('connect'),
    disconnect: unimplemented('disconnect'),
    removeBroker: unimplemented('removeBroker'),
    findBroker: unimplemented('findBroker'),
    findControllerBroker: unimplemented('findControllerBroker'),
    findGroupCoordinator: unimplemented('findGroupCoordinator'),
    findGroupCoordinatorMetadata: unimplemented('findGroupCoordinatorMetadata'),
  };
  return cluster;
}
