// Generates a random Avro schema and a changed copy. While it changes, a schema is a graph of objects, with cycles.
import { createHash } from 'node:crypto';

const PRIMITIVES = [
  ...['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'].map((type) => ({ type })),
  { type: 'int', logicalType: 'date' },
  { type: 'long', logicalType: 'timestamp-millis' },
  { type: 'string', logicalType: 'uuid' },
  { type: 'bytes', logicalType: 'decimal', precision: 4, scale: 2 },
  { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 3 },
];

/** Returns two different schemas as JSON. */
export function generatePair(seed) {
  const graph = new Graph(seed);
  const root = { schema: graph.createRecord(3) };
  graph.slots.push(root);
  const print = () => JSON.stringify(toJson(root.schema, new Set()));
  const old = print();
  while (print() === old || graph.pick([true, false])) graph.change();
  return graph.pick([
    [old, print()],
    [print(), old],
  ]);
}

class Graph {
  /** The fields, branches, arrays and maps. Each holds a `schema`. */
  slots = [];
  #named = [];
  #draws = 0;
  #seed;

  constructor(seed) {
    this.#seed = seed;
  }

  pick(items) {
    this.#draws += 1;
    const hash = createHash('sha256').update(`${this.#seed} ${this.#draws}`).digest();
    return items[hash.readUInt32BE() % items.length];
  }

  createRecord(depth) {
    const record = this.#define({ type: 'record' });
    record.fields = Array.from({ length: this.pick([1, 2, 3]) }, () => this.#createField(depth));
    return record;
  }

  change() {
    const slot = this.pick(this.slots);
    const { schema } = slot;
    const changes = [
      () => (slot.schema = this.#createType(1)),
      () => (slot.schema = { type: 'union', branches: [this.#createSlot(1), { schema }] }),
      () => schema.fields?.push(this.#createField(2)),
      () => schema.branches?.push(this.#createSlot(2)),
      () => (schema.fields ?? schema.branches)?.shift(),
      () => (schema.fields ?? schema.branches ?? schema.symbols)?.reverse(),
      () => schema.symbols?.push(`S${this.#draws}`),
    ];
    if (PRIMITIVES.includes(schema)) changes.push(() => (slot.schema = this.pick(PRIMITIVES)));
    if (schema.size) changes.push(() => (schema.size += 1));
    if (slot.name) changes.push(() => this.#rename(slot, `${slot.name}x`));
    if (schema.name) changes.push(() => this.#rename(schema, this.pick([`${schema.name}x`, `x${schema.name}`])));
    this.pick(changes)();
  }

  #rename(item, name) {
    item.aliases = this.pick([undefined, [item.name], [item.name.split('.').at(-1)]]);
    item.name = name;
  }

  #createType(depth) {
    const creators = [
      () => this.pick(PRIMITIVES),
      () => this.pick(PRIMITIVES),
      () => this.pick(this.#named),
      () => this.#define({ type: 'enum', symbols: ['A', 'B'], default: this.pick([undefined, 'A']) }),
      () => this.#define({ type: 'fixed', size: 2 }),
    ];
    if (depth > 0) {
      creators.push(
        () => this.createRecord(depth),
        () => this.#createSlot(depth, { type: this.pick(['array', 'map']) }),
        () => ({ type: 'union', branches: [this.#createSlot(depth), this.#createSlot(depth)] }),
      );
    }
    return this.pick(creators)();
  }

  /** The check only asks whether a field has a default. */
  #createField(depth) {
    return this.#createSlot(depth, { name: `f${this.#draws}`, default: this.pick([undefined, null]) });
  }

  #createSlot(depth, slot = {}) {
    slot.schema = this.#createType(depth - 1);
    this.slots.push(slot);
    return slot;
  }

  #define(schema) {
    schema.name = `${this.pick(['a', 'b'])}.T${this.#named.length}`;
    this.#named.push(schema);
    return schema;
  }
}

function toJson(schema, defined) {
  if (defined.has(schema)) return schema.name;
  if (schema.name) defined.add(schema);
  const fieldToJson = ({ schema: type, ...field }) => ({ ...field, type: toJson(type, defined) });
  switch (schema.type) {
    case 'record':
      return { ...schema, fields: schema.fields.map(fieldToJson) };
    case 'array':
      return { type: 'array', items: toJson(schema.schema, defined) };
    case 'map':
      return { type: 'map', values: toJson(schema.schema, defined) };
    case 'union': {
      // A union can contain neither a union nor a type twice.
      const distinct = new Map(flatten(schema).map((branch) => [branch.name ?? branch.type, branch]));
      return [...distinct.values()].map((branch) => toJson(branch, defined));
    }
    default:
      return schema.name || schema.logicalType ? schema : schema.type;
  }
}

function flatten(schema) {
  return schema.branches?.flatMap((branch) => flatten(branch.schema)) ?? [schema];
}
