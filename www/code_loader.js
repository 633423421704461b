// Loads the editor when it is first used, so that a first visit does not download it.
import { assetUrl } from './assets.js';
import { whyNoPython } from './python.js';

const NOT_LOADED = 'The editor cannot be loaded. Check the connection, and reload the page.';
let bundle;
let cluster;
let lesson = [undefined, []];
let applications = [];
let current;
const topologyPane = Object.assign(document.createElement('div'), { className: 'topology-pane stack', tabIndex: 0 });
const load = async () => {
  bundle = await import(assetUrl('editor/pane.js'));
  bundle.setCluster(cluster);
  current = bundle.paneOf(...lesson);
  current.setApplications(applications);
  return current;
};
/** The programs that terminals have started, by process id. */
const runs = new Map();

export const editorPane = {
  setCluster(worker) {
    cluster = worker;
    bundle?.setCluster(worker);
  },
  setLesson(name, programs, systems) {
    lesson = [name, programs, systems];
    current = undefined;
    applications = [];
  },
  discardTemporary: () => bundle?.discardTemporary(),
  temporaryPrograms: () => bundle?.temporaryPrograms(lesson[0]),
  topologyPane: () => topologyPane,
  setApplications(all) {
    applications = all;
    current?.setApplications(all);
  },
  showTopology(id, replaces) {
    // `show` reports a failure to load.
    load().then(
      (shown) => shown.showTopology(id, replaces),
      () => {},
    );
  },
  markLines(selected, error) {
    current?.markLines(selected, error);
  },
  showError(line, movesCaret) {
    current?.showError(line, movesCaret);
  },
  whyNoPython,
  /** Opens a program in the editor, and runs it. Its output begins with `note`. */
  runProgram(name, source, note) {
    // `show` reports a failure to load.
    load().then(
      (shown) => shown.runProgram(name, source, note),
      () => {},
    );
  },
  /** Returns a function that stops the test. */
  startTest(challenge, file, numbers, onUpdate) {
    const started = import(assetUrl('editor/pane.js')).then(
      (loaded) => loaded.startTest(challenge, file, [...numbers], onUpdate),
      () => onUpdate('its code could not be loaded; check the connection'),
    );
    return async () => (await started)?.();
  },
  reset(name) {
    // Saved programs must be reset even if their editor has not been opened since the last reload.
    if (name === lesson[0] && lesson[1].length > 0) {
      load().then(
        (shown) => shown.reset(),
        () => {},
      );
    }
  },
  async show(container) {
    const showMessage = (textContent) =>
      container.replaceChildren(Object.assign(document.createElement('p'), { textContent }));
    showMessage('Loading the editor');
    const shown = await load().catch(() => showMessage(NOT_LOADED));
    if (shown && container.isConnected) container.replaceChildren(...shown.elements);
  },
  runFile(process, command, onOutput) {
    runs.set(
      process,
      load().then(
        (shown) => shown.runInTerminal(command, onOutput),
        () => onOutput(NOT_LOADED, true, 1),
      ),
    );
  },
  async stopFile(process) {
    (await runs.get(process))?.stop();
    runs.delete(process);
  },
};
