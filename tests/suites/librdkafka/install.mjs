// Builds the tests of librdkafka from the source in the crate rdkafka-sys.
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { run } from '../../programs.mjs';

/** The benchmarks use the same version. */
const MANIFEST = fileURLToPath(new URL('../../../bench/Cargo.toml', import.meta.url));

/** The shell tools of Apache Kafka that the tests call, with their Java classes. */
const SCRIPTS = {
  'kafka-acls.sh': 'org.apache.kafka.tools.AclCommand',
  'kafka-configs.sh': 'kafka.admin.ConfigCommand',
  'kafka-topics.sh': 'org.apache.kafka.tools.TopicCommand',
};

export function install(dir) {
  const metadata = JSON.parse(
    run(dir, 'cargo', ['metadata', '--locked', '--format-version', '1', '--manifest-path', MANIFEST]),
  );
  const crate = metadata.packages.find(({ name }) => name === 'rdkafka-sys');
  const source = join(dir, 'source');
  cpSync(join(dirname(crate.manifest_path), 'librdkafka'), source, { recursive: true });
  // Some tests create topics with three replicas, but there is only one broker.
  replace(
    join(source, 'tests/test.c'),
    'NewTopic_new(topicname, partition_cnt, replication_factor,',
    'NewTopic_new(topicname, partition_cnt, RD_MIN(replication_factor, 1),',
  );
  // Topic names contain __FILE__, here without its folders.
  replace(
    join(source, 'tests/test.c'),
    '        if (!strncmp(suffix, "main_", 5))',
    "        if (strrchr(suffix, '/'))\n                suffix = strrchr(suffix, '/') + 1;\n        if (!strncmp(suffix, \"main_\", 5))",
  );
  // This build has no zstd.
  replace(join(source, 'tests/0171-share_consumer_consume.c'), 'do_test_compression_codec("zstd");', '');
  for (const [script, tool] of Object.entries(SCRIPTS)) {
    mkdirSync(join(dir, 'kafka/bin'), { recursive: true });
    writeFileSync(join(dir, 'kafka/bin', script), `#!/bin/sh\nexec java -cp "$KAFKA_LIB/*" ${tool} "$@"\n`, {
      mode: 0o755,
    });
  }
  build(dir);
}

function build(dir) {
  const off = ['RDKAFKA_BUILD_EXAMPLES', 'WITH_CURL', 'WITH_ZSTD', 'ENABLE_LZ4_EXT'];
  const flags = [
    'CMAKE_BUILD_TYPE=None',
    'CMAKE_C_FLAGS=-O1',
    'CMAKE_CXX_FLAGS=-O1',
    'RDKAFKA_BUILD_STATIC=ON',
    'WITH_SSL=ON',
    'WITH_SASL=ON',
    ...off.map((name) => `${name}=OFF`),
  ];
  run(dir, 'cmake', ['-S', 'source', '-B', 'build', ...flags.map((flag) => `-D${flag}`)]);
  run(dir, 'cmake', ['--build', 'build', '--target', 'test-runner', '--parallel', '2']);
}

function replace(file, from, to) {
  const text = readFileSync(file, 'utf8');
  if (!text.includes(from)) throw new Error(`${file} does not contain ${from}`);
  writeFileSync(file, text.replace(from, to));
}
