// The error classes of kafkajs. These clients throw only some of them, but programs may name or throw any.
// Each class spells out its name, because minifiers rename classes.
import type { DeleteGroupsResult } from './types/admin.js';
import type { PartitionMetadata, PartitionOffset, TopicPartition } from './types/common.js';

/** A message, or the error whose message to use. */
type Reason = Error | string;

export class KafkaJSError extends Error {
  override readonly name: string = 'KafkaJSError';
  readonly retriable: boolean;
  declare readonly helpUrl?: string;
  declare readonly cause?: Error;

  constructor(reason: Reason = '', { retriable = true, cause }: KafkaJSErrorMetadata & { cause?: Error } = {}) {
    super((reason as Error).message || String(reason), cause && { cause });
    this.retriable = retriable;
  }
}

export class KafkaJSNonRetriableError extends KafkaJSError {
  override readonly name: string = 'KafkaJSNonRetriableError';

  constructor(reason?: Reason, { cause }: { cause?: Error } = {}) {
    super(reason, { retriable: false, cause });
  }
}

/** A broker has responded with an error. */
export class KafkaJSProtocolError extends KafkaJSError {
  override readonly name: string = 'KafkaJSProtocolError';
  declare readonly type: string;
  declare readonly code: number;

  constructor(reason: Reason = '', options?: { retriable?: boolean }) {
    const { type, code, retriable } = reason as KafkaJSProtocolError;
    super(reason, { retriable, ...options });
    Object.assign(this, { type, code });
  }
}

/** `cause` is the error of the last attempt. */
export class KafkaJSNumberOfRetriesExceeded extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSNumberOfRetriesExceeded';
  declare readonly stack: string;
  declare readonly retryCount: number;
  declare readonly retryTime: number;

  constructor(reason: Reason, details?: KafkaJSNumberOfRetriesExceededMetadata) {
    super(reason, { cause: reason as Error });
    Object.assign(this, details);
  }
}

export class KafkaJSConnectionError extends KafkaJSError {
  override readonly name: string = 'KafkaJSConnectionError';
  declare readonly broker: string;

  constructor(reason?: Reason, details?: KafkaJSConnectionErrorMetadata) {
    super(reason);
    Object.assign(this, details);
  }
}

export class KafkaJSConnectionClosedError extends KafkaJSConnectionError {
  override readonly name: string = 'KafkaJSConnectionClosedError';
}

export class KafkaJSRequestTimeoutError extends KafkaJSError {
  override readonly name: string = 'KafkaJSRequestTimeoutError';
  declare readonly broker: string;
  declare readonly correlationId: number;
  declare readonly createdAt: number;
  declare readonly sentAt: number;
  declare readonly pendingDuration: number;

  constructor(reason?: Reason, details?: KafkaJSRequestTimeoutErrorMetadata) {
    super(reason);
    Object.assign(this, details);
  }
}

/** Has an error for each topic or partition that has failed. */
export class KafkaJSAggregateError extends Error {
  override readonly name: string = 'KafkaJSAggregateError';
  declare readonly errors: Reason[];

  constructor(message: Reason, errors: Reason[]) {
    super(String(message));
    this.errors = errors;
  }
}

export class KafkaJSCreateTopicError extends KafkaJSProtocolError {
  override readonly name: string = 'KafkaJSCreateTopicError';
  declare readonly topic: string;

  constructor(reason: Reason, topic: string) {
    super(reason);
    this.topic = topic;
  }
}

export class KafkaJSAlterPartitionReassignmentsError extends KafkaJSProtocolError {
  override readonly name: string = 'KafkaJSAlterPartitionReassignmentsError';
  declare readonly topic?: string;
  declare readonly partition?: number;

  constructor(reason: Reason, topic?: string, partition?: number) {
    super(reason);
    Object.assign(this, { topic, partition });
  }
}

export class KafkaJSDeleteGroupsError extends KafkaJSError {
  override readonly name: string = 'KafkaJSDeleteGroupsError';
  declare readonly groups: DeleteGroupsResult[];

  constructor(reason: Reason, groups: KafkaJSDeleteGroupsErrorGroups[] = []) {
    super(reason);
    Object.assign(this, { groups });
  }
}

export class KafkaJSDeleteTopicRecordsError extends KafkaJSError {
  override readonly name: string = 'KafkaJSDeleteTopicRecordsError';
  declare readonly partitions?: KafkaJSDeleteTopicRecordsErrorPartition[];

  constructor({ topic, partitions }: KafkaJSDeleteTopicRecordsErrorTopic) {
    const reasons = partitions.map(({ partition, error }) => `${topic}-${partition}: ${error.message}`);
    super(`Records were not deleted. ${reasons.join(' ')}`, {
      retriable: partitions.every(({ error }) => error.retriable),
    });
    this.partitions = partitions;
  }
}

