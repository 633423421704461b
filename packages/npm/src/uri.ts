import { InvalidUriError } from './errors.js';

/** The location of a cluster's files. */
export type StoreUri =
  | { readonly kind: 'memory'; readonly text: string }
  | { readonly kind: 'idb'; readonly text: string; readonly name: string }
  | { readonly kind: 'file'; readonly text: string; readonly path: string };

const EXAMPLES = "Use 'memory://', 'idb://name' (in a browser) or 'file://directory' (in Node).";

export function parseUri(uri: unknown): StoreUri {
  if (typeof uri !== 'string') {
    throw new InvalidUriError(
      `The URI of a store must be a string, not ${uri === null ? 'null' : typeof uri}. ${EXAMPLES}`,
    );
  }
  const [, scheme, rest] = /^([A-Za-z][A-Za-z0-9+.-]*):\/\/(.*)$/s.exec(uri) ?? [];
  switch (scheme) {
    case 'memory':
      if (rest) throw new InvalidUriError(`'${uri}' is invalid: a store in memory has no name. Use 'memory://'.`);
      return { kind: 'memory', text: uri };
    case 'idb':
      if (!rest || /[/\\\s]/.test(rest)) {
        throw new InvalidUriError(`'${uri}' needs a name without slashes or spaces. Use 'idb://orders', for example.`);
      }
      return { kind: 'idb', text: uri, name: rest };
    case 'file':
      if (!rest || decodePath(rest).includes('\0')) {
        throw new InvalidUriError(`'${uri}' needs a directory. Use 'file://./data' or 'file:///var/lib/shore'.`);
      }
      return { kind: 'file', text: uri, path: rest };
    default:
      throw new InvalidUriError(`'${uri}' is not the URI of a store. ${EXAMPLES}`);
  }
}

/** Decodes `%20`, as `pathToFileURL` writes it. A path that is not percent-encoded, such as `100%`, stays as it is. */
export function decodePath(path: string): string {
  try {
    return decodeURIComponent(path);
  } catch {
    return path;
  }
}
