// The moves of the random user. A move starts on the stage of the tab's project, and updates the model.
import { readFileSync } from 'node:fs';
import { add, editor, pane, run, waitForOutput } from '../editor.mjs';
import {
  addConsumer,
  addProducer,
  addTopic,
  chooseInAdd,
  chooseInCluster,
  chooseInProject,
  dialog,
  downloadBy,
  fill,
  openProjectFile,
  projectMenu,
  rows,
  showEditor,
  showTab,
  toolbar,
  until,
  waitForDialogClose,
} from '../page.mjs';
import { button, follow, newProject, scenario } from './user.mjs';

/**
 * The weight of each move, and its function. That gets the user, and `pick`, which returns the item of a list that the
 * step has chosen. A move that leaves the Sandbox has the URL at which a new tab starts instead.
 */
export const MOVES = {
  new: { weight: 1, play: createProject },
  example: { weight: 1, play: openExample },
  duplicate: { weight: 1, play: duplicateProject },
  rename: { weight: 1, play: (user) => user.rename() },
  open: { weight: 2, play: openProject },
  delete: { weight: 4, play: deleteProject },
  undo: { weight: 1, play: restoreProject },
  learn: { weight: 4, play: showLearn, leavesFor: 'learn/' },
  reload: { weight: 3, play: reload },
  file: { weight: 2, play: saveAndOpenFile },
  link: { weight: 2, play: (user, pick) => pick([followLink, followLink, followLinkToRun])(user, pick) },
  topic: { weight: 2, play: (user, pick) => createTopic(user, pick(user.project.clusters), pick([1, 2, 3])) },
  record: { weight: 2, play: sendRecord },
  producer: { weight: 1, play: (user, pick) => startProducer(user, pick(user.project.clusters), pick(CODECS)) },
  consumer: { weight: 1, play: startConsumer },
  terminal: { weight: 2, play: useTerminal },
  javascript: { weight: 2, play: (user) => runSample(user, SAMPLES.kafkajs) },
  python: { weight: 2, play: (user, pick) => runSample(user, pick([SAMPLES.confluentKafka, SAMPLES.kafkaPython])) },
  west: { weight: 2, play: addSecondCluster },
  compare: { weight: 2, play: runComparison },
  compareRun: { weight: 2, play: compareRun },
  rewind: { weight: 2, play: rewind },
  newRun: { weight: 1, play: startNewRun },
};

/** The titles of examples, with their producer. */
const EXAMPLES = [
  ['Leader failover', ['add-producer', 'name=shop']],
  ['Log compaction', ['add-producer', 'name=forms']],
  ['Share group queue', ['add-producer', 'name=office']],
];

const CODECS = ['gzip', 'lz4', 'zstd'];

/** The editor's producers, with the number of records that they send. */
const SAMPLES = {
  kafkajs: { label: 'Producer', file: 'producer.ts', records: 1 },
  confluentKafka: { label: 'Python: producer (confluent-kafka)', file: 'producer.py', records: 3 },
  kafkaPython: { label: 'Python: producer (kafka-python)', file: 'send.py', records: 3 },
};

// Projects

function createProject(user) {
  return user.addProject(newProject(), () => chooseInProject(user.page, 'New'));
}

async function openExample(user, pick) {
  const [title, part] = pick(EXAMPLES);
  await button(user.page, 'Examples').click();
  await user.addProject(newProject({ setUp: [part] }), () => button(dialog(user.page), RegExp(`^${title}`)).click());
}

function duplicateProject(user) {
  return user.addProject(user.project, () => chooseInProject(user.page, 'Duplicate'));
}

async function openProject(user, pick) {
  const project = pick(user.liveProjects.filter((other) => other !== user.project));
  if (project) await switchProject(user, project);
}

export async function switchProject(user, project) {
  await user.showProjects();
  await leaveProject(user, () => button(dialog(user.page), `Open: ${project.name}`).click());
  await user.enter(project);
}

