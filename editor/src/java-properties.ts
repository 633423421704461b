// Turns the Properties of a pasted Kafka Streams program into the comments that set configs here.

const PUT = /^[ \t]*\w+\.(?:put|putIfAbsent|setProperty)\(\s*([^,;]+),\s*([^;]+)\);/gm;
const DECLARATION = /^[ \t]*(?:final )?(?:Properties|var) \w+ = new Properties\(\);/gm;
const CONFIG_CONSTANT = /^(?!TopicConfig)(?:\w+\.)?([A-Z_]+?)(?:_CLASS)?_CONFIG$/;
const CONFIG_LITERAL = /^"(?:consumer\.|producer\.)?([a-z]+(?:\.[a-z]+)+|acks|retries)"$/;

/** Configs that cannot apply here, with the reason. The application refuses any other config that it lacks. */
const NOT_APPLIED: [key: RegExp, reason: string][] = [
  [/^(application|client)\.id$/, 'the file name is the id'],
  [/^(bootstrap|security|sasl|ssl)\./, 'the application uses the cluster of this page'],
  [/^state\.dir$/, 'the stores are in memory'],
  [/cache\.max\.bytes/, 'the record cache is always off'],
  [/^num\.stream\.threads$/, 'each instance has one thread'],
  [/serializer$|^group\.id$/, 'it belongs to a producer or a consumer'],
];

/** Comments out the statements that set properties. `header` has a line for each property. */
export function extractProperties(source: string): { header: string[]; rest: string } {
  const commentOut = (statement: string) => statement.replace(/^/gm, '// ');
  const header: string[] = [];
  const rest = source.replace(PUT, (statement, keyCode: string, valueCode: string) => {
    const key = evaluateKey(keyCode.trim());
    if (!key) return statement;
    const [, reason] = NOT_APPLIED.find(([pattern]) => pattern.test(key)) ?? [];
    if (reason) header.push(`// Not applied: ${key}, because ${reason}.`);
    else header.push(`// config: ${key}=${evaluateValue(valueCode, source)}`);
    return commentOut(statement);
  });
  return { header, rest: rest.replace(DECLARATION, commentOut) };
}

function evaluateKey(code: string): string | undefined {
  const unprefixed = code.replace(/^\w+\.\w+Prefix\((.*)\)$/, '$1');
  const constant = CONFIG_CONSTANT.exec(unprefixed)?.[1];
  const key = constant?.toLowerCase().replaceAll('_', '.') ?? CONFIG_LITERAL.exec(unprefixed)?.[1];
  // Kafka 4 has renamed these.
  return key?.replace(/^default\.(?=.*handler)|\.class$/, '').replace(/^(?=(key|value)\.serde)/, 'default.');
}

/** Returns other code as it is, so that the application refuses it with the number of its line. */
function evaluateValue(code: string, source: string): string {
  let text = code.replace(/\s|\.getClass\(\)|\.class\b|\.get\w*Name\(\)/g, '');
  if (/^[a-z]\w*$/i.test(text)) text = new RegExp(`\\b${text} = (.*);`).exec(source)?.[1] ?? text;
  if (/^[\d_L* ]+$/.test(text)) {
    const factors = text.replace(/[_L]/g, '').split('*');
    return String(factors.reduce((product, factor) => product * Number(factor), 1));
  }
  return text
    .replace(/^"(.*)"$/, '$1')
    .replace(/^Serdes\.(\w+?)(\(\)|Serde)$/, '$1Serde')
    .replace(/^StreamsConfig\.(\w+)$/, (_, constant: string) => constant.toLowerCase());
}
