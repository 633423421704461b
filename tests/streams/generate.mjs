// Generates a random topology that javac accepts, with inputs. README.md has the format.

/** The types of values. Each can be made from a string and printed as one, so any operator can follow any other. */
const TYPES = {
  String: {
    serde: 'Serdes.String()',
    from: (text) => `tail.apply(${text})`,
    inputs: ['a', 'b', 'c', 'd,e', 'f,g,f', 'hij', ''],
  },
  Long: {
    serde: 'Serdes.Long()',
    from: (text) => `(${text}).hashCode() % 50L + 50`,
    inputs: ['1', '2', '7', 'F'].map((digit) => `${'%00'.repeat(7)}%0${digit}`),
  },
  Double: { serde: 'Serdes.Double()', from: (text) => `(${text}).hashCode() % 100 / 8.0` },
  Item: {
    serde: 'JsonSerde.of(Item.class)',
    from: (text) => `new Item(tail.apply(${text}), (${text}).length())`,
    inputs: ['{"id":"x","at":4}', '{"at":27,"id":"y","more":1}', '{"id":"z"}', '{"at":13}', '{"at":-1}'],
  },
  'List<String>': {
    serde: 'Serdes.ListSerde(ArrayList.class, Serdes.String())',
    from: (text) => `Arrays.asList(tail.apply(${text}), null)`,
  },
};

const PREAMBLE = [
  'record Item(String id, long at) {}',
  'Function<String, String> tail = text -> text.substring(Math.max(0, text.length() - 7));',
];

export function generateCase(seed) {
  return new Generator(seed).generate();
}

class Generator {
  lines = [...PREAMBLE];
  topics = [];
  variables = [];
  names = 0;

  constructor(seed) {
    this.seed = seed;
    this.state = Math.imul(seed, 0x9e3779b1) || 1;
    this.skipsErrors = this.chance(20);
  }

  generate() {
    const steps = [
      this.transformStream,
      this.transformStream,
      this.split,
      this.merge,
      this.repartition,
      this.toTable,
      this.aggregateStream,
      this.aggregateStream,
      this.aggregateStream,
      this.transformTable,
      this.aggregateTable,
      this.suppress,
      this.toStream,
      this.joinStreams,
      this.joinStreams,
      this.joinTable,
      this.joinGlobalTable,
      this.joinTables,
      this.joinTables,
    ];
    for (let left = 1 + this.below(6); left > 0; left--) this.pick(steps).call(this);
    for (const variable of this.variables.filter(({ isUsed }) => !isUsed || this.chance(15))) this.write(variable);
    const handlers = [
      'deserialization.exception.handler=org.apache.kafka.streams.errors.LogAndContinueExceptionHandler',
      'processing.exception.handler=org.apache.kafka.streams.errors.LogAndContinueProcessingExceptionHandler',
      'errors.dead.letter.queue.topic.name=dead',
    ];
    const configs = this.skipsErrors ? handlers.map((config) => `config ${config}`) : [];
    return [`=== seed ${this.seed}`, ...configs, ...this.lines.map((line) => `| ${line}`), ...this.inputs(), ''].join(
      '\n',
    );
  }

  /** Timestamps are often equal, and sometimes late. */
  inputs() {
    let time = 0;
    return Array.from({ length: 12 + 4 * this.topics.length }, () => {
      const { name, type, kind } = this.pick(this.topics);
      time += this.pick([0, 0, 1, 1, 2, 3, 5, 12]);
      const timestamp = this.chance(25) ? Math.max(0, time - this.below(20)) : time;
      const key = this.chance(7) ? '~' : this.pick(['k0', 'k0', 'k1', 'k2']);
      const isBroken = this.skipsErrors && kind !== 'GlobalKTable' && this.chance(10);
      const value = this.pick(isBroken ? ['{', '{"at":"1"}', '{"id":1}', '{"at":1.5}', '[]'] : TYPES[type].inputs);
      return `> ${name} ${timestamp} ${key}:${this.chance(12) ? '~' : value}`;
    });
  }

  source(kind) {
    const same = this.topics.find((topic) => kind === 'KStream' && topic.kind === kind && this.chance(10));
    const topic = same ?? {
      name: `in${this.topics.length}`,
      kind,
      type: this.pick(['String', 'String', 'Long', 'Item']),
    };
    if (!same) this.topics.push(topic);
    const { name, type } = topic;
    const extractor = '.withTimestampExtractor((r, before) -> r.value() == null ? before : ((Item) r.value()).at())';
    const hasExtractor = type === 'Item' && kind !== 'GlobalKTable' && this.chance(50);
    const consumed = hasExtractor
      ? `Consumed.with(Serdes.String(), ${TYPES[type].serde})${extractor}`
      : this.options('Consumed', type);
    const store = kind !== 'KStream' && this.chance(30) && `Materialized.as("${this.name()}")`;
    const method = { KStream: 'stream', KTable: 'table', GlobalKTable: 'globalTable' }[kind];
    return this.declare(kind, type, call('builder', method, `"${name}"`, consumed, store));
  }

