// Shims of Node's `fs` and `util` for the registry client and avsc. `build.mjs` redirects their imports here.
export { format } from 'node-inspect-extracted';

export function readFileSync(path: string): never {
  throw new Error(`A program in the editor cannot read ${path}. Put the schema into the code.`);
}

export const readFile = readFileSync;

export default { readFile, readFileSync };

/** The client promisifies only `readFile`, which always throws. */
export const promisify = (read: typeof readFile) => async (path: string) => read(path);

export const debuglog = () => () => undefined;

export const deprecate = <T>(deprecated: T): T => deprecated;

export function inherits(child: { prototype: object }, parent: { prototype: object }): void {
  Object.setPrototypeOf(child.prototype, parent.prototype);
}
