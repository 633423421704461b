// The tests of librdkafka with the consumer protocol of KIP-848, and those of its share consumer.
import * as classic from '../librdkafka/suite.mjs';

export { command, install, limit, needs, verdict } from '../librdkafka/suite.mjs';

export const about =
  "librdkafka's tests (2.16.0) that use groups, with the consumer protocol, and its tests of share groups";
export const installation = 'librdkafka';
export const locks = classic.locks.map((file) => `../librdkafka/${file}`);
/** These tests mostly wait for heartbeats and locks. */
export const atOnce = 10;

export const settings = {
  ...classic.settings,
  default: {
    ...classic.settings.default,
    'group.share.min.record.lock.duration.ms': 1000,
    // With the default of 5 s, the joins alone exceed the time limits of the tests.
    'group.share.heartbeat.interval.ms': 1000,
    'group.share.min.heartbeat.interval.ms': 1000,
  },
};

export const three = /^0(029|030|056|069|118|175|177|181)/;

/** The other tests do not depend on the group protocol. */
const USES_GROUPS = /subscribe|_commit|>commit|group_protocol|group_metadata/i;
const SUFFIX = ' (KIP-848)';

export function tests(dir) {
  const shareTests = classic.allTests(dir).filter(classic.isShareTest);
  const groupTests = classic.tests(dir).filter((test) => USES_GROUPS.test(classic.readSource(test, dir)));
  const env = { TEST_CONSUMER_GROUP_PROTOCOL: 'consumer' };
  return [
    ...shareTests.map((test) => ({ ...test, limit: 900, timeoutFactor: 3 })),
    ...groupTests.map((test) => ({ ...test, name: test.name + SUFFIX, env })),
  ];
}

export const notes = {
  ...Object.fromEntries(Object.entries(classic.notes).map(([name, note]) => [name + SUFFIX, note])),
  [`0045_subscribe_update${SUFFIX}`]: 'gets more partitions in one assignment than it expects',
  [`0045_subscribe_update_topic_remove (noautocreate)${SUFFIX}`]: 'expects a partition that its assignment lacks',
  [`0113_cooperative_rebalance: t_max_poll_interval_exceeded${SUFFIX}`]: 'exceeds its own time limit',
};

export const flaky = {
  '0170_share_consumer_subscription': 'can produce before the group has its start offset',
  '0174_share_consumer_concurrency': 'can stop before the last records arrive',
  [`0055_producer_latency${SUFFIX}`]: 'asserts latencies of a few milliseconds',
};
