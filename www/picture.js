// Saves an SVG document as a PNG file, which every editor of documents accepts.

/** Keeps the text sharp on a screen with a high density. */
const SCALE = 2;

export async function savePicture(name, svg) {
  const image = new Image();
  image.src = `data:image/svg+xml,${encodeURIComponent(svg)}`;
  await image.decode();
  const canvas = document.createElement('canvas');
  canvas.width = image.width * SCALE;
  canvas.height = image.height * SCALE;
  canvas.getContext('2d').drawImage(image, 0, 0, canvas.width, canvas.height);
  const link = Object.assign(document.createElement('a'), { download: name, href: canvas.toDataURL() });
  link.click();
}
