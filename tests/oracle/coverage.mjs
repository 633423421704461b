// Checks that the transcripts cover every advertised version of every API.

/**
 * @param {Record<number, [number, number]>} versions  the first and last advertised version of each API key
 * @param {Record<string, {key: number}>} apis
 * @param {Iterable<{label: string, response: unknown}[] | Error>} played  the responses to each transcript
 * @returns {string[]} the APIs and versions without a response in any transcript
 */
export function uncovered(versions, apis, played) {
  const covered = new Set();
  for (const responses of played) {
    if (responses instanceof Error) continue;
    for (const { label, response } of responses) {
      if (typeof response === 'object') covered.add(label.split(' ', 2).join(' '));
    }
  }
  const nameOf = (key) => Object.values(apis).find((api) => api.key === key)?.name ?? `API ${key}`;
  return Object.entries(versions).flatMap(([key, [min, max]]) =>
    Array.from({ length: max - min + 1 }, (_, index) => `${nameOf(Number(key))} ${min + index}`).filter(
      (one) => !covered.has(one),
    ),
  );
}