  transformStream() {
    const stream = this.use('KStream');
    const type = this.type();
    const value = this.value(type, '"" + v');
    const [method, result, lambda] = this.pick([
      [this.pick(['filter', 'filterNot']), stream.type, this.predicate()],
      ['peek', stream.type, '(k, v) -> {}'],
      ['selectKey', stream.type, `(k, v) -> ${this.key()}`],
      ['mapValues', type, `v -> ${value}`],
      ['mapValues', type, `(k, v) -> ${this.value(type, 'k + ":" + v')}`],
      ['map', type, `(k, v) -> KeyValue.pair(${this.key()}, ${value})`],
      ['flatMapValues', 'String', 'v -> Arrays.asList(String.valueOf(v).split(","))'],
      ['flatMap', stream.type, `(k, v) -> List.of(new KeyValue<>(k, v), KeyValue.pair(${this.key()}, v))`],
    ]);
    this.declare('KStream', result, call(stream.name, method, lambda, this.named()));
  }

  split() {
    const { name, type } = this.use('KStream');
    const prefix = this.name();
    const branches = `.branch(${this.predicate()}).branch(${this.predicate()}, Branched.as("-b"))`;
    const hasDefault = this.chance(50);
    const end = hasDefault
      ? `.defaultBranch(Branched.withFunction(s -> s.filter(${this.predicate()})))`
      : '.noDefaultBranch()';
    this.lines.push(`var ${prefix} = ${name}.split(Named.as("${prefix}"))${branches}${end};`);
    for (const suffix of hasDefault ? ['1', '-b', '0'] : ['1', '-b'])
      this.declare('KStream', type, `${prefix}.get("${prefix}${suffix}")`);
  }

  merge() {
    const one = this.use('KStream');
    const other = this.use('KStream');
    const converted = one.type === other.type ? '' : `.mapValues(v -> ${TYPES[one.type].from('"" + v')})`;
    this.declare('KStream', one.type, call(one.name, 'merge', other.name + converted, this.named()));
  }

  repartition() {
    const { name, type } = this.use('KStream');
    this.declare('KStream', type, call(name, 'repartition', this.options('Repartitioned', type)));
  }

  toTable() {
    const { name, type } = this.use('KStream');
    this.declare('KTable', type, call(name, 'toTable', this.named(), this.materialized(type)));
  }

  aggregateStream() {
    const stream = this.use('KStream');
    const options = this.options('Grouped', stream.type);
    const grouped = this.chance(50)
      ? call(stream.name, 'groupByKey', options)
      : call(stream.name, 'groupBy', `(k, v) -> ${this.key()}`, options);
    const variable = this.name();
    this.lines.push(`KGroupedStream<String, ${stream.type}> ${variable} = ${grouped};`);
    do {
      const grace = this.duration([0, 2, 5, 20]);
      const [store, windows] = this.pick([
        ['KeyValueStore'],
        ['WindowStore', `TimeWindows.ofSizeAndGrace(${this.duration([5, 10])}, ${grace})`],
        [
          'WindowStore',
          `TimeWindows.ofSizeAndGrace(${this.duration([6, 10])}, ${grace}).advanceBy(${this.duration([4, 5])})`,
        ],
        ['SessionStore', `SessionWindows.ofInactivityGapAndGrace(${this.duration([1, 3, 8])}, ${grace})`],
      ]);
      const receiver = windows ? call(variable, 'windowedBy', windows) : variable;
      const table = this.aggregate(receiver, stream.type, store, false);
      if (windows && options && this.chance(40)) {
        table.isUsed = true;
        const suppressed = `Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded())${this.withName()}`;
        this.declare('KTable', table.type, call(table.name, 'suppress', suppressed), store);
      }
    } while (this.chance(15));
  }

  aggregateTable() {
    const table = this.use('KTable', { allowsWindows: true });
    const variable = this.name();
    const grouped = call(
      table.name,
      'groupBy',
      `(k, v) -> KeyValue.pair(${this.key()}, v)`,
      this.options('Grouped', table.type),
    );
    this.lines.push(`KGroupedTable<String, ${table.type}> ${variable} = ${grouped};`);
    do this.aggregate(variable, table.type, 'KeyValueStore', true);
    while (this.chance(15));
  }

