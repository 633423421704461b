// Keeps the keyboard focus near its place. A control often vanishes or becomes disabled when it has done its work, and
// the browser would then send the focus back to the top of the page.

/** The UI moves the focus itself within a frame, so this check comes after that. */
const CHECK_INTERVAL_MS = 200;

/** The element that the keyboard has focused last, followed by its ancestors. */
let path = [];

addEventListener('focusin', (event) => {
  path = event.target.matches(':focus-visible') ? event.composedPath().filter((it) => it instanceof HTMLElement) : [];
});
addEventListener('pointerdown', () => {
  path = [];
});

const canHaveFocus = (element) => element.isConnected && !element.matches(':disabled') && element.checkVisibility();

setInterval(() => {
  const [last] = path;
  const isFocusElsewhere = document.activeElement !== last && document.activeElement !== document.body;
  if (!last || isFocusElsewhere || canHaveFocus(last)) return;
  const container = path.find(canHaveFocus);
  if (!container.hasAttribute('tabindex')) container.tabIndex = -1;
  container.focus({ preventScroll: true });
}, CHECK_INTERVAL_MS);

// A list with one tab stop moves that stop to its newest item. Tab must leave the list, and not follow the new items.
addEventListener('keydown', ({ key, target }) => {
  if (key !== 'Tab' || !target.matches?.('button[tabindex="-1"]')) return;
  target.parentElement.querySelector(':scope > button[tabindex="0"]')?.focus({ preventScroll: true });
});
