// Saves an SVG document as a PNG file, which every editor of documents accepts.

/** Keeps the text sharp on a screen with a high density. */
const SCALE = 2;

/** The document gets the page's styles, because an image cannot load any. */
export async function savePicture(name, svg) {
  const { cssRules } = document.querySelector('link[rel=stylesheet]').sheet;
  const rules = [...cssRules].map((rule) => rule.cssText).join('');
  const style = `<style><![CDATA[${rules} * { animation: none !important }]]></style>`;
  const image = new Image();
  image.src = `data:image/svg+xml,${encodeURIComponent(svg.replace('>', () => `>${style}`))}`;
  await image.decode();
  const canvas = document.createElement('canvas');
  canvas.width = image.width * SCALE;
  canvas.height = image.height * SCALE;
  canvas.getContext('2d').drawImage(image, 0, 0, canvas.width, canvas.height);
  download(name, canvas.toDataURL());
}

export function download(name, href) {
  Object.assign(document.createElement('a'), { download: name, href }).click();
}
