// All integration tests of kafka-python, over TLS and with a login.
import * as plaintext from '../kafka-python/suite.mjs';

export { atOnce, command, install, needs, notes, settings, verdict } from '../kafka-python/suite.mjs';

export const about = "kafka-python's integration tests (3.0.13) over SASL_SSL, with SCRAM-SHA-512 and an authorizer";
export const installation = 'kafka-python';
export const locks = plaintext.locks.map((file) => `../kafka-python/${file}`);

/** The tests of SASL and TLS choose their own protocols, so they run only in the suite kafka-python. */
export function tests(dir) {
  const others = plaintext.tests(dir).filter((test) => !test.secured);
  return others.map((test) => ({ ...test, secured: true, protocol: 'SASL_SSL', mechanism: 'SCRAM-SHA-512' }));
}