  aggregate(receiver, input, store, isTable) {
    const method = this.pick(['count', 'reduce', 'aggregate']);
    const type = { count: 'Long', reduce: input, aggregate: this.type() }[method];
    const combine = (parameters, sign) => `(${parameters}) -> ${this.value(type, `a + "${sign}" + v`)}`;
    const lambdas = {
      count: [],
      reduce: [combine('a, v', '+'), isTable && combine('a, v', '-')],
      aggregate: [
        `() -> ${TYPES[type].from('"0"')}`,
        combine('k, v, a', '+'),
        isTable && combine('k, v, a', '-'),
        store === 'SessionStore' && combine('k, a, v', '|'),
      ],
    }[method];
    const materialized = (method === 'aggregate' || this.chance(50)) && this.materialized(type, store);
    return this.declare(
      'KTable',
      type,
      call(receiver, method, ...lambdas, materialized && this.named(), materialized),
      store,
    );
  }

  transformTable() {
    const table = this.use('KTable', { allowsWindows: true });
    const method = this.pick(['filter', 'filterNot', 'mapValues']);
    const type = method === 'mapValues' ? this.type() : table.type;
    const lambda = method === 'mapValues' ? `v -> ${this.value(type, '"m" + v')}` : this.predicate();
    const materialized = !table.isWindowed && this.chance(50) && this.materialized(type);
    this.declare('KTable', type, call(table.name, method, lambda, this.named(), materialized), table.store);
  }

  suppress() {
    const { name, type } = this.use('KTable');
    const buffer = this.pick(['unbounded()', 'maxRecords(1)', 'maxRecords(2).emitEarlyWhenFull()']);
    const suppressed = `Suppressed.untilTimeLimit(${this.duration([0, 4, 10])}, BufferConfig.${buffer})${this.withName()}`;
    this.declare('KTable', type, call(name, 'suppress', suppressed));
  }

  toStream() {
    const table = this.use('KTable', { allowsWindows: true });
    const mapper = table.isWindowed ? '(k, v) -> k.key()' : this.chance(30) && `(k, v) -> ${this.key()}`;
    this.declare('KStream', table.type, call(table.name, 'toStream', mapper, this.named()));
  }

  joinStreams() {
    const left = this.use('KStream');
    const right = this.use('KStream', { besides: left });
    const type = this.type();
    const shift = this.pick(['', '', `.before(${this.duration([0, 7])})`, `.after(${this.duration([0, 7])})`]);
    const windows = `JoinWindows.ofTimeDifferenceAndGrace(${this.duration([0, 2, 5])}, ${this.duration([0, 3, 15])})${shift}`;
    const options = this.options('StreamJoined', left.type, right.type);
    const store = options && this.chance(30) ? `.withStoreName("${this.name()}")` : '';
    const method = this.pick(['join', 'leftJoin', 'outerJoin']);
    this.declare(
      'KStream',
      type,
      call(left.name, method, right.name, this.joiner(type, true), windows, options + store),
    );
  }

  joinTable() {
    const stream = this.use('KStream');
    const table = this.use('KTable');
    const type = this.type();
    const options = this.options('Joined', stream.type, table.type);
    this.declare(
      'KStream',
      type,
      call(stream.name, this.pick(['join', 'leftJoin']), table.name, this.joiner(type, true), options),
    );
  }

  joinGlobalTable() {
    const stream = this.use('KStream');
    const table = this.use('GlobalKTable');
    const type = this.type();
    const lambdas = [`(k, v) -> ${this.key()}`, this.joiner(type, true)];
    this.declare(
      'KStream',
      type,
      call(stream.name, this.pick(['join', 'leftJoin']), table.name, ...lambdas, this.named()),
    );
  }

  joinTables() {
    const left = this.use('KTable');
    const right = this.use('KTable', { besides: left });
    const type = this.type();
    const method = this.pick(['join', 'leftJoin', 'outerJoin']);
    const materialized = this.chance(50) && this.materialized(type);
    this.declare(
      'KTable',
      type,
      call(left.name, method, right.name, this.joiner(type, false), this.named(), materialized),
    );
  }

