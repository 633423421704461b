// What Present needs from the browser: the full screen, a stage that fills it, a picture and a video.
import { download, savePicture } from './picture.js';

/** The narrowest stage that gives up nothing, in its own pixels. */
const STAGE_WIDTH = 950;
/** On a wider screen than this, the caption grows. */
const TEXT_WIDTH = 1000;
/** An audience cannot scroll, so on a wide screen the stage may shrink a little to fit. */
const MIN_PROJECTOR_ZOOM = 0.9;
const MIN_GROWTH = 1.1;
const FIT_INTERVAL_MS = 500;
const PICTURE_MARGIN = 24;
const MAX_VIDEO_MS = 120_000;

const { style } = document.documentElement;
const stageRegion = () => document.querySelector('#app .stage-region');

let fitTimer;
let currentZoom = 0;
let recorder;
let awaitsPermission = false;
let isOpeningNextLesson = false;

addEventListener(
  'click',
  ({ target }) => {
    isOpeningNextLesson = Boolean(target.closest?.('.presenting .lesson a.next'));
  },
  { capture: true },
);

export const continues = () => isOpeningNextLesson;

export function start() {
  isOpeningNextLesson = false;
  fit();
  fitTimer = setInterval(fit, FIT_INTERVAL_MS);
  // An iframe may lack the permission. The window is then the screen.
  document.documentElement.requestFullscreen?.().catch(() => {});
  document.onfullscreenchange = () => {
    // The browser takes Esc for itself. It also leaves the full screen to ask for a permission.
    if (!document.fullscreenElement && !awaitsPermission) document.querySelector('.leave-present')?.click();
  };
  document.querySelector('main').focus();
}

export function stop() {
  clearInterval(fitTimer);
  stopRecording();
  currentZoom = 0;
  document.onfullscreenchange = null;
  if (document.fullscreenElement && !isOpeningNextLesson) document.exitFullscreen();
}

/** Cards grow and shrink all the time. So the zoom decreases at once, but increases only by a large step. */
function fit() {
  const region = stageRegion();
  if (!region?.querySelector('.stage, .flow, .clusters, .large-figure, .service')) return;
  style.setProperty('--text-zoom', Math.max(1, innerWidth / TEXT_WIDTH).toFixed(2));
  const { scrollLeft, scrollTop } = region;
  const largest = findLargestZoom(region);
  if (largest < currentZoom || largest > currentZoom * MIN_GROWTH) currentZoom = largest;
  style.setProperty('--zoom', currentZoom);
  region.scrollTo(scrollLeft, scrollTop);
}

/** Tries decreasing zooms until the stage fits. This happens within one frame, so nothing flickers. */
function findLargestZoom(region) {
  const minZoom = innerWidth >= STAGE_WIDTH ? MIN_PROJECTOR_ZOOM : 1;
  let zoom = innerWidth / STAGE_WIDTH;
  while (zoom > minZoom) {
    style.setProperty('--zoom', zoom);
    if (region.scrollHeight <= region.clientHeight + 1) return zoom;
    zoom *= Math.min(0.97, region.clientHeight / region.scrollHeight);
  }
  return minZoom;
}

/** The browser draws a copy of the stage and of the caption within an SVG image. */
export async function saveStagePicture(name) {
  const region = stageRegion();
  if (!region) return 'A picture shows the stage. Choose Brokers or Flow first.';
  const zoom = region.currentCSSZoom;
  const copy = region.cloneNode(true);
  copy.style.cssText = `zoom:${zoom};width:${region.offsetWidth}px;height:${region.scrollHeight}px;overflow:hidden`;
  for (const edges of copy.querySelectorAll('.edges')) edges.style.zoom = 1 / zoom;
  copy.querySelector('.internal > .button')?.remove();
  // At the end of a lesson, its findings replace the caption.
  const captions = document.querySelectorAll('#app .caption-bar:not(.welcome), .presenting .lesson .findings');
  const shownCaption = [...captions].find((element) => element.checkVisibility());
  const caption = shownCaption?.cloneNode(true) ?? document.createElement('div');
  for (const control of caption.querySelectorAll('.button, .chip')) control.remove();
  const captionHeight = shownCaption?.getBoundingClientRect().height ?? 0;
  caption.style.zoom = shownCaption?.currentCSSZoom;
  caption.style.marginInline = 'var(--space-3)';

  // The style sheets choose by the classes of these ancestors.
  const [page, work] = ['#app .page', '#app .work'].map((selector) => document.querySelector(selector).cloneNode());
  page.style.cssText = 'height:100%;font:var(--text-base)/1.45 var(--sans);color:var(--ink);background:var(--sand)';
  work.style.cssText = 'position:static;display:block;min-height:0';
  page.append(work);
  work.append(copy, caption);
  const width = Math.ceil(region.offsetWidth * zoom);
  const height = Math.ceil(region.scrollHeight * zoom + captionHeight + PICTURE_MARGIN);
  const markup = new XMLSerializer().serializeToString(page);
  const theme = document.documentElement.dataset.theme ?? '';
  const attributes = `xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" data-theme="${theme}"`;
  const svg = `<svg ${attributes}><foreignObject width="100%" height="100%">${markup}</foreignObject></svg>`;
  try {
    await savePicture(`${name}.png`, svg);
  } catch {
    return 'This browser cannot make a picture of the stage. Take a screenshot instead.';
  }
}

/** Records this tab until `stopRecording` is called, and saves the file. */
export async function recordVideo(name) {
  if (!navigator.mediaDevices?.getDisplayMedia) return 'This browser cannot record a tab.';
  let stream;
  awaitsPermission = true;
  try {
    stream = await navigator.mediaDevices.getDisplayMedia({ video: true, preferCurrentTab: true });
  } catch {
    return 'No video was recorded. To record one, allow the browser to share this tab.';
  } finally {
    awaitsPermission = false;
  }
  // Programs for slides play MP4 more often than WebM.
  const extension = MediaRecorder.isTypeSupported('video/mp4') ? 'mp4' : 'webm';
  recorder = new MediaRecorder(stream, { mimeType: `video/${extension}` });
  const recorded = new Promise((resolve) => recorder.addEventListener('dataavailable', resolve));
  recorder.start();
  const limit = setTimeout(stopRecording, MAX_VIDEO_MS);
  // The visitor may have left Present while the browser asked.
  if (!document.querySelector('.leave-present')) stopRecording();
  const { data } = await recorded;
  clearTimeout(limit);
  for (const track of stream.getTracks()) track.stop();
  if (data.size > 0) download(`${name}.${extension}`, URL.createObjectURL(data));
}

export function stopRecording() {
  if (recorder?.state === 'recording') recorder.stop();
}
