// Starts the UI (src/bin/app.rs).
wasm_bindgen({ module_or_path: new URL('app_bg.wasm', document.currentScript.src) });
