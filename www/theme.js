// Runs before the first paint. Otherwise the page would flash in the wrong theme.
import { isEmbedded, liveToken } from './urls.js';

if (liveToken) document.documentElement.classList.add('live');

if (isEmbedded) {
  // An embedded page must not touch the visitor's storage.
  document.documentElement.classList.add('embedded');
} else {
  try {
    const theme = localStorage.getItem('kafka-shore theme');
    if (theme === 'light' || theme === 'dark') document.documentElement.dataset.theme = theme;
  } catch {}
}
