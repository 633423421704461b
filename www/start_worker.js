// Defines `startWorker()`, which returns a worker for the cluster and the events that it has sent so far. The first
// worker starts before anything else loads, because the cluster takes longer to start than the UI.
{
  const url = new URL('worker_loader.js', document.currentScript.src);
  const spawn = () => {
    const worker = new Worker(url, { type: 'module' });
    const events = [];
    worker.onmessage = worker.onerror = (event) => events.push(event);
    return { worker, events };
  };
  const unclaimed = [];
  // An embedded page loads no wasm until the visitor clicks.
  if (!new URLSearchParams(location.search).has('embed')) {
    unclaimed.push(spawn());
    const href = new URL('app_bg.wasm', url);
    const preload = { rel: 'preload', as: 'fetch', type: 'application/wasm', crossOrigin: '', href };
    document.head.append(Object.assign(document.createElement('link'), preload));
  }
  globalThis.startWorker = () => unclaimed.pop() ?? spawn();
}