async function deleteProject(user) {
  await leaveProject(user, () => chooseInProject(user.page, 'Delete'));
  user.project.isDeleted = true;
  await user.enter();
}

async function leaveProject(user, action) {
  await action();
  await until(async () => !(await projectMenu(user.page).allInnerTexts()).includes(user.project.name));
}

async function restoreProject(user, pick) {
  const project = pick(user.projects.filter(({ isDeleted }) => isDeleted));
  if (!project) return;
  await user.showProjects();
  await button(dialog(user.page), `Undo: ${project.name}`).click();
  await button(dialog(user.page), `Open: ${project.name}`).waitFor();
  await user.closeDialog();
  // A tab that had this project may or may not have left it by now.
  const restored = { ...project, isDeleted: false };
  user.projects[user.projects.indexOf(project)] = restored;
  await switchProject(user, restored);
}

async function saveAndOpenFile(user) {
  const script = await user.readSetUp();
  const file = await downloadBy(user.page, () => chooseInProject(user.page, 'Save as a file'));
  await user.addProject(user.project, () => openProjectFile(user.page, file));
  await user.checkSetUp('A set-up survives a file', script);
}

/** Opens a link to the set-up, and either keeps its cluster as a project or leaves it. */
async function followLink(user, pick) {
  const { clusters, topics, setUp } = user.project;
  const linked = newProject({ clusters, topics: withoutRecords(topics), setUp });
  const script = await user.readSetUp();
  await user.page.goto(await user.readLink('Link to a new cluster'));
  const keep = button(user.page, 'Open in the sandbox');
  await keep.waitFor();
  await user.checkSetUp('A set-up survives a link', script);
  await user.checkCluster(linked);
  if (pick([true, false])) return user.addProject(linked, () => keep.click());
  await leaveLink(user);
}

async function followLinkToRun(user) {
  const { page } = user;
  await button(page.getByRole('banner'), 'Share').click();
  await dialog(page).getByLabel('Link to a new cluster').waitFor();
  const field = dialog(page).getByLabel('Link to this run');
  // A long run has no link.
  const link = (await field.isVisible()) && (await field.inputValue());
  await user.closeDialog();
  if (!link) return;
  await page.goto(link);
  await page.getByText(/^Replayed the run/).waitFor();
  await user.checkCluster(user.project);
  await leaveLink(user);
}

async function leaveLink(user) {
  // A link has no way back to the Sandbox in the navigation.
  await chooseInCluster(user.page, 'Discard, and go to my sandbox');
  await button(user.page, 'Open in the sandbox').waitFor({ state: 'detached' });
  await user.enter();
}

const withoutRecords = (topics) => topics.map((topic) => ({ ...topic, records: topic.records === null ? null : 0 }));

// Navigation and time

async function showLearn({ page }) {
  await follow(page, 'Learn');
  await toolbar(page).waitFor({ state: 'detached' });
}

async function reload(user, pick) {
  const cluster = user.project.clusters.at(-1);
  const isInTopics = pick([false, true]);
  await user.showCluster(cluster);
  if (isInTopics) await follow(user.page, 'Topics');
  await user.page.reload();
  if (isInTopics) await user.checkTopics(cluster);
  await user.enter();
}

/** Looks at the start of the run, and comes back with the time bar or with a reload. */
async function rewind(user, pick) {
  const { page } = user;
  const timeBar = page.getByRole('slider', { name: 'Time' });
  const fork = button(page, 'Fork from here');
  // After a reload, the page first rebuilds the history.
  await page.getByText('Rebuilding the history').waitFor({ state: 'detached' });
  await until(async () => {
    await timeBar.press('Home');
    return fork.isVisible();
  });
  if (pick([false, true])) await page.reload();
  else await timeBar.press('End');
  await fork.waitFor({ state: 'hidden' });
  await user.enter();
}

