import { browser } from '../browser.js';
import { providePlatform, provideWasm } from '../platform.js';

providePlatform(browser);
// Bundlers recognize exactly this expression and include the file.
provideWasm(() => fetch(new URL('./kafka-shore.wasm', import.meta.url)));

export * from './api.js';
