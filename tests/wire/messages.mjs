#!/usr/bin/env node
// Writes tests/wire/messages and tests/wire/records: every message of every API and every record of the internal logs,
// in every version, encoded by Apache Kafka's own classes (see Messages.java):
//
//     node tests/wire/messages.mjs
//
// Needs Java 25 and Maven. The versions that Apache Kafka 4 dropped come from 3.9.1.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runWithKafka } from '../oracle/brokers.mjs';

const HERE = fileURLToPath(new URL('.', import.meta.url));

/** The records by their Java package. */
const RECORDS = {
  'org.apache.kafka.common.message': [
    'ConsumerProtocolAssignment',
    'ConsumerProtocolSubscription',
    'EndTxnMarker',
    'KRaftVersionRecord',
    'LeaderChangeMessage',
    'SnapshotFooterRecord',
    'SnapshotHeaderRecord',
    'VotersRecord',
  ],
  'org.apache.kafka.common.metadata': [
    'AbortTransactionRecord',
    'AccessControlEntryRecord',
    'BeginTransactionRecord',
    'BrokerRegistrationChangeRecord',
    'ClearElrRecord',
    'ClientQuotaRecord',
    'ConfigRecord',
    'DelegationTokenRecord',
    'EndTransactionRecord',
    'FeatureLevelRecord',
    'FenceBrokerRecord',
    'NoOpRecord',
    'PartitionChangeRecord',
    'PartitionRecord',
    'ProducerIdsRecord',
    'RegisterBrokerRecord',
    'RegisterControllerRecord',
    'RemoveAccessControlEntryRecord',
    'RemoveDelegationTokenRecord',
    'RemoveTopicRecord',
    'RemoveUserScramCredentialRecord',
    'TopicRecord',
    'UnfenceBrokerRecord',
    'UnregisterBrokerRecord',
    'UserScramCredentialRecord',
    'ZkMigrationStateRecord',
  ],
  'org.apache.kafka.coordinator.group.generated': [
    'ConsumerGroupCurrentMemberAssignmentKey',
    'ConsumerGroupCurrentMemberAssignmentValue',
    'ConsumerGroupMemberMetadataKey',
    'ConsumerGroupMemberMetadataValue',
    'ConsumerGroupMetadataKey',
    'ConsumerGroupMetadataValue',
    'ConsumerGroupPartitionMetadataKey',
    'ConsumerGroupPartitionMetadataValue',
    'ConsumerGroupRegularExpressionKey',
    'ConsumerGroupRegularExpressionValue',
    'ConsumerGroupTargetAssignmentMemberKey',
    'ConsumerGroupTargetAssignmentMemberValue',
    'ConsumerGroupTargetAssignmentMetadataKey',
    'ConsumerGroupTargetAssignmentMetadataValue',
    'GroupMetadataKey',
    'GroupMetadataValue',
    'LegacyOffsetCommitKey',
    'LegacyOffsetCommitValue',
    'OffsetCommitKey',
    'OffsetCommitValue',
    'ShareGroupCurrentMemberAssignmentKey',
    'ShareGroupCurrentMemberAssignmentValue',
    'ShareGroupMemberMetadataKey',
    'ShareGroupMemberMetadataValue',
    'ShareGroupMetadataKey',
    'ShareGroupMetadataValue',
    'ShareGroupStatePartitionMetadataKey',
    'ShareGroupStatePartitionMetadataValue',
    'ShareGroupTargetAssignmentMemberKey',
    'ShareGroupTargetAssignmentMemberValue',
    'ShareGroupTargetAssignmentMetadataKey',
    'ShareGroupTargetAssignmentMetadataValue',
  ],
  'org.apache.kafka.coordinator.share.generated': [
    'ShareSnapshotKey',
    'ShareSnapshotValue',
    'ShareUpdateKey',
    'ShareUpdateValue',
  ],
  'org.apache.kafka.coordinator.transaction.generated': ['TransactionLogKey', 'TransactionLogValue'],
  'org.apache.kafka.raft.generated': ['QuorumStateData'],
  'org.apache.kafka.server.log.remote.metadata.storage.generated': ['ProducerSnapshot'],
};

const write = (version, records) => runWithKafka(version, join(HERE, 'Messages.java'), [HERE, ...records]);
for (const folder of ['messages', 'records']) rmSync(join(HERE, folder), { recursive: true, force: true });
write(
  '4.3.1',
  Object.entries(RECORDS).flatMap(([javaPackage, names]) => names.map((name) => `${javaPackage}.${name}`)),
);
write('3.9.1', []);
