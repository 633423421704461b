// Loads the Code tab when it is first shown, so that a first visit does not download it.
{
  let tab;
  let cluster;
  globalThis.codeTab = {
    setCluster(worker) {
      cluster = worker;
      tab?.setCluster(worker);
    },
    async show(place, lesson, samples) {
      const say = (textContent) => place.replaceChildren(Object.assign(document.createElement('p'), { textContent }));
      say('Loading the editor');
      try {
        tab = await import('./code/tab.js');
      } catch {
        return say('The editor cannot be loaded. Check the connection, and reload the page.');
      }
      tab.setCluster(cluster);
      if (place.isConnected) tab.show(place, lesson, samples);
    },
  };
}
