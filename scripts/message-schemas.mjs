// Prints crates/wire/src/fields/schemas.txt for `cargo xtask docs`. schema.rs in that folder describes the format.
import { loadApis } from '../tests/oracle/schema.mjs';

/** Returns the words for the fields that exist in the versions from `min` to `max`. */
function fieldWords(fields, min, max) {
  const words = [];
  for (const field of fields) {
    const first = Math.max(field.versions[0], min);
    const last = Math.min(field.versions[1], max);
    if (first > last) continue;
    const name = field.name[0].toUpperCase() + field.name.slice(1);
    const tag = field.tag === undefined ? '' : `#${field.tag}`;
    const versions = first === min && last === max ? '' : `@${first}-${last}`;
    words.push(`${name}:${typeName(field)}${tag}${versions}`);
    if (field.fields) words.push('{', ...fieldWords(field.fields, first, last), '}');
  }
  return words;
}

function typeName(field) {
  if (field.array) return `[]${field.item}`;
  const isNullable = field.nullable[0] <= field.nullable[1];
  return field.fields && isNullable ? 'struct?' : field.item;
}

function printApi(api, min, max) {
  if (min > max) return;
  for (const message of [api.request, api.response]) {
    console.log([message.name, `${min}-${max}`, ...fieldWords(message.fields, min, max)].join(' '));
  }
}

console.log('# Generated from `tests/oracle/schemas` by `cargo xtask docs`; do not edit.');
for (const api of Object.values(loadApis('4.3.1')).sort((a, b) => a.key - b.key)) {
  printApi(api, api.min, api.request.unstable ? api.max + 1 : api.max);
  // The schemas of Kafka 4 lack some fields of the versions that it removed.
  const old = loadApis('3.9.1')[api.name];
  if (old) printApi(old, old.min, Math.min(old.max, api.min - 1));
}
