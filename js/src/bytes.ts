import type { Buffer } from './types.js';

export const encoder = new TextEncoder();
export const decoder = new TextDecoder();

/** A fallback for `Buffer`: its `toString()` decodes UTF-8, as Node programs expect. */
class TextBytes extends Uint8Array {
  override toString(): string {
    return decoder.decode(this);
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
