import assert from 'node:assert/strict';
import { KafkaShore } from 'kafka-shore';

import { handleOrder } from './app.mjs';

const shore = await KafkaShore.create();
assert.deepEqual(await handleOrder(shore), [{ apples: 2 }]);
await shore.close();
console.log('first light');
