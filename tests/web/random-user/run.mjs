// Generates, plays and shrinks runs. A run is a list of steps. The step `B.topic.4` makes the move `topic` in tab B, and
// its number decides the choices of that move. Every list of steps is valid, so shrinking can remove any of them.
import { MOVES, switchProject } from './moves.mjs';
import { button, User, Violation } from './user.mjs';

const STEPS = 12;
/** Lists of one, two and three items divide this evenly. */
const CHOICES = 6;
const PATIENCE_MILLIS = 60_000;
/** Most attempts fail, and each would otherwise wait for a minute. */
const SHRINKING_PATIENCE_MILLIS = 5_000;

export function generate(seed) {
  const below = randomNumbers(seed);
  // With half of the moves, the same few features meet more often.
  const enabled = Object.entries(MOVES).filter(() => below(2) === 0);
  const urn = enabled.flatMap(([name, { weight }]) => Array(weight).fill(name));
  let tab = 'A';
  return Array.from({ length: STEPS }, () => {
    const move = urn[below(urn.length)];
    const step = `${tab}.${move}.${below(CHOICES)}`;
    if (MOVES[move].leavesFor || below(4) === 0) tab = tab === 'A' ? 'B' : 'A';
    return step;
  });
}

/** Mulberry32. Returns a function that returns an integer below its argument. */
function randomNumbers(seed) {
  let state = seed;
  return (limit) => {
    state = (state + 0x6d2b79f5) | 0;
    let bits = Math.imul(state ^ (state >>> 15), state | 1);
    bits ^= bits + Math.imul(bits ^ (bits >>> 7), bits | 61);
    return ((bits ^ (bits >>> 14)) >>> 0) % limit;
  };
}

/** Plays steps with empty storage. If that fails, returns the error and the steps up to it. */
export async function play(site, steps, patience = PATIENCE_MILLIS) {
  await site.clear();
  const user = new User(site.context, patience);
  const played = [];
  try {
    for (const step of steps) {
      played.push(step);
      await playStep(user, step);
      if (user.errors.length > 0) throw new Violation('The page reports no errors', user.errors, []);
    }
    await checkOtherProjects(user);
  } catch (error) {
    return { error, steps: played };
  }
}

async function playStep(user, step) {
  const [tab, name, choice] = step.split('.');
  const move = MOVES[name];
  await user.switchTo(tab, move.leavesFor);
  if (move.leavesFor) return move.play(user);
  await user.enter();
  if (await button(user.page, 'Play').isVisible()) await button(user.page, 'Play').click();
  await move.play(user, (items) => items[choice % items.length]);
  await user.showCluster('east');
  await user.checkProject();
}

async function checkOtherProjects(user) {
  await user.enter();
  await user.checkList();
  for (const project of user.liveProjects.filter((other) => other !== user.project)) {
    await switchProject(user, project);
    await user.checkProject();
  }
}

/** Removes ever smaller groups of steps, as long as the run fails in the same way. */
export async function shrink(site, failure) {
  const kind = ({ error }) => error.rule ?? error.message.split('\n')[0];
  const isSame = (other) => other && kind(other) === kind(failure);
  let smallest = failure;
  for (let size = Math.ceil(failure.steps.length / 3); size > 0; size = Math.floor(size / 2)) {
    for (let start = 0; start + size <= smallest.steps.length && size < smallest.steps.length;) {
      const attempt = await play(site, smallest.steps.toSpliced(start, size), SHRINKING_PATIENCE_MILLIS);
      if (isSame(attempt)) smallest = attempt;
      else start += size;
    }
  }
  // With little patience, a slow page can look like a wrong one.
  return smallest !== failure && isSame(await play(site, smallest.steps)) ? smallest : failure;
}
