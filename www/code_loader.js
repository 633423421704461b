// Loads the Code tab when it is first shown, so that a first visit does not download it.
{
  let tab;
  let cluster;
  globalThis.codeTab = {
    setCluster(worker) {
      cluster = worker;
      tab?.setCluster(worker);
    },
    reset(lesson) {
      tab?.reset(lesson);
    },
    async show(container, lesson, programs) {
      const showMessage = (textContent) => container.replaceChildren(Object.assign(document.createElement('p'), { textContent }));
      showMessage('Loading the editor');
      try {
        tab = await import('./code/tab.js');
      } catch {
        return showMessage('The editor cannot be loaded. Check the connection, and reload the page.');
      }
      tab.setCluster(cluster);
      if (container.isConnected) tab.show(container, lesson, programs);
    },
  };
}
