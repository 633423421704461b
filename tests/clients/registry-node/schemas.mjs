// The registry test (see tests/clients/README.md) with @confluentinc/schemaregistry.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';

const require = createRequire(`${process.env.CLIENT_HOME}/`);
const confluent = require('@confluentinc/schemaregistry');
const { create } = require('@bufbuild/protobuf');
const { ApiSchema } = require('@bufbuild/protobuf/wkt');

// Each client has a cache, so only a new one asks the registry.
const connect = () => new confluent.SchemaRegistryClient({ baseURLs: [process.env.REGISTRY] });
const { VALUE } = confluent.SerdeType;

const values = { Avro: { name: 'tea' }, Json: { name: 'tea' }, Protobuf: create(ApiSchema, { name: 'tea' }) };
for (const [format, value] of Object.entries(values)) {
  for (const config of [{ autoRegisterSchemas: true }, { useLatestVersion: true }]) {
    const serializer = new confluent[`${format}Serializer`](connect(), VALUE, config);
    serializer.registry?.add(ApiSchema);
    const bytes = await serializer.serialize(format, value);
    const deserializer = new confluent[`${format}Deserializer`](connect(), VALUE, {});
    assert.equal((await deserializer.deserialize(format, bytes)).name, 'tea');
  }
}

const client = connect();
const incompatible = { schema: '"int"' };
assert.deepEqual(await client.getAllSubjects(), ['Avro-value', 'Json-value', 'Protobuf-value']);
assert.equal(await client.testSubjectCompatibility('Avro-value', incompatible), false);
await assert.rejects(client.register('Avro-value', incompatible), { status: 409, errorCode: 40901 });
await client.updateCompatibility('Avro-value', 'NONE');
assert.equal(await client.register('Avro-value', incompatible), 4);
assert.deepEqual(await client.deleteSubject('Avro-value'), [1, 2]);
console.log('three formats');
