// Turns TypeScript into a function that runs it as a module.

import { transform } from 'sucrase';

/** The program's file name in stack traces. */
export const FILE = 'shore-program';

export type Exports = Record<string, unknown>;
/** Each call evaluates the module again. Within the module, `globals` hide the real ones. */
export type Module = (imports: Record<string, object>, globals?: object) => Promise<Exports>;

/** Preserves line numbers. Throws on a syntax error. */
export function compile(source: string, file = FILE): Module {
  const { code } = transform(source, { transforms: ['typescript', 'imports'], disableESTransforms: true });
  // The engine finds more mistakes than the transformer, such as a variable that is declared twice.
  evaluate(code, file, []);
  return (imports, globals = {}) => {
    const require = (name: string) => {
      const key = name.replace(/^node:|\.[jt]s$/g, '');
      if (Object.hasOwn(imports, key)) return imports[key];
      throw new Error(`There is no module '${name}' here. A program can import ${Object.keys(imports).join(', ')}.`);
    };
    const exports = {};
    const scope = { ...globals, require, exports, module: { exports } };
    return evaluate(code, file, Object.keys(scope))(scope).then(() => exports);
  };
}

function evaluate(code: string, file: string, names: string[]): (scope: object) => Promise<void> {
  // biome-ignore lint/security/noGlobalEval: the sandbox exists to run this code. An indirect eval hides our variables.
  return globalThis.eval(`({${names}}) => (async () => {${code}\n})()\n//# sourceURL=${file}`);
}

/** The line of the program in a syntax error of `compile`, or in a stack trace. */
export function programLineOf(error: Error): number | undefined {
  const line = (error as { loc?: { line: number } }).loc?.line ?? error.stack?.match(`${FILE}:(\\d+)`)?.[1];
  return line ? Number(line) : undefined;
}
