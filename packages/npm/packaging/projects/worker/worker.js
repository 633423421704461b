import * as api from './node_modules/kafka-shore/dist/browser.js';
import { run } from './page.js';

run(api, (result) => postMessage(result));