  write({ name, kind, type, store, isWindowed }) {
    if (kind === 'GlobalKTable') return;
    const keySerde =
      store === 'WindowStore' ? 'timeWindowedSerdeFrom(String.class, 10)' : 'sessionWindowedSerdeFrom(String.class)';
    const produced = isWindowed
      ? `Produced.with(WindowedSerdes.${keySerde}, ${TYPES[type].serde})`
      : this.options('Produced', type);
    this.lines.push(
      `${call(kind === 'KTable' ? `${name}.toStream()` : name, 'to', `"out${this.below(3)}"`, produced)};`,
    );
  }

  /** Picks a variable, and prefers one that is not used yet. */
  use(kind, { allowsWindows = false, besides } = {}) {
    const excluded = this.chance(85) ? besides : undefined;
    const known = this.variables.filter(
      (other) => other.kind === kind && other !== excluded && (allowsWindows || !other.isWindowed),
    );
    const unused = known.filter(({ isUsed }) => !isUsed);
    const variable =
      (this.chance(80) && this.pick(unused)) || (this.chance(60) && this.pick(known)) || this.source(kind);
    variable.isUsed = true;
    return variable;
  }

  declare(kind, type, expression, store = 'KeyValueStore') {
    const variable = { name: `v${this.variables.length}`, kind, type, store, isWindowed: store !== 'KeyValueStore' };
    this.variables.push(variable);
    this.lines.push(
      `${kind}<${variable.isWindowed ? 'Windowed<String>' : 'String'}, ${type}> ${variable.name} = ${expression};`,
    );
    return variable;
  }

  /** Serdes are sometimes left out where the default does not fit. Then they are inherited, or the record fails. */
  options(className, ...types) {
    const hasDefaults = types.every((type) => type === 'String');
    const mistakePercent = className === 'Consumed' ? 0 : 6;
    if (this.chance(hasDefaults ? 50 : mistakePercent)) return '';
    const serdes = ['String', ...types].map((type) => TYPES[type].serde);
    return `${className}.<String, ${types.join(', ')}>with(${serdes.join(', ')})${this.withName()}`;
  }

  materialized(type, store = 'KeyValueStore') {
    if (type === 'String' && this.chance(40)) return '';
    const start = this.chance(50)
      ? `as("${this.name()}").withValueSerde(${TYPES[type].serde})`
      : `with(Serdes.String(), ${TYPES[type].serde})`;
    const extra = this.pick([
      '',
      '',
      '',
      '.withCachingDisabled()',
      '.withLoggingDisabled()',
      '.withRetention(Duration.ofMillis(40))',
    ]);
    return `Materialized.<String, ${type}, ${store}<Bytes, byte[]>>${start}${extra}`;
  }

  joiner(type, allowsKey) {
    return allowsKey && this.chance(20)
      ? `(k, a, b) -> ${this.value(type, '"" + a + k + b')}`
      : `(a, b) -> ${this.value(type, 'a + "&" + b')}`;
  }

  /** An expression that is sometimes null, and sometimes throws. */
  value(type, text) {
    const throws = this.chance(this.skipsErrors ? 30 : 2);
    const value = TYPES[type].from(throws ? `${text} + 1 / ((${text}).hashCode() % 7)` : text);
    return this.chance(20) ? `(${text}).hashCode() % 4 == 0 ? null : ${value}` : value;
  }

  key() {
    const key = `"k" + Math.floorMod(("" + ${this.pick(['v', 'k + v'])}).hashCode(), ${this.pick([2, 3])})`;
    return this.chance(30) ? `("" + v).hashCode() % 5 == 0 ? null : ${key}` : key;
  }

  predicate() {
    return `(k, v) -> ("${this.below(9)}" + k + v).hashCode() % ${this.pick([2, 3])} != 0`;
  }

  type() {
    return this.chance(60) ? 'String' : this.pick(Object.keys(TYPES));
  }

  duration(choices) {
    return `Duration.ofMillis(${this.pick(choices)})`;
  }

  named() {
    return this.chance(20) && `Named.as("${this.name()}")`;
  }

  withName() {
    return this.chance(30) ? `.withName("${this.name()}")` : '';
  }

  name() {
    return `n${this.names++}x`;
  }

  pick(choices) {
    return choices[this.below(choices.length)];
  }

  chance(percent) {
    return this.below(100) < percent;
  }

  below(limit) {
    this.state ^= this.state << 13;
    this.state ^= this.state >>> 17;
    this.state ^= this.state << 5;
    return Math.floor(((this.state >>> 0) / 2 ** 32) * limit);
  }
}

/** Leaves out the arguments that are false or empty. */
function call(receiver, method, ...parts) {
  return `${receiver}.${method}(${parts.filter(Boolean).join(', ')})`;
}
