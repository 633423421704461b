// Tutorials show whole Java programs, but only the statements of a topology run here.

import { extractProperties } from './java-properties.js';

const NEW_BUILDER = /^[^/]*new StreamsBuilder\(/;
const END_OF_TOPOLOGY = /^[^/]*(new KafkaStreams\(|return \w+\.build\()/;
const METHOD_WITH_BUILDER = /^[^/=]*? (\w+)\([^)]*StreamsBuilder (\w+)[^;]*\{\s*$/;
const MODIFIERS = /(?<=^\s*)((public|protected|private|static) )+/;
const DECLARATION = /^\s*(import static |record .*\}\s*$)/;
const CONSTANT = /^\s*(?:final )?(?:Serde<.*>|String|int|long|double|Duration|Pattern) (\w+) = .*;/;
const SETUP = /\b(Properties|Logger) \w+ =/;
const COMMENT_OR_BLANK = /^\s*(\/\/|$)/;

/** Turns the lines around a topology into comments, and its properties into configs. */
export function withoutMainClass(source: string): string {
  const { header, rest } = extractProperties(source);
  const lines = rest.split('\n');
  const kept = findTopology(lines);
  if (kept.size === 0) return [...header, rest].join('\n');
  keepDeclarations(lines, kept);
  const converted = lines.map((line, index) => kept.get(index) ?? (COMMENT_OR_BLANK.test(line) ? line : `// ${line}`));
  return ['// Only the topology runs here. The file name is the application id.', ...header, ...converted].join('\n');
}

/** The new text of the lines that stay code, by their index. */
type KeptLines = Map<number, string>;

function findTopology(lines: string[]): KeptLines {
  const kept: KeptLines = new Map();
  const methods = keepMethodBodies(lines, kept);
  const begin = lines.findIndex((line) => NEW_BUILDER.test(line));
  const end = lines.findIndex((line, index) => index > begin && END_OF_TOPOLOGY.test(line));
  if (begin < 0) return kept;
  // The methods use the builder that every source gets.
  for (let index = methods.length > 0 ? begin + 1 : begin; index < end; index += 1) {
    const line = lines[index]!;
    const isCall = methods.some((method) => line.includes(`${method}(`));
    if (!isCall && !SETUP.test(line)) kept.set(index, line);
  }
  return kept;
}

/** Turns the methods that take a builder into blocks, and returns their names. */
function keepMethodBodies(lines: string[], kept: KeptLines): string[] {
  const names: string[] = [];
  for (const [begin, head] of lines.entries()) {
    const [, name, parameter] = METHOD_WITH_BUILDER.exec(head) ?? [];
    if (!name || isUnused(name, lines)) continue;
    const indentation = head.slice(0, head.search(/\S/));
    const end = lines.findIndex((line, index) => index > begin && line.trimEnd() === `${indentation}}`);
    if (end < 0) continue;
    names.push(name);
    const alias = parameter === 'builder' ? '' : ` var ${parameter} = builder;`;
    kept.set(begin, `${indentation}{${alias} // ${head.trim()}`);
    for (let index = begin + 1; index <= end; index += 1) kept.set(index, lines[index]!);
    if (/^\s*return [\w.()]+;/.test(lines[end - 1]!)) kept.delete(end - 1);
  }
  return names;
}

/** A text that creates no builder may be an excerpt, whose methods are called elsewhere. */
function isUnused(method: string, lines: string[]): boolean {
  const mention = new RegExp(`^[^/]*\\b${method}\\(`);
  const isWholeProgram = lines.some((line) => NEW_BUILDER.test(line));
  return isWholeProgram && lines.filter((line) => mention.test(line)).length === 1;
}

/** An unused constant may need things that do not exist here, such as `args`. */
function keepDeclarations(lines: string[], kept: KeptLines): void {
  const isUsed = (name: string) => [...kept.values()].some((line) => line.split(/\W+/).includes(name));
  for (let index = Math.min(...kept.keys()) - 1; index >= 0; index -= 1) {
    const line = lines[index]!.replace(MODIFIERS, '');
    const constant = CONSTANT.exec(line)?.[1];
    if (constant ? isUsed(constant) : DECLARATION.test(line)) kept.set(index, line);
  }
}
