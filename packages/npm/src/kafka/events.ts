// The names of events, and the types of their payloads.
import type { TopicOffsets, TopicPartition } from './types/common.js';

function clientEvents<Client extends string>(client: Client) {
  return {
    CONNECT: `${client}.connect`,
    DISCONNECT: `${client}.disconnect`,
    REQUEST: `${client}.network.request`,
    REQUEST_TIMEOUT: `${client}.network.request_timeout`,
    REQUEST_QUEUE_SIZE: `${client}.network.request_queue_size`,
  } as const;
}

export const PRODUCER_EVENTS = clientEvents('producer');
export const ADMIN_EVENTS = clientEvents('admin');
export const CONSUMER_EVENTS = {
  ...clientEvents('consumer'),
  HEARTBEAT: 'consumer.heartbeat',
  COMMIT_OFFSETS: 'consumer.commit_offsets',
  GROUP_JOIN: 'consumer.group_join',
  FETCH_START: 'consumer.fetch_start',
  FETCH: 'consumer.fetch',
  START_BATCH_PROCESS: 'consumer.start_batch_process',
  END_BATCH_PROCESS: 'consumer.end_batch_process',
  STOP: 'consumer.stop',
  CRASH: 'consumer.crash',
  REBALANCING: 'consumer.rebalancing',
  RECEIVED_UNSUBSCRIBED_TOPICS: 'consumer.received_unsubscribed_topics',
} as const;

export type EventNames = Partial<Record<keyof Payloads, string>>;

export interface Payloads {
  CONNECT: null;
  DISCONNECT: null;
  REQUEST: Request & { duration: number; size: number };
  REQUEST_TIMEOUT: Request;
  REQUEST_QUEUE_SIZE: Link & { queueSize: number };
  HEARTBEAT: Member & { groupGenerationId: number };
  COMMIT_OFFSETS: Member & { groupGenerationId: number; topics: TopicOffsets[] };
  GROUP_JOIN: Member & {
    duration: number;
    isLeader: boolean;
    leaderId: string;
    groupProtocol: string;
    memberAssignment: Record<string, number[]>;
  };
  FETCH_START: { nodeId: number };
  FETCH: { nodeId: number; duration: number; numberOfBatches: number };
  START_BATCH_PROCESS: BatchSummary;
  END_BATCH_PROCESS: BatchSummary & { duration: number };
  STOP: null;
  CRASH: { groupId: string; error: Error; restart: boolean };
  REBALANCING: Member;
  RECEIVED_UNSUBSCRIBED_TOPICS: Member & {
    generationId: number;
    assignedTopics: string[];
    topicsSubscribed: string[];
    topicsNotSubscribed: string[];
  };
}

type Link = { broker: string; clientId: string };
type Request = Link & {
  apiName: string;
  apiKey: number;
  apiVersion: number;
  correlationId: number;
  createdAt: number;
  sentAt: number;
  pendingDuration: number;
};
type Member = { groupId: string; memberId: string };
type BatchSummary = TopicPartition & {
  batchSize: number;
  highWatermark: string;
  offsetLag: string;
  offsetLagLow: string;
  firstOffset: string;
  lastOffset: string;
};
