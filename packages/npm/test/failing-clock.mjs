// Import this before the package, which keeps the `performance.now` that it finds.

const now = performance.now.bind(performance);
let fails = false;

performance.now = () => {
  if (!fails) return now();
  fails = false;
  throw new Error('no clock');
};

export function failNextClockReading() {
  fails = true;
}
