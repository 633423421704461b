// Recognizes the language of pasted code.

export type Language = 'JavaScript' | 'Kafka Streams' | 'Java' | 'Python';

/** The first match decides. No pattern matches valid code of an earlier language, outside of strings and comments. */
const SIGNS: [Language, RegExp][] = [
  ['JavaScript', /^\s*(const|let) [\w{[]|^\s*import .* from ""|\brequire\(""\)/m],
  ['Kafka Streams', /\bnew StreamsBuilder\(|\b(KStream|KTable)<|\bbuilder\s*\.(<.*>)?(stream|table)\(/],
  ['Java', /\bnew Kafka(Producer|Consumer)<|@KafkaListener|\bKafkaTemplate<|\bpublic static void main\(/],
  ['Python', /^from [\w.]+ import |^import [\w.]+$|^(async )?def \w+\(.*:$/m],
];
const COMMENT_OR_STRING = /"""[\s\S]*?"""|\/\/.*|\/\*[\s\S]*?\*\/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`[^`]*`/g;

/** Returns `undefined` if the text could be in any language. */
export function detectLanguage(source: string): Language | undefined {
  const code = source.replace(COMMENT_OR_STRING, (text) => (text.startsWith('/') ? '' : '""'));
  return SIGNS.find(([, sign]) => sign.test(code))?.[0];
}
