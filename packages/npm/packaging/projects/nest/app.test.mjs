import { Kafka } from 'kafkajs';
import * as ours from 'kafka-shore';
import { expect, test } from 'vitest';

import { handleOrder } from './app.mjs';

test('the test and NestJS get the same package', async () => {
  expect(Kafka).toBe(ours.Kafka);
  const shore = await ours.KafkaShore.create();
  expect(await handleOrder(shore)).toEqual([{ apples: 2 }]);
  await shore.close();
});
