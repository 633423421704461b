/** Some browsers lack the symbol that `await using` needs. */
const symbols = Symbol as { asyncDispose?: symbol };
symbols.asyncDispose ??= Symbol('Symbol.asyncDispose');

export {};
