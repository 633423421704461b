import { freePort, startShore } from '../oracle/brokers.mjs';

/** Starts a broker with `--http`. Its method `call` sends a request to that port: a POST if it has a body. */
export async function startWithHttp(options = []) {
  const port = await freePort();
  const broker = await startShore({}, ['--http', port, '--http-auth', 'test:test', ...options]);
  const call = async (path, body) => {
    const headers = { Authorization: `Basic ${btoa('test:test')}` };
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: body ? 'POST' : 'GET', body, headers });
    if (!response.ok) throw new Error(`${body ?? path}: ${await response.text()}`);
    return response.json();
  };
  return { ...broker, call };
}