async function startNewRun(user) {
  const script = await user.readSetUp();
  const before = await currentRun(user.page);
  await chooseInCluster(user.page, 'New run with this set-up');
  await until(async () => (await currentRun(user.page)) !== before);
  await user.checkSetUp('A set-up survives a new run', script);
  user.project.topics = withoutRecords(user.project.topics);
}

async function currentRun(page) {
  await openDrawer(page, 'Runs');
  return (await rows(page).filter({ hasText: 'On the stage' }).innerText()).match(/Run (\d+)/)[1];
}

/** A click on the selected tab can close the drawer. */
async function openDrawer(page, name) {
  const isSelected = await page.getByRole('tab', { name, exact: true, selected: true }).isVisible();
  const isOpen = await page.getByRole('button', { name: 'Drawer', exact: true, expanded: true }).isVisible();
  if (!isSelected || !isOpen) await showTab(page, name);
}

// Dialogs

async function createTopic(user, cluster, partitions) {
  const topic = { name: `t${user.nextNumber()}`, cluster, partitions, records: 0 };
  await user.showCluster(cluster);
  await addTopic(user.page, topic.name, partitions);
  user.project.topics.push(topic);
  return topic;
}

/** Shows a cluster, and returns a topic of it that has no simulated producer. */
async function findOrCreateTopic(user, cluster) {
  await user.showCluster(cluster);
  const topic = user.project.topics.findLast((it) => it.cluster === cluster && it.records !== null);
  return topic ?? createTopic(user, cluster, 1);
}

async function sendRecord(user, pick) {
  const topic = await findOrCreateTopic(user, pick(user.project.clusters));
  await chooseInAdd(user.page, 'Record');
  await dialog(user.page)
    .getByLabel(/^Topic/)
    .selectOption(topic.name);
  await fill(user.page, { Value: 'by hand' }, 'Send');
  await waitForDialogClose(user.page);
  topic.records += 1;
}

async function startProducer(user, cluster, compression) {
  const topic = await findOrCreateTopic(user, cluster);
  await addProducer(user.page, topic.name, { 'Records per second': '1' }, { Compression: compression });
  topic.records = null;
  user.project.setUp.push(['add-producer', `topic=${topic.name}`, `compression=${compression}`, ...address(topic)]);
}

const address = ({ cluster }) => (cluster === 'west' ? ['cluster=west'] : []);

async function startConsumer(user, pick) {
  const topic = await findOrCreateTopic(user, pick(user.project.clusters));
  const number = user.nextNumber();
  await addConsumer(user.page, { Group: `g${number}`, 'Max poll records': `${number}` }, { Topic: topic.name });
  user.project.setUp.push([
    `group=g${number}`,
    `topics=${topic.name}`,
    `max-poll-records=${number}`,
    ...address(topic),
  ]);
}

async function addSecondCluster(user) {
  if (user.project.clusters.length === 1) {
    await chooseInAdd(user.page, 'Second cluster');
    await fill(user.page, { 'Its brokers': '1' }, 'Add');
    await waitForDialogClose(user.page);
    user.project.clusters.push('west');
    user.project.setUp.push(['add-cluster', 'name=west', 'brokers=1']);
  }
  await createTopic(user, 'west', 1);
}

// The terminal and the editor

async function useTerminal(user, pick) {
  const { page, project } = user;
  const topic = await findOrCreateTopic(user, 'east');
  const number = user.nextNumber();
  const alter = (entity, name) => {
    const config = `${name}=${2_000_000 + number}`;
    project.setUp = [...project.setUp.filter(([first]) => !first.startsWith(`${name}=`)), [config]];
    return `kafka-configs --alter ${entity} --add-config ${config}`;
  };
  const command = pick([
    () => alter(`--entity-type topics --entity-name ${topic.name}`, 'max.message.bytes'),
    () => alter('--entity-type brokers --entity-default', 'message.max.bytes'),
    () => {
      topic.records += 1;
      return `echo typed | kafka-console-producer --topic ${topic.name}`;
    },
  ])();
  await openDrawer(page, 'Terminal');
  const prompt = page.getByRole('textbox', { name: 'Command in terminal 1' });
  await prompt.fill(`${command} --bootstrap-server localhost:9092; echo status ${number} is $?`);
  await prompt.press('Enter');
  await page.getByRole('log', { name: 'Output of terminal 1' }).getByText(`status ${number} is 0`).waitFor();
}

