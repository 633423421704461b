// Starts the UI (src/app.rs). An embedded page waits for a click, so that an article can contain several.
{
  const assets = document.currentScript.src;
  globalThis.fetchLessons = async () => {
    const response = await fetch(new URL('lessons.txt', assets));
    if (!response.ok) throw new Error(response.statusText);
    return response.text();
  };
  const start = () => wasm_bindgen({ module_or_path: new URL('app_bg.wasm', assets) });
  const button = document.querySelector('.embedded .start-embedded');
  if (button) {
    button.onclick = () => {
      button.remove();
      start();
    };
  } else {
    start();
  }
}
