// Serves all files of one build from a cache. scripts/post-build.mjs defines FILES.
import { matchPrecache, precacheAndRoute } from 'workbox-precaching';
import { registerRoute } from 'workbox-routing';

// A frame with the attribute `sandbox` bypasses service workers. So editor/src/run.ts leaves that to this header.
registerRoute(/\/assets\/editor\/sandbox-\w+\.html$/, async ({ request }) => {
  const { body, status } = (await matchPrecache(request)) ?? (await fetch(request.url));
  const headers = { 'content-type': 'text/html', 'content-security-policy': 'sandbox allow-scripts' };
  return new Response(body, { status, headers });
});
precacheAndRoute(FILES, { ignoreURLParametersMatching: [/./] });

// The tab of the first visit works offline without a reload.
self.onactivate = (event) => event.waitUntil(self.clients.claim());
// A new version waits until the visitor accepts it, or has closed all tabs.
self.onmessage = ({ data }) => {
  if (data === 'activate') self.skipWaiting();
};
