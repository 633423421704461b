// <pane-splitter data-pane="NAME" aria-orientation="…"> resizes the element that follows it. It only sets the CSS
// variable --NAME-size, and the style sheets limit that size. It is a custom element, because both Yew and the editor
// draw splitters.
import { isEmbedded } from './urls.js';

const KEY_STEP = 16;
const CLICK_STEP = 64;
const DOUBLE_CLICK_MS = 400;
const KEY_PREFIX = 'kafka-shore size ';

const setSize = (pane, size) => document.documentElement.style.setProperty(`--${pane}-size`, size);

class PaneSplitter extends HTMLElement {
  #observer = new ResizeObserver(() => this.#announce());

  #pressedSize = 0;
  #growTimer;

  constructor() {
    super();
    this.onpointerdown = (event) => {
      event.preventDefault();
      this.setPointerCapture(event.pointerId);
      this.#pressedSize = this.#size;
    };
    this.onclick = () => this.#growUnlessDragged();
    this.onpointermove = (event) => this.#drag(event);
    this.onkeydown = (event) => this.#handleKey(event);
    this.ondblclick = () => this.#reset();
  }

  connectedCallback() {
    // Yew inserts an element before it sets the attributes.
    queueMicrotask(() => {
      this.role = 'separator';
      this.tabIndex = 0;
      this.ariaLabel = `Size of the ${this.dataset.pane}`;
      this.title = 'Drag to resize, or click to enlarge. A double click resets the size.';
    });
    this.#observer.observe(this);
  }

  disconnectedCallback() {
    this.#observer.disconnect();
  }

  get #isVertical() {
    return this.ariaOrientation === 'vertical';
  }

  get #storageKey() {
    return KEY_PREFIX + this.dataset.pane;
  }

  get #size() {
    const pane = this.nextElementSibling;
    return this.#isVertical ? pane.offsetWidth : pane.offsetHeight;
  }

  #drag(event) {
    if (!this.hasPointerCapture(event.pointerId)) return;
    const { right, bottom } = this.nextElementSibling.getBoundingClientRect();
    this.#resize(this.#isVertical ? right - event.clientX : bottom - event.clientY);
  }

  /** Not everybody can drag. The second click of a double click must still hit the splitter, so this waits for it. */
  #growUnlessDragged() {
    clearTimeout(this.#growTimer);
    if (this.#size !== this.#pressedSize) return;
    this.#growTimer = setTimeout(() => this.#resize(this.#size + CLICK_STEP), DOUBLE_CLICK_MS);
  }

  #handleKey(event) {
    const [growKey, shrinkKey] = this.#isVertical ? ['ArrowLeft', 'ArrowRight'] : ['ArrowUp', 'ArrowDown'];
    if (event.key === growKey) this.#resize(this.#size + KEY_STEP);
    else if (event.key === shrinkKey) this.#resize(this.#size - KEY_STEP);
    else if (event.key === 'Enter') this.#reset();
    else return;
    event.preventDefault();
  }

  #resize(pixels) {
    const size = `${Math.max(0, Math.round(pixels))}px`;
    setSize(this.dataset.pane, size);
    this.#announce();
    withStorage((storage) => storage.setItem(this.#storageKey, size));
  }

  #reset() {
    clearTimeout(this.#growTimer);
    setSize(this.dataset.pane, null);
    this.#announce();
    withStorage((storage) => storage.removeItem(this.#storageKey));
  }

  /** The value is the pane's share of the window, in percent. */
  #announce() {
    const windowSize = this.#isVertical ? innerWidth : innerHeight;
    this.ariaValueNow = Math.round((100 * this.#size) / windowSize);
  }
}

/** Does nothing if the browser blocks storage, or in an embedded page, which must not touch it. */
const withStorage = (use) => {
  try {
    if (!isEmbedded) use(localStorage);
  } catch {}
};

// The first paint has the stored sizes.
withStorage((storage) => {
  for (const [key, size] of Object.entries(storage)) {
    if (key.startsWith(KEY_PREFIX)) setSize(key.slice(KEY_PREFIX.length), size);
  }
});
customElements.define('pane-splitter', PaneSplitter);
