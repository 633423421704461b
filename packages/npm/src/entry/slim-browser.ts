import { browser } from '../browser.js';
import { providePlatform } from '../platform.js';

providePlatform(browser);

export * from './api.js';
