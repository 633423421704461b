// Injects errors into a broker through its HTTP port, for the clients called `…-faults`.
import { startWithHttp } from './http.mjs';

/** Each of these must be hit. */
const RULES = [
  'fail-request api=CreateTopics topic=refused error=POLICY_VIOLATION',
  'fail-request api=InitProducerId error=COORDINATOR_LOAD_IN_PROGRESS',
  'fail-request api=Produce topic=forbidden error=TOPIC_AUTHORIZATION_FAILED',
  'fail-request api=Produce topic=faults partition=1 error=NOT_ENOUGH_REPLICAS times=2',
  'fail-request api=Produce topic=faults error=NOT_LEADER_OR_FOLLOWER',
  'fail-request api=Produce topic=faults error=REQUEST_TIMED_OUT applied=true',
  'close-connection api=Produce topic=faults applied=true',
  'fail-request api=Metadata topic=faults error=LEADER_NOT_AVAILABLE',
  'fail-request api=FindCoordinator error=COORDINATOR_NOT_AVAILABLE',
  'fail-request api=JoinGroup group=faults error=NOT_COORDINATOR',
  'fail-request api=SyncGroup error=REBALANCE_IN_PROGRESS',
  'fail-request api=OffsetFetch error=COORDINATOR_LOAD_IN_PROGRESS',
  'fail-request api=ListOffsets error=NOT_LEADER_OR_FOLLOWER',
  'fail-request api=Fetch topic=faults partition=0 error=NOT_LEADER_OR_FOLLOWER times=2',
  'delay-request api=Fetch delay=200ms',
  'fail-request api=OffsetCommit error=COORDINATOR_LOAD_IN_PROGRESS',
];

/** Returns a broker with the rules, and a function that fails if a client has not met them all. */
export async function startWithFaults() {
  const broker = await startWithHttp();
  for (const rule of RULES) await broker.call('/actions', rule);
  async function check() {
    const missed = (await broker.call('/rules')).flatMap(({ active }, index) => (active ? RULES[index] : []));
    if (missed.length > 0) throw new Error(`these rules have hits left:\n${missed.join('\n')}`);
  }
  return { ...broker, check };
}
