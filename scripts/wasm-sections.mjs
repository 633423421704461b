// Reads the parts of a wasm module that the JavaScript API of WebAssembly does not offer.

const HEADER_BYTES = 8;
const CUSTOM_SECTION = 0;
const CODE_SECTION = 10;
const FUNCTION_NAMES_SUBSECTION = 1;

/** The size of each function that the module defines. */
export function readFunctionSizes(wasm) {
  const { content } = readSections(new Reader(wasm.subarray(HEADER_BYTES))).find(({ id }) => id === CODE_SECTION);
  return Array.from({ length: content.readNumber() }, () => content.readBytes().length);
}

/** The names of the functions. Each is a view of `wasm`, so writing to it changes the module. */
export function readFunctionNames(wasm) {
  for (const { id, content } of readSections(new Reader(wasm.subarray(HEADER_BYTES)))) {
    if (id !== CUSTOM_SECTION || content.readBytes().toString() !== 'name') continue;
    const names = readSections(content).find(({ id }) => id === FUNCTION_NAMES_SUBSECTION).content;
    return Array.from({ length: names.readNumber() }, () => {
      // The index of the function comes before its name.
      names.readNumber();
      return names.readBytes();
    });
  }
  return [];
}

function readSections(reader) {
  const sections = [];
  while (!reader.isAtEnd()) sections.push({ id: reader.readNumber(), content: new Reader(reader.readBytes()) });
  return sections;
}

class Reader {
  #bytes;
  #position = 0;

  constructor(bytes) {
    this.#bytes = bytes;
  }

  isAtEnd() {
    return this.#position >= this.#bytes.length;
  }

  /** Reads an unsigned LEB128. */
  readNumber() {
    const byte = this.#bytes[this.#position++];
    return byte < 0x80 ? byte : byte - 0x80 + 0x80 * this.readNumber();
  }

  /** Reads a length, and that many bytes. */
  readBytes() {
    const length = this.readNumber();
    this.#position += length;
    return this.#bytes.subarray(this.#position - length, this.#position);
  }
}
