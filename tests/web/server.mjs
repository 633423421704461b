// A plain static host for tests and benchmarks.
import { createReadStream, statSync } from 'node:fs';
import { createServer } from 'node:http';
import { extname, join } from 'node:path';

const TYPES = {
  '.txt': 'text/plain; charset=utf-8',
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript',
  '.json': 'application/json',
  '.css': 'text/css',
  '.wasm': 'application/wasm',
  '.svg': 'image/svg+xml',
};

/** The page must work in a subfolder, so all tests use one. */
const SUBFOLDER = '/kafka-shore/';

/**
 * Serves the files below `root` on a free local port, with these response headers. `admit` can delay the request for a
 * path, or fail it. Returns `{ url, close }`.
 */
export function serve(root, headers = {}, admit = () => true) {
  const server = createServer(async (request, response) => {
    const path = decodeURIComponent(new URL(request.url, 'http://x').pathname);
    const file = join(root, path.slice(SUBFOLDER.length), path.endsWith('/') ? 'index.html' : '');
    if (!path.startsWith(SUBFOLDER) || !file.startsWith(root) || !statSync(file, { throwIfNoEntry: false })?.isFile()) {
      response.writeHead(404).end();
      return;
    }
    if (!(await admit(path))) return void response.writeHead(503).end();
    response.writeHead(200, { 'content-type': TYPES[extname(file)] ?? 'application/octet-stream', ...headers });
    createReadStream(file).pipe(response);
  });
  return new Promise((resolve) => {
    server.listen(0, '127.0.0.1', () => {
      const { port } = server.address();
      resolve({ url: `http://127.0.0.1:${port}${SUBFOLDER}`, close: () => new Promise((done) => server.close(done)) });
    });
  });
}
