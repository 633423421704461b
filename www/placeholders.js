// scripts/split-core.mjs appends this file to the bindings of the core, whose variable `wasm` has its exports.

let getRest;
let restTable;

/** `get` returns the compiled rest of the core. It is called at most once, and may block. */
export function provideRest(get) {
  getRest = get;
}

/** The name of a placeholder is the index of its function in a table, which the rest fills when it is instantiated. */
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
  const rest = getRest();
  new WebAssembly.Instance(rest, { primary: wasm });
  const tables = WebAssembly.Module.imports(rest).filter(({ kind }) => kind === 'table');
  return wasm[tables.at(-1).name];
}
