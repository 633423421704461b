// Compares two lists of responses field by field, and marks the differences that explained.mjs allows.
import { EXPLAINED } from './explained.mjs';
import { line } from './notation.mjs';

/** @typedef {{label: string, path: string, kafka: unknown, ours: unknown, explained?: string}} Difference */

/** @returns {Difference[]} */
export function compare(kafka, ours) {
  const all = [];
  for (let at = 0; at < Math.max(kafka.length, ours.length); at += 1) {
    const theirs = kafka[at];
    const mine = ours[at];
    if (theirs?.label !== mine?.label) {
      return [...all, { at, label: theirs?.label ?? mine.label, path: '', kafka: theirs?.label, ours: mine?.label }];
    }
    const found = [];
    differences(theirs.response, mine.response, '', found);
    for (const { path, ...values } of found) {
      all.push(explain({ at, label: theirs.label, path, ...values, responses: [theirs.response, mine.response] }));
    }
  }
  return all;
}

function differences(kafka, ours, path, found) {
  // A field that is absent has its default value, which may be an empty string: that is not null.
  if ((kafka === undefined) === (ours === undefined) && line(kafka) === line(ours)) return;
  const isScalar = (value) => value === null || typeof value !== 'object' || Buffer.isBuffer(value);
  if (isScalar(kafka) || isScalar(ours) || Array.isArray(kafka) !== Array.isArray(ours)) {
    return void found.push({ path, kafka, ours });
  }
  if (Array.isArray(kafka) && kafka.length !== ours.length) return void found.push({ path, kafka, ours });
  for (const key of new Set([...Object.keys(kafka), ...Object.keys(ours)])) {
    differences(kafka[key], ours[key], path === '' ? key : `${path}.${key}`, found);
  }
}

function explain(difference) {
  const by = EXPLAINED.find(
    ({ request, path, when }) =>
      request.test(difference.label) &&
      path.test(difference.path) &&
      (!when || when(difference.kafka, difference.ours)),
  );
  return by ? { ...difference, explained: by.name } : difference;
}

export function format({ at, label, path, kafka, ours }) {
  const short = (value) => {
    const text = value === undefined ? '(missing or default)' : line(value);
    return text.length > 600 ? `${text.slice(0, 600)}…` : text;
  };
  return `  ${at + 1}. ${label}  ${path}\n      kafka ${short(kafka)}\n      ours  ${short(ours)}`;
}
