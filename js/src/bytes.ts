import type { Buffer } from './types.js';

export const encoder = new TextEncoder();
export const decoder = new TextDecoder();

/** Returns its text where programs for Node expect that of a `Buffer`. */
class TextBytes extends Uint8Array {
  override toString(): string {
    return decoder.decode(this);
  }
}

/** Returns a function that makes a `Buffer` of a part of these bytes, without a copy. */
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
