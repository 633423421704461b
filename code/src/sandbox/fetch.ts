// The `fetch` of a program. The sandbox has no network, so every URL leads to an HTTP service of the cluster.
import * as upstash from '@upstash/kafka';

import type { ClusterHost } from '../../../js/src/host.js';

export function createFetch(host: ClusterHost): typeof fetch {
  return async (input, init) => {
    const url = new URL(input instanceof Request ? input.url : input, 'http://localhost/');
    // Reading a body from a `Request` takes real time, during which the program would seem to have ended.
    const { method = 'GET', headers, body } = init ?? {};
    const isBodySupported = body == null || typeof body === 'string';
    if (input instanceof Request || !isBodySupported) {
      throw new TypeError('In the Code tab, pass fetch a URL, not a Request. The body must be a string.');
    }
    const bytes = new TextEncoder().encode(body ?? '');
    const namesAndValues = [['host', url.host], ...new Headers(headers)].flat();
    const response = await host.requestHttp(method.toUpperCase(), url.pathname + url.search, namesAndValues, bytes);
    const native = new Response(response.body, {
      status: response.status,
      headers: { 'Content-Type': 'application/json' },
    });
    return Object.assign(native, { text: async () => response.body, json: async () => JSON.parse(response.body) });
  };
}

/** Upstash's client, with a clear error for an invalid URL, such as the placeholder in a copied snippet. */
class Kafka extends upstash.Kafka {
  constructor(config: ConstructorParameters<typeof upstash.Kafka>[0]) {
    if (!/^https?:\/\//i.test(config?.url)) {
      const advice = "Here every address leads to the cluster on the stage, so write url: 'https://shore'.";
      throw new TypeError(`@upstash/kafka needs a URL, but url is ${JSON.stringify(config?.url)}. ${advice}`);
    }
    super(config);
  }
}

export const upstashModule = { ...upstash, Kafka };
