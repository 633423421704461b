// Checks that the panes have no clipped or overlapping text, and that the target of a task is in sight.
import { untilEqual } from './page.mjs';

export const LAPTOPS = [
  { width: 1366, height: 768 },
  { width: 1280, height: 720 },
];

const PANES = '.toolbar, .stage-region, .time, .drawer-head, .code-tools, .panel-region, .lesson';

export async function assertLayout(page, what) {
  const findDefects = async () => {
    const panes = await page.locator(PANES).filter({ visible: true }).all();
    const defects = await Promise.all(panes.map((pane) => pane.evaluate(findLayoutDefects)));
    return defects.flat();
  };
  await untilEqual(findDefects, [], what);
}

/** `targets` is a locator of the elements that must be in sight. Ends with the smallest screen. */
export async function assertLayoutOnLaptops(page, what, targets) {
  for (const size of LAPTOPS) {
    await page.setViewportSize(size);
    await assertLayout(page, `${what} at ${size.width} px`);
    await assertInSight(targets, `${what} at ${size.width} px`);
  }
}

export const assertInSight = (targets, what) =>
  untilEqual(() => targets.evaluateAll(findOutOfSight), [], `out of sight in ${what}`);

/** Runs in the page. An element must be whole, unless it is large. */
async function findOutOfSight(elements) {
  const LARGE_HEIGHT = 150;
  if (elements.length === 0) return [];
  const entries = await new Promise((resolve) => {
    const observer = new IntersectionObserver((entries) => {
      observer.disconnect();
      resolve(entries);
    });
    for (const element of elements) observer.observe(element);
  });
  const hidden = entries.filter(
    (entry) => entry.intersectionRatio < 0.95 && entry.intersectionRect.height < LARGE_HEIGHT,
  );
  return hidden.map(({ target }) => target.dataset.anchor ?? target.textContent);
}

/** Runs in the page. A text of a pane must be whole, hidden, or readable up to an ellipsis, and cover no other. */
function findLayoutDefects(pane) {
  const MIN_READABLE_WIDTH = 50;

  const defects = [];
  const shown = [];
  const walker = document.createTreeWalker(pane, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const { parentElement, textContent } = walker.currentNode;
    // Old batches slide out of their tape on purpose, and a consumer shows only the beginning of a value.
    const isExempt = parentElement.closest('.sr-only, .track, .last-handled');
    // Random bytes can contain right-to-left letters, which split a line into small boxes.
    if (textContent.includes('\\x')) continue;
    if (!textContent.trim() || !parentElement.checkVisibility({ visibilityProperty: true }) || isExempt) continue;
    const range = document.createRange();
    range.selectNodeContents(walker.currentNode);
    for (const line of range.getClientRects()) {
      const { box, hasEllipsis, scrolls } = clip(line, parentElement);
      const width = box.right - box.left;
      // A font's box is higher than its letters.
      if (width < 1 || box.bottom - box.top < line.height / 3) continue;
      const isCut = width < line.width - 1 && !(hasEllipsis && width >= MIN_READABLE_WIDTH);
      if (isCut && !scrolls) defects.push(`clipped to ${Math.round(width)} px: ${textContent}`);
      shown.push({ ...box, textContent, parentElement, layer: stickyAncestor(parentElement) });
    }
  }
  for (const [index, one] of shown.entries()) {
    for (const other of shown.slice(0, index)) {
      const width = Math.min(one.right, other.right) - Math.max(one.left, other.left);
      const height = Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top);
      const isSameText = one.parentElement === other.parentElement;
      const isSameLayer = one.layer === other.layer;
      if (width > 1 && height > 4 && !isSameText && isSameLayer)
        defects.push(`${one.textContent} overlaps ${other.textContent}`);
    }
  }
  if (pane.scrollWidth > pane.clientWidth) defects.push(`${pane.className} is too wide`);
  return [...new Set(defects)];

  /** Text scrolls behind a sticky element. */
  function stickyAncestor(element) {
    const isLayer = element === pane || getComputedStyle(element).position === 'sticky';
    return isLayer ? element : stickyAncestor(element.parentElement);
  }

  function clip({ left, right, top, bottom }, element) {
    const result = { box: { left, right, top, bottom }, hasEllipsis: false, scrolls: false };
    for (let parent = element; parent !== pane.parentElement; parent = parent.parentElement) {
      const style = getComputedStyle(parent);
      if (style.overflowX === 'visible' || ['contents', 'inline'].includes(style.display)) continue;
      const bounds = parent.getBoundingClientRect();
      const { box } = result;
      result.hasEllipsis ||= style.textOverflow === 'ellipsis';
      // The text of a lesson must wrap. Only its code and tables may scroll sideways.
      const mayScroll = style.overflowX === 'auto' && !parent.matches('.lesson-body');
      result.scrolls ||= mayScroll && (box.right > bounds.right || box.left < bounds.left);
      box.left = Math.max(box.left, bounds.left);
      box.right = Math.min(box.right, bounds.right);
      box.top = Math.max(box.top, bounds.top);
      box.bottom = Math.min(box.bottom, bounds.bottom);
    }
    return result;
  }
}