export class KafkaJSOffsetOutOfRange extends KafkaJSProtocolError {
  override readonly name: string = 'KafkaJSOffsetOutOfRange';
  declare readonly topic: string;
  declare readonly partition: number;

  constructor(reason?: Reason, details?: KafkaJSOffsetOutOfRangeMetadata) {
    super(reason);
    Object.assign(this, details);
  }
}

export class KafkaJSMemberIdRequired extends KafkaJSProtocolError {
  override readonly name: string = 'KafkaJSMemberIdRequired';
  declare readonly memberId: string;

  constructor(reason?: Reason, details?: { memberId: string }) {
    super(reason);
    Object.assign(this, details);
  }
}

export class KafkaJSMetadataNotLoaded extends KafkaJSError {
  override readonly name: string = 'KafkaJSMetadataNotLoaded';
}

export class KafkaJSTopicMetadataNotLoaded extends KafkaJSMetadataNotLoaded {
  override readonly name: string = 'KafkaJSTopicMetadataNotLoaded';
  declare readonly topic: string;

  constructor(reason?: Reason, details?: KafkaJSTopicMetadataNotLoadedMetadata) {
    super(reason);
    Object.assign(this, details);
  }
}

export class KafkaJSStaleTopicMetadataAssignment extends KafkaJSError {
  override readonly name: string = 'KafkaJSStaleTopicMetadataAssignment';
  declare readonly topic: string;
  declare readonly unknownPartitions: number;

  constructor(reason?: Reason, details?: KafkaJSStaleTopicMetadataAssignmentMetadata) {
    super(reason);
    Object.assign(this, details);
  }
}

export class KafkaJSServerDoesNotSupportApiKey extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSServerDoesNotSupportApiKey';
  declare readonly apiKey: number;
  declare readonly apiName: string;

  constructor(reason?: Reason, details?: KafkaJSServerDoesNotSupportApiKeyMetadata) {
    super(reason);
    Object.assign(this, details);
  }
}

export class KafkaJSBrokerNotFound extends KafkaJSError {
  override readonly name: string = 'KafkaJSBrokerNotFound';
}

export class KafkaJSNoBrokerAvailableError extends KafkaJSError {
  override readonly name: string = 'KafkaJSNoBrokerAvailableError';
}

export class KafkaJSNotImplemented extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSNotImplemented';
}

export class KafkaJSGroupCoordinatorNotFound extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSGroupCoordinatorNotFound';
}

export class KafkaJSInvariantViolation extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSInvariantViolation';
}

export class KafkaJSPartialMessageError extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSPartialMessageError';
}

export class KafkaJSSASLAuthenticationError extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSSASLAuthenticationError';
}

export class KafkaJSUnsupportedMagicByteInMessageSet extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSUnsupportedMagicByteInMessageSet';
}

export class KafkaJSTimeout extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSTimeout';
}

export class KafkaJSLockTimeout extends KafkaJSTimeout {
  override readonly name: string = 'KafkaJSLockTimeout';
}

// As in kafkajs, these three have the name of their base class.
export class KafkaJSInvalidVarIntError extends KafkaJSNonRetriableError {}
export class KafkaJSInvalidLongError extends KafkaJSNonRetriableError {}
export class KafkaJSFetcherRebalanceError extends Error {}

export type KafkaJSErrorMetadata = {
  retriable?: boolean;
  topic?: string;
  partitionId?: number;
  metadata?: PartitionMetadata;
};
export type KafkaJSNumberOfRetriesExceededMetadata = { retryCount: number; retryTime: number };
export type KafkaJSConnectionErrorMetadata = { broker?: string; code?: string };
export type KafkaJSRequestTimeoutErrorMetadata = {
  broker: string;
  clientId: string;
  correlationId: number;
  createdAt: number;
  sentAt: number;
  pendingDuration: number;
};
export type KafkaJSDeleteGroupsErrorGroups = { groupId: string; errorCode: number; error: KafkaJSError };
export type KafkaJSDeleteTopicRecordsErrorTopic = {
  topic: string;
  partitions: KafkaJSDeleteTopicRecordsErrorPartition[];
};
export type KafkaJSDeleteTopicRecordsErrorPartition = PartitionOffset & { error: KafkaJSError };
export type KafkaJSOffsetOutOfRangeMetadata = TopicPartition;
export type KafkaJSTopicMetadataNotLoadedMetadata = { topic: string };
export type KafkaJSStaleTopicMetadataAssignmentMetadata = { topic: string; unknownPartitions: PartitionMetadata[] };
export type KafkaJSServerDoesNotSupportApiKeyMetadata = { apiKey: number; apiName: string };
