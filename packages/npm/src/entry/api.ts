export { KafkaShore } from '../shore.js';
export { ExploreError, explore, type ExploreOptions, type ExploreResult } from '../explore/explore.js';
export type { FaultKind } from '../explore/faults.js';
export type { Actions, ApiName, ErrorName } from '../generated/actions.js';
export type {
  ApplicationFailure,
  BrokerControl,
  ClientControl,
  ClientSettings,
  ClientSettingsOptions,
  Fault,
  Finding,
  GroupControl,
  RuleOptions,
  HttpPortOptions,
  HttpRuleOptions,
  UiOptions,
  WaitForRecordsOptions,
  WaitOptions,
  CreateOptions,
  Decoded,
  KafkaShoreEvents,
  KafkaSocket,
  Listener,
  ListenOptions,
  NeededAcls,
  ProducerState,
  RecordsOptions,
  SecurityOptions,
  Service,
  ServiceContext,
  Snapshot,
  SocketFactory,
  StoredRecord,
  TlsOptions,
  TopicOptions,
  TransactionState,
  WasmSource,
} from '../types.js';
export {
  BrokerError,
  ClosedError,
  CoreFailedError,
  InvalidOptionError,
  InvalidUriError,
  KafkaShoreError,
  ListenError,
  ServiceCrashedError,
  StoreFailedError,
  StoreLockedError,
  StoreVersionError,
  UnsupportedError,
  WaitTimeoutError,
  type StoreHolder,
} from '../errors.js';
export { Kafka } from '../kafka/kafka.js';
export { AssignerProtocol, PartitionAssigners } from '../kafka/assigners.js';
export {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  CompressionCodecs,
  CompressionTypes,
  ConfigResourceTypes,
  ConfigSource,
  ResourcePatternTypes,
} from '../kafka/constants.js';
export * from '../kafka/errors.js';
export { logLevel, type LogEntry, type logCreator, type Logger, type LoggerEntryContent } from '../kafka/logger.js';
export { Partitioners } from '../kafka/partitioners.js';
export * from '../kafka/types/admin.js';
export * from '../kafka/types/assigners.js';
export * from '../kafka/types/common.js';
export * from '../kafka/types/config.js';
export * from '../kafka/types/consumer.js';
export * from '../kafka/types/events.js';
export * from '../kafka/types/producer.js';
