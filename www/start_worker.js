// Defines `startWorker()`, which returns a worker for the cluster and the events that it has sent so far. The first worker
// starts before anything else loads, because the cluster takes longer to start than the UI.
{
  const url = new URL('worker_loader.js', document.currentScript.src);
  const spawn = () => {
    const worker = new Worker(url);
    const events = [];
    worker.onmessage = worker.onerror = (event) => events.push(event);
    return { worker, events };
  };
  const unclaimed = [spawn()];
  globalThis.startWorker = () => unclaimed.pop() ?? spawn();
}
