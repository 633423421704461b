// A `fetch` without a network. Every URL leads to an HTTP service of the cluster.
import type { ClusterHost } from './host.js';

/** `Response` refuses a body with these statuses. */
const EMPTY_STATUSES = [204, 205, 304];

/** jsdom lacks the classes of `fetch`, so the caller can supply them. */
export function createFetch(host: ClusterHost, { Headers, Request, Response } = globalThis): typeof fetch {
  return async (input, init) => {
    const { method = 'GET', headers, body, signal } = init ?? {};
    // Reading a body from a `Request` takes real time, during which the program would seem to have ended.
    const isBodySupported = body == null || typeof body === 'string';
    if (input instanceof Request || !isBodySupported) {
      throw new TypeError("Pass the cluster's fetch a URL, not a Request. The body must be a string.");
    }
    const url = new URL(input, 'http://localhost/');
    const request = {
      method: method.toUpperCase(),
      path: url.pathname + url.search,
      headers: [['host', url.host], ...new Headers(headers)].flat(),
      body: new TextEncoder().encode(body ?? ''),
      signal,
    };
    const { status, body: text } = await host.track(() => host.requestHttp(request));
    const content = EMPTY_STATUSES.includes(status) ? null : text;
    const response = new Response(content, { status, headers: { 'Content-Type': 'application/json' } });
    return Object.assign(response, { text: async () => text, json: async () => JSON.parse(text) });
  };
}
