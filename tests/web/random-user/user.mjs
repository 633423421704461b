// The user's two tabs, the model of what the user has made, and the checks that compare the page with the model.
import assert from 'node:assert/strict';
import { inspect, isDeepStrictEqual } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { editor, pane } from '../editor.mjs';
import {
  chooseInProject,
  dialog,
  fill,
  projectMenu,
  SANDBOX,
  showEditor,
  toolbar,
  until,
  waitForDialogClose,
  waitForProject,
} from '../page.mjs';

/** The page makes a project with this name when the last one is deleted. */
const DEFAULT_NAME = 'My cluster';
const GZIP_MAGIC = 0x1f;

export const button = (within, name) => within.getByRole('button', { name, exact: true });
export const scenario = (page) => page.getByRole('region', { name: 'Scenario' });
export const follow = (page, name) =>
  page.locator('.site-nav, .view-switch').getByRole('link', { name, exact: true }).click();

/** The model of a project. */
export const newProject = (fields) => ({
  name: '',
  isDeleted: false,
  clusters: ['east'],
  /** The user's topics: `{ name, cluster, partitions, records }`. `records` is null if a producer keeps adding some. */
  topics: [],
  /** For each part of the set-up, words that one line of its script must have. */
  setUp: [],
  /** The sources of the user's programs, by file name. */
  programs: {},
  /** The times of the steps that the user has written in Compare, and the text of variant A. */
  comparison: { times: [], variant: '' },
  ...fields,
});

/** The page contradicts the model. */
export class Violation extends Error {
  constructor(rule, actual, expected) {
    super(`${rule}\nexpected: ${inspect(expected)}\nactual: ${inspect(actual)}`);
    this.rule = rule;
  }
}

export class User {
  projects = [newProject({ name: 'My first cluster', setUp: [['add-producer', 'name=shop']] })];
  errors = [];
  #tabs = {};
  #tab;
  #count = 0;

  /** `patience` is how many milliseconds the page may take to agree with the model. */
  constructor(context, patience) {
    this.context = context;
    this.patience = patience;
  }

  get page() {
    return this.#tab.page;
  }

  get project() {
    return this.#tab.project;
  }

  get liveProjects() {
    return this.projects.filter(({ isDeleted }) => !isDeleted);
  }

  /** A number for names and values, which no earlier step has used. */
  nextNumber() {
    this.#count += 1;
    return this.#count;
  }

  /** A tab that is not open yet starts at `url`. */
  async switchTo(name, url = SANDBOX) {
    if (!this.#tabs[name]) {
      const page = await this.context.newPage();
      page.on('pageerror', (error) => this.errors.push(error.message));
      page.on('console', (message) => message.type() === 'error' && this.errors.push(message.text()));
      await page.goto(url);
      this.#tabs[name] = { page };
    }
    this.#tab = this.#tabs[name];
    await this.page.bringToFront();
  }

  /** Waits until `read` returns the expected value. */
  async expect(rule, read, expected) {
    let actual;
    const agrees = async () => {
      actual = await read();
      return isDeepStrictEqual(actual, expected);
    };
    await until(agrees, this.patience).catch((error) => {
      throw error instanceof assert.AssertionError ? new Violation(rule, actual, expected) : error;
    });
  }

  /** Shows the stage of the tab's project. A new tab, or one whose project was deleted, may get any other project. */
  async enter(project = this.project) {
    const { page } = this;
    if (!(await page.locator('.stage-region:visible, .compare').first().isVisible())) await follow(page, 'Sandbox');
    const state = page.getByRole('banner').getByText(/^(Running|Paused)$/);
    const takeOver = button(page, 'Take over');
    const start = async () => {
      await state.or(takeOver).waitFor();
      if (await takeOver.isVisible()) await takeOver.click();
      await state.or(takeOver).waitFor();
    };
    await start();

    const allowed = project?.isDeleted === false ? [project.name] : [DEFAULT_NAME, ...names(this.liveProjects)];
    let name;
    const readName = async () => {
      // The cluster that has started can be that of the project that the tab is leaving.
      await start();
      [name = 'a project without a name'] = await projectMenu(page).allInnerTexts();
      return allowed.includes(name) ? allowed : name;
    };
    await this.expect('A tab works in its project, and never in a deleted one', readName, allowed);
    this.#tab.project = this.liveProjects.find((known) => known.name === name);
    if (!this.project) {
      // The model tells projects apart by their names, and this one can occur again.
      this.#tab.project = newProject();
      this.projects.push(this.project);
      await this.rename();
    }
    await this.showCluster('east');
  }

  /** Adds the project that `create` makes the page open. */
  async addProject(model, create) {
    const known = names(this.projects);
    await create();
    const readNewName = async () => (await projectMenu(this.page).allInnerTexts()).find((it) => !known.includes(it));
    const project = { ...structuredClone(model), name: await until(readNewName) };
    this.projects.push(project);
    await this.enter(project);
  }

  async rename() {
    this.project.name = `Project ${this.nextNumber()}`;
    await chooseInProject(this.page, 'Rename');
    await fill(this.page, { Name: this.project.name }, 'Rename');
    await waitForProject(this.page, this.project.name);
  }

