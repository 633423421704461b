// Checks of accessible names and of contrast.
import assert from 'node:assert/strict';
import axe from 'axe-core';

/** Checks the page with axe, and its contrast in both themes. */
export async function assertAccessible(page, what) {
  if (await page.evaluate(() => !globalThis.axe)) await page.evaluate(axe.source);
  assert.deepEqual(await page.evaluate(axeViolations), [], what);
  for (const colorScheme of ['dark', 'light']) {
    await page.emulateMedia({ colorScheme });
    assert.deepEqual(await page.evaluate(lowContrastText), [], `${what} in ${colorScheme}`);
  }
}

/** Runs in the page. Returns the violations that axe finds. */
export async function axeViolations() {
  const { violations } = await axe.run({ elementRef: true, rules: { 'target-size': { enabled: true } } });
  // Axe takes a row that has scrolled under the heading of its table for a small target, or for a close neighbour.
  const isScrolledOut = ({ element }) => {
    const heading = element?.closest('tbody')?.parentElement.querySelector('thead th');
    if (!heading) return false;
    const rowTop = element.closest('tr').getBoundingClientRect().top;
    return rowTop < heading.getBoundingClientRect().bottom - 1;
  };
  const isCausedByScrolling = (node) => [node, ...node.any.flatMap((check) => check.relatedNodes)].some(isScrolledOut);
  return violations.flatMap(({ id, nodes }) => {
    const real = nodes.filter((node) => id !== 'target-size' || !isCausedByScrolling(node));
    return real.map(({ html }) => `${id}: ${html.slice(0, 160)}`);
  });
}

/** Runs in the page. Returns the text that fails the WCAG AA contrast ratio. Axe cannot check blended colours. */
export function lowContrastText() {
  const violations = [];
  const canvas = new OffscreenCanvas(1, 1).getContext('2d', { willReadFrequently: true });
  const composite = (colors) => {
    canvas.clearRect(0, 0, 1, 1);
    for (const color of colors) {
      canvas.fillStyle = color;
      canvas.fillRect(0, 0, 1, 1);
    }
    return [...canvas.getImageData(0, 0, 1, 1).data].slice(0, 3);
  };
  const luminance = (rgb) => {
    const [r, g, b] = rgb.map((value) =>
      value / 255 <= 0.04045 ? value / 255 / 12.92 : ((value / 255 + 0.055) / 1.055) ** 2.4,
    );
    return 0.2126 * r + 0.7152 * g + 0.0722 * b;
  };
  const textNodes = document.createTreeWalker(
    document.querySelector('dialog[open]') ?? document.body,
    NodeFilter.SHOW_TEXT,
  );
  const seen = new Set();
  while (textNodes.nextNode()) {
    const element = textNodes.currentNode.parentElement;
    const style = getComputedStyle(element);
    const isSvg = element instanceof SVGElement;
    const isBlank = !textNodes.currentNode.textContent.trim();
    const isExempt = element.closest('.sr-only, :disabled, script, noscript, option') !== null;
    if (isBlank || isExempt || !element.checkVisibility()) continue;
    if (element.getAnimations().length > 0) continue;
    const colors = [];
    let box = isSvg ? element.parentElement : element;
    const backdrop = isSvg && element.parentElement.querySelector('rect');
    if (backdrop) colors.unshift(getComputedStyle(backdrop).fill);
    for (; box; box = box.parentElement) colors.unshift(getComputedStyle(box).backgroundColor);
    const color = isSvg ? style.fill : style.color;
    const background = luminance(composite(colors));
    const foreground = luminance(composite([...colors, color]));
    const ratio = (Math.max(background, foreground) + 0.05) / (Math.min(background, foreground) + 0.05);
    const size = Number.parseFloat(style.fontSize);
    const large = size >= 24 || (size >= 18.66 && Number(style.fontWeight) >= 700);
    const name = `${element.tagName}.${element.getAttribute('class')}`;
    const parentClass = element.parentElement.getAttribute('class');
    const backgroundColor = colors.findLast((color) => color !== 'rgba(0, 0, 0, 0)');
    const violation = `${ratio.toFixed(2)}: ${name} in ${parentClass}, ${color} on ${backgroundColor}`;
    if (ratio < (large ? 3 : 4.5) && !seen.has(violation)) {
      seen.add(violation);
      violations.push(violation);
    }
  }
  return violations;
}
