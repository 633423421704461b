// Gives the core its second part.
import * as bindings from '#npm/wasm/kafka_shore.js';

// The page's bindings have this function from www/placeholders.js. Their types are those of the npm package.
declare module '#npm/wasm/kafka_shore.js' {
  export function provideRest(get: () => WebAssembly.Module): void;
}

export function provideRest(bytes: ArrayBuffer | undefined): void {
  if (bytes) bindings.provideRest(() => new WebAssembly.Module(bytes));
}
