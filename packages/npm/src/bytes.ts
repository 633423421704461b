import type { Buffer } from './types.js';

export const encoder = new TextEncoder();
export const decoder = new TextDecoder();
const decoderWithBom = new TextDecoder('utf-8', { ignoreBOM: true });

/** A fallback for `Buffer`: its `toString()` decodes UTF-8, as Node programs expect. */
class TextBytes extends Uint8Array {
  override toString(encoding = 'utf8', start?: number, end?: number): string {
    const bytes = this.subarray(start, end);
    if (/^utf-?8$/i.test(encoding)) return decoderWithBom.decode(bytes);
    if (encoding === 'hex') return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
    if (encoding === 'base64') return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
    throw new TypeError(`The encoding '${encoding}' needs a global Buffer. Without one, use utf8, hex or base64.`);
  }
}

/** Returns a function that wraps a slice of these bytes in a `Buffer`, without copying. */
export function slicerOf({ buffer, byteOffset }: Uint8Array): (start: number, length: number) => Buffer {
  const { Buffer } = globalThis;
  if (Buffer) return (start, length) => Buffer.from(buffer, byteOffset + start, length);
  return (start, length) => new TextBytes(buffer as ArrayBuffer, byteOffset + start, length) as Buffer;
}

export function toBuffer(bytes: Uint8Array): Buffer {
  return slicerOf(bytes)(0, bytes.length);
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

export function isSameBytes(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && one.every((byte, index) => byte === other[index]);
}