  async showCluster(cluster, project = this.project) {
    const choice = button(toolbar(this.page), project.clusters.length > 1 ? cluster : 'Brokers');
    await until(async () => {
      if ((await choice.getAttribute('aria-pressed')) === 'true') return true;
      await choice.click();
    });
  }

  async showComparison() {
    await button(toolbar(this.page), 'Compare').click();
    await scenario(this.page).waitFor();
    // The page pauses the stage after it has asked for its set-up.
    await this.page.getByRole('banner').getByText('Paused').waitFor();
  }

  async showProjects() {
    await projectMenu(this.page).click();
    await this.page.getByRole('menuitem', { name: /^All (\d+ )?projects$/ }).click();
    await dialog(this.page).waitFor();
  }

  async closeDialog() {
    await this.page.keyboard.press('Escape');
    await waitForDialogClose(this.page);
  }

  /** Reads the first link of the dialog Share that has this label. */
  async readLink(label) {
    await button(this.page.getByRole('banner'), 'Share').click();
    const link = await dialog(this.page).getByLabel(label).first().inputValue();
    await this.closeDialog();
    return link;
  }

  /** Checks all that the model knows about the tab's project. */
  async checkProject() {
    await this.checkComparison();
    await this.checkPrograms();
    await this.checkCluster(this.project);
  }

  async checkCluster(project) {
    await this.checkSetUp('A link has the whole set-up', project.setUp);
    for (const cluster of project.clusters) {
      await this.showCluster(cluster, project);
      await follow(this.page, 'Topics');
      await this.checkTopics(cluster, project);
      await this.page.goBack();
    }
    await this.showCluster('east', project);
  }

  /** The script in a link, with the words of each action. */
  async readSetUp(label = 'Link to a new cluster') {
    const bytes = Buffer.from((await this.readLink(label)).match(/shared\/\d+\/([\w-]+)/)[1], 'base64url');
    const script = (bytes[0] === GZIP_MAGIC ? gunzipSync(bytes) : bytes).toString();
    const actions = script.split('\n').filter((line) => line && !line.startsWith('#'));
    return actions.map((line) => line.split(' ').filter((word) => !word.startsWith('@')));
  }

  async checkSetUp(rule, parts, label) {
    const readMissing = async () => {
      const actions = await this.readSetUp(label);
      // The key of a config has a prefix.
      const has = (action, word) => action.some((it) => it === word || it.endsWith(`.${word}`));
      const missing = parts.filter((words) => !actions.some((action) => words.every((word) => has(action, word))));
      return missing.length > 0 ? { missing, script: actions.map((words) => words.join(' ')) } : 'all parts';
    };
    await this.expect(rule, readMissing, 'all parts');
  }

  /** Compares the screen Topics with the model. The names of the user's topics are `t` and a number. */
  async checkTopics(cluster, { topics } = this.project) {
    const region = this.page.getByRole('region', { name: 'Topics', exact: true });
    await region.waitFor();
    const own = topics.filter((topic) => topic.cluster === cluster);
    const read = async () => {
      const texts = await region.getByRole('row', { name: /^t\d+ / }).allInnerTexts();
      const describe = ([name, partitions, records]) => {
        const isGrowing = own.find((topic) => topic.name === name)?.records === null;
        return { name, cluster, partitions: Number(partitions), records: isGrowing ? null : Number(records) };
      };
      return new Set(texts.map((text) => describe(text.trim().split(/\s+/))));
    };
    await this.expect('A cluster has the topics and the records that the user has made', read, new Set(own));
  }

  async checkPrograms() {
    const programs = Object.entries(this.project.programs);
    if (programs.length === 0) return;
    await showEditor(this.page);
    await editor(this.page).waitFor();
    const words = (text) => text.trim().split(/\s+/).join(' ');
    for (const [name, source] of programs) {
      const file = button(pane(this.page), name);
      const read = async () => {
        if (!(await file.isVisible())) return `no file ${name}`;
        await file.click();
        return words(await editor(this.page).innerText());
      };
      await this.expect('A project keeps its programs', read, words(source));
    }
    await button(toolbar(this.page), 'Code').click();
  }

  async checkComparison() {
    const { comparison } = this.project;
    if (!comparison.variant) return;
    await this.showComparison();
    const read = async () => ({
      // The first time is the start of the producers, and the last one is the end.
      times: (await scenario(this.page).getByRole('time').allInnerTexts()).slice(1, -1),
      variant: await this.page.getByLabel('Variant A', { exact: true }).inputValue(),
    });
    await this.expect('Compare keeps the steps and the variants that the user has written', read, comparison);
    await this.showCluster('east');
  }

  async checkList() {
    await this.showProjects();
    const read = async () => {
      const texts = await dialog(this.page).getByRole('row').allInnerTexts();
      const cells = texts.slice(1).map((text) => text.split('\t').map((cell) => cell.trim()));
      // The other tab can have made a project that the model does not know yet.
      const known = cells.filter(([name]) => name !== DEFAULT_NAME);
      return new Set(known.map(([name, opened]) => ({ name, isDeleted: opened === 'deleted' })));
    };
    const expected = new Set(this.projects.map(({ name, isDeleted }) => ({ name, isDeleted })));
    await this.expect('The list has all projects', read, expected);
    await this.closeDialog();
  }
}

const names = (projects) => projects.map(({ name }) => name);
