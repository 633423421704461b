// scripts/split-wasm.mjs adds this file to the bindings of the core and of the UI, whose variable `wasm` has the exports.

let getRest;
let restTable;

/** `get` returns the compiled rest of the module. It is called at most once, and may block. */
export function provideRest(get) {
  getRest = get;
}

/** The name of a placeholder is the index of its function in a table, which the rest fills when it is instantiated. */
// biome-ignore lint/correctness/noUnusedVariables: the bindings import it into the module.
const placeholders = new Proxy(
  {},
  {
    get:
      (_, index) =>
      (...args) => {
        restTable ??= addRest();
        return restTable.get(Number(index))(...args);
      },
  },
);

function addRest() {
  new WebAssembly.Instance(getRest(), { primary: wasm });
  // The table of Rust's function pointers starts with null, and that of wasm-bindgen's objects with undefined.
  return Object.values(wasm).find((table) => table instanceof WebAssembly.Table && table.get(0));
}
