// The client side of SASL: SCRAM (RFC 5802) and OAUTHBEARER (RFC 7628) with unsigned tokens.
import { createHash, createHmac, pbkdf2Sync } from 'node:crypto';

/** The server signatures that the SCRAM exchanges of this process expect. */
const expectedSignatures = new Set();

const hmac = (bits, key, text) => createHmac(`sha${bits}`, key).update(text).digest();

/** `bits` is 256 or 512. */
export function salted(bits, password, salt, iterations) {
  return pbkdf2Sync(password, salt, iterations, bits / 8, `sha${bits}`);
}

/**
 * Returns the client-final message that follows the client-first message `first` and the server's `challenge`. `nonce`
 * replaces the nonce of the challenge, for which `%s` stands. `binding` replaces the channel binding.
 */
export function scramFinal({ bits, password, first, challenge, nonce = '%s', binding }) {
  const [, header, bare] = first.match(/^([^,]*,[^,]*,)(.*)$/);
  const [, serverNonce, salt, iterations] = String(challenge).match(/^r=([^,]*),s=([^,]*),i=(\d+)/) ?? [];
  if (!serverNonce) throw new Error(`"${challenge}" is not a SCRAM challenge`);
  const channelBinding = Buffer.from(binding ?? header).toString('base64');
  const withoutProof = `c=${channelBinding},r=${nonce.replace('%s', () => serverNonce)}`;
  const exchange = [bare, challenge, withoutProof].join();
  const secret = salted(bits, password, Buffer.from(salt, 'base64'), Number(iterations));
  expectedSignatures.add(`v=${hmac(bits, hmac(bits, secret, 'Server Key'), exchange).toString('base64')}`);
  const clientKey = hmac(bits, secret, 'Client Key');
  const signature = hmac(bits, createHash(`sha${bits}`).update(clientKey).digest(), exchange);
  const proof = clientKey.map((byte, at) => byte ^ signature[at]);
  return `${withoutProof},p=${proof.toString('base64')}`;
}

/**
 * Returns the first OAUTHBEARER message. The claims `iat` and `exp` are seconds from now. A claim that is null is left
 * out.
 */
export function bearer({ alg = 'none', signature = '', authorizationId, extensions = [], ...given }) {
  const claims = { iat: -60, exp: 3600, ...given };
  for (const [name, value] of Object.entries(claims)) {
    if (value === null) delete claims[name];
    else if (['iat', 'exp'].includes(name) && typeof value === 'number') claims[name] += Date.now() / 1000;
  }
  const encode = (json) => Buffer.from(JSON.stringify(json)).toString('base64url');
  const header = `n,${authorizationId ? `a=${authorizationId}` : ''},`;
  const token = [encode({ alg }), encode(claims), signature].join('.');
  return [header, `auth=Bearer ${token}`, ...extensions, '', ''].join('\x01');
}

/** Replaces the server's part of a SCRAM nonce, and a server signature if it is correct. */
export function normalizeToken(sent, received) {
  const text = received.toString();
  if (expectedSignatures.has(text)) return 'v=(correct)';
  const clientNonce = String(sent).match(/,r=([^,]+)/)?.[1];
  const start = `r=${clientNonce}`;
  return text.startsWith(start) ? start + text.slice(start.length).replace(/^[^,]+/, '(nonce)') : received;
}
