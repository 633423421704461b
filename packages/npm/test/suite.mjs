// Runs the conformance suite for stores (crates/log/src/suite) on the file store of this package.

/**
 * Runs every transcript of `text` and returns their number. `open` opens a store by name; a new name is an empty store.
 */
export async function runSuite(text, open) {
  const cases = parse(text);
  for (const [index, { name, steps }] of cases.entries()) {
    let store = await open(`case-${index}`);
    for (const { call, expected } of steps) {
      if (call === 'reopen') {
        await store.close();
        store = await open(`case-${index}`);
        continue;
      }
      const found = await execute(store, call);
      if (found !== expected) throw new Error(`${name}: ${call}\n expected: ${expected}\n    found: ${found}`);
    }
    await store.close();
  }
  return cases.length;
}

function parse(text) {
  const cases = [];
  const lines = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  for (let i = 0; i < lines.length; i++) {
    if (lines[i].startsWith('== ')) cases.push({ name: lines[i].slice(3), steps: [] });
    else if (lines[i] === 'reopen') cases.at(-1).steps.push({ call: 'reopen' });
    else cases.at(-1).steps.push({ call: lines[i], expected: lines[++i] });
  }
  return cases;
}

async function execute(store, call) {
  const [, verb, rest] = /^(\S+) ?(.*)$/.exec(call);
  let file;
  try {
    if (verb === 'store') {
      for (const operation of rest.split(', ').filter(Boolean)) queue(store, operation);
      await store.commit();
      return 'stored';
    }
    if (verb === 'load') {
      const loaded = [];
      for (const range of rest.split(' | ')) {
        const [name, position, length] = range.split(' ');
        file = name;
        loaded.push(textOf(await store.read(file, Number(position), Number(length))));
      }
      return `loaded ${loaded.join(' | ')}`;
    }
    const entries = await store.list(rest);
    return ['listed', ...entries.map(([name, length]) => `${name}:${length}`)].join(' ');
  } catch (error) {
    return verb === 'load' && error.code === 'ENOENT' ? `not found ${file}` : 'failed';
  }
}

function queue(store, operation) {
  const [verb, ...words] = operation.split(' ');
  switch (verb) {
    case 'append':
      return store.append(words[0], Number(words[1]), bytesOf(words[2]));
    case 'truncate':
      return store.truncate(words[0], Number(words[1]));
    case 'replace':
      return store.replace(words[0], bytesOf(words[1]));
    case 'rename':
      return store.rename(words[0], words[1]);
    case 'delete':
      return store.delete(words[0]);
    case 'delete-directory':
      return store.deleteDirectory(words[0]);
    case 'sync':
      return store.sync(words[0]);
    default:
      throw new Error(`unknown operation: ${operation}`);
  }
}

function bytesOf(text) {
  if (text === '-') return new Uint8Array();
  const parts = text.split('+').map((part) => {
    const [byte, times] = part.split('*');
    return times === undefined ? part : byte.repeat(Number(times));
  });
  return new TextEncoder().encode(parts.join(''));
}

/** Writes runs of eight and more equal bytes as `byte*count`. */
function textOf(bytes) {
  if (bytes.length === 0) return '-';
  const text = new TextDecoder().decode(bytes);
  const parts = [''];
  for (const [run] of text.matchAll(/(.)\1*/gs)) {
    if (run.length < 8) parts[parts.length - 1] += run;
    else parts.push(`${run[0]}*${run.length}`, '');
  }
  return parts.filter(Boolean).join('+');
}