/** Runs a sample of the editor, with another topic and with a word by which its records can be found. */
async function runSample(user, { label, file, records }) {
  const { page } = user;
  const topic = await findOrCreateTopic(user, 'east');
  const word = `word${user.nextNumber()}x`;
  const sample = readFileSync(new URL(`../../../editor/samples/${file}`, import.meta.url), 'utf8');
  const source = sample.replace(/orders|quickstart-events/, topic.name).replace(/alice|hi there/, word);
  await showEditor(page);
  await editor(page).waitFor();
  await add(page, label);
  await run(page, source);
  await waitForOutput(page, /^Finished/);
  user.project.programs[await pane(page).getByRole('heading', { level: 2 }).innerText()] = source;
  topic.records += records;
  await button(toolbar(page), 'Code').click();

  await openDrawer(page, 'Records');
  await page.getByRole('searchbox', { name: 'Filter records' }).fill(word);
  const readOutcomes = async () => {
    const outcomes = await rows(page).filter({ hasText: word }).getByRole('button').allInnerTexts();
    return outcomes.map((outcome) => outcome.replace(/^(Acknowledged, after|Retried, stored once).*/, 'Acknowledged'));
  };
  const rule = "A program's acknowledged records are shown as acknowledged";
  await user.expect(rule, readOutcomes, Array(records).fill('Acknowledged'));
}

// Compare

async function runComparison(user) {
  const { page, project } = user;
  const { comparison } = project;
  // Compare needs a producer in the first cluster.
  const hasProducer = project.setUp.some((words) => words[0] === 'add-producer' && !words.includes('cluster=west'));
  if (!hasProducer) await startProducer(user, 'east', 'lz4');
  await user.showComparison();
  const followStage = button(scenario(page), 'Follow the stage');
  if (await followStage.isVisible()) {
    await followStage.click();
    await user.showComparison();
  }
  comparison.variant = `linger.ms=${100 + user.nextNumber()}`;
  await page.getByLabel('Variant A', { exact: true }).fill(comparison.variant);
  comparison.times.push(`0:${20 + comparison.times.length}`);
  await button(page, 'Add a step').click();
  await fill(page, { Time: comparison.times.at(-1), Action: 'slow-disk node=1 latency=40ms' }, 'Add');
  await waitForDialogClose(page);
  await button(page, 'Edit the end').click();
  await fill(page, { Time: '0:35' }, 'Change');
  await page.getByLabel('Runs of each variant').selectOption('1');
  await button(scenario(page), /^Run( again)?$/).click();
  const topics = project.topics.map((topic) => ['create-topic', `name=${topic.name}`, ...address(topic)]);
  await user.checkSetUp('A set-up survives Compare', [...project.setUp, ...topics], 'Link to this comparison');
  await button(page, 'Run again').waitFor();
}

/** A run becomes a new comparison. If the user deletes that, the earlier one must be as it was. */
async function compareRun(user, pick) {
  const { page } = user;
  await button(page, `Compare: run ${await currentRun(page)}`).click();
  await scenario(page).waitFor();
  if (pick([true, false])) {
    user.project.comparison = { times: [], variant: '' };
    return;
  }
  await button(scenario(page), /^Comparison \d+$/).click();
  await page.getByRole('menuitem', { name: 'Delete' }).click();
  await button(dialog(page), 'Delete').click();
  await waitForDialogClose(page);
}
