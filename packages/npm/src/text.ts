export function plural(count: number, noun: string): string {
  return count === 1 ? `1 ${noun}` : `${count} ${noun}s`;
}

export function formatSeconds(millis: number): string {
  return `${(millis / 1_000).toFixed(1)} s`;
}
