import type { ADMIN_EVENTS, CONSUMER_EVENTS, PRODUCER_EVENTS, Payloads } from '../events.js';
import type { Logger } from '../logger.js';

/** The methods that all clients have. */
export interface KafkaClient<Names> {
  readonly events: Names;
  connect(): Promise<void>;
  /** Waits for pending calls, and closes the connections. */
  disconnect(): Promise<void>;
  /** Returns a function that removes the listener. */
  on<Name extends ValueOf<Names>>(
    event: Name,
    listener: (event: InstrumentationEvent<PayloadOf<Names, Name>>) => void,
  ): () => void;
  on(event: ValueOf<Names>, listener: (event: InstrumentationEvent<any>) => void): () => void;
  logger(): Logger;
}

export interface InstrumentationEvent<Payload> {
  id: string;
  type: string;
  /** On the cluster's clock. */
  timestamp: number;
  payload: Payload;
}

export type ValueOf<T> = T[keyof T];
type KeyOf<Names, Name> = ValueOf<{ [Key in keyof Names & keyof Payloads]: [Name] extends [Names[Key]] ? Key : never }>;
/** A listener for one of several events gets `any`. */
type PayloadOf<Names, Name> = [KeyOf<Names, Name>] extends [never] ? any : Payloads[KeyOf<Names, Name>];
type EventOf<Key extends keyof Payloads> = InstrumentationEvent<Payloads[Key]>;

export type ProducerEvents = typeof PRODUCER_EVENTS;
export type ConsumerEvents = typeof CONSUMER_EVENTS;
export type AdminEvents = typeof ADMIN_EVENTS;
export type RemoveInstrumentationEventListener<_Name> = () => void;

export type ConnectEvent = EventOf<'CONNECT'>;
export type DisconnectEvent = EventOf<'DISCONNECT'>;
export type RequestEvent = EventOf<'REQUEST'>;
export type RequestTimeoutEvent = EventOf<'REQUEST_TIMEOUT'>;
export type RequestQueueSizeEvent = EventOf<'REQUEST_QUEUE_SIZE'>;
export type ConsumerHeartbeatEvent = EventOf<'HEARTBEAT'>;
export type ConsumerCommitOffsetsEvent = EventOf<'COMMIT_OFFSETS'>;
export type ConsumerGroupJoinEvent = EventOf<'GROUP_JOIN'>;
export type ConsumerFetchStartEvent = EventOf<'FETCH_START'>;
export type ConsumerFetchEvent = EventOf<'FETCH'>;
export type ConsumerStartBatchProcessEvent = EventOf<'START_BATCH_PROCESS'>;
export type ConsumerEndBatchProcessEvent = EventOf<'END_BATCH_PROCESS'>;
export type ConsumerCrashEvent = EventOf<'CRASH'>;
export type ConsumerRebalancingEvent = EventOf<'REBALANCING'>;
/** kafkajs spells the name like this. */
export type ConsumerReceivedUnsubcribedTopicsEvent = EventOf<'RECEIVED_UNSUBSCRIBED_TOPICS'>;
export type IBatchProcessEvent = Payloads['START_BATCH_PROCESS'];
export type IMemberAssignment = Payloads['GROUP_JOIN']['memberAssignment'];
