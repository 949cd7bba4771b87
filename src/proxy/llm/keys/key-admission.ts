// Admits requests to models by their keys: verifies the key, enforces its limits, and records its usage.

import { verify } from 'node:crypto';
import { firstWhere } from '../../../lib/first-where.ts';
import { hash128 } from '../../../lib/hash.ts';
import type { NetworkRowOf } from '../../../model/network/network-rows.ts';
import type { Access, Admission, AdmittedRequest, Caller, Meter } from '../admission.ts';
import { ModelError } from '../errors.ts';
import { type LedgerOptions, UsageLedger } from './ledger.ts';
import { keyLimits } from './limits.ts';
import { TokenMeter } from './meter.ts';

interface KeyAdmissionOptions extends LedgerOptions {
  /** Whether this machine has the credentials of a secure cluster. */
  readonly isSecure: () => boolean;
}

const minuteMs = 60_000;
const dayMs = 86_400_000;

export class KeyAdmission implements Admission {
  readonly #options: KeyAdmissionOptions;
  readonly #verifier = new KeyVerifier();
  readonly #ledger: UsageLedger;
  /** By key with a rate: the monotonic times of its recent requests, oldest first. */
  readonly #recent = new Map<string, number[]>();

  constructor(options: KeyAdmissionOptions) {
    this.#options = options;
    this.#ledger = new UsageLedger(options);
    options.table.onChange((changed) => {
      if (changed.includes('keys/all')) this.#forgetRevoked();
    });
  }

  identify(access: Access, header: (name: string) => string | undefined): Caller | ModelError {
    const { table, clock, isSecure } = this.#options;
    const keys = table.get('keys', 'all');
    if (access === 'api') return this.#caller({ name: '(api)' });
    if (access === 'public' || (keys === undefined && !isSecure())) return this.#caller({ name: '(public)' });
    const token = /^Bearer +(\S+)$/i.exec(header('authorization') ?? '')?.[1] ?? header('x-api-key');
    if (token === undefined) return unauthorized('Send a key in the header "Authorization: Bearer KEY".');
    const key = keys && this.#verifier.verify(token, keys, clock.wallMs());
    return key === undefined
      ? unauthorized('The key is unknown, read-only, expired or revoked.')
      : this.#caller(key);
  }

  close(): void {
    this.#ledger.close();
  }

  #caller(key: Key): Caller {
    return {
      isRestricted: key.models !== undefined,
      mayUse: (model) => key.models?.includes(model) ?? true,
      admit: (request) => this.#admit(key, request),
    };
  }

  #admit(key: Key, request: AdmittedRequest): Meter | ModelError {
    const refusal = this.#checkTokens(key) ?? this.#countRequest(key);
    if (refusal !== undefined) this.#ledger.add(key.name, request.model, { limited: 1 });
    return refusal ?? new TokenMeter(request, (model, counts) => this.#ledger.add(key.name, model, counts));
  }

  #checkTokens({ name, tokensPerDay }: Key): ModelError | undefined {
    if (tokensPerDay === undefined || this.#ledger.tokensToday(name) < tokensPerDay) return undefined;
    const seconds = Math.ceil((dayMs - (this.#options.clock.wallMs() % dayMs)) / 1_000);
    const message = `The key "${name}" has reached its limit of tokens per day (${tokensPerDay}). Retry after 00:00 UTC.`;
    return new ModelError(429, 'insufficient_quota', message, seconds);
  }

  /** A refused request does not count, so a client that retries too early still gets its turn. */
  #countRequest({ name, requestsPerMinute }: Key): ModelError | undefined {
    if (requestsPerMinute === undefined) return undefined;
    const nowMs = this.#options.clock.monotonicMs();
    const times = this.#recent.get(name) ?? [];
    this.#recent.set(name, times);
    const expired = firstWhere(times, (timeMs) => timeMs > nowMs - minuteMs);
    times.splice(0, expired);
    const oldestMs = times.at(-requestsPerMinute);
    if (oldestMs === undefined) return void times.push(nowMs);
    const seconds = Math.ceil((oldestMs + minuteMs - nowMs) / 1_000);
    const message = `The key "${name}" has reached its limit of requests per minute (${requestsPerMinute}). Retry in ${seconds} s.`;
    return new ModelError(429, 'rate_limit_exceeded', message, seconds);
  }

  #forgetRevoked(): void {
    const keys = Object.values(this.#options.table.get('keys', 'all')?.tokens ?? {});
    const names = new Set(keys.map(({ name }) => name));
    for (const name of this.#recent.keys()) if (!names.has(name)) this.#recent.delete(name);
  }
}

const unauthorized = (reason: string): ModelError =>
  new ModelError(401, 'invalid_api_key', `${reason} \`orion token create --role model\` creates one.`);

type KeysRow = NetworkRowOf['keys'];
type Key = KeysRow['tokens'][string];

interface Signed {
  readonly uid: string;
  readonly publicKey: string;
}

/**
 * Verifies access tokens (src/server/security/tokens.ts) with the cluster's public keys, so that it works without a peer. The
 * algorithm is fixed, and a payload is parsed only after its signature is verified. A JWT library would make each request
 * asynchronous.
 */
class KeyVerifier {
  /** By a digest of the token. */
  readonly #verified = new Map<string, Signed>();

  /** Undefined if the cluster did not issue `token`, or it was revoked or has expired. */
  verify(token: string, { publicKeys, tokens }: KeysRow, nowMs: number): Key | undefined {
    const digest = hash128(token);
    const signed = this.#verified.get(digest) ?? verifySignature(token, publicKeys);
    if (signed === undefined || !publicKeys.includes(signed.publicKey)) return undefined;
    if (this.#verified.size >= keyLimits.verifiedMax) this.#verified.clear();
    this.#verified.set(digest, signed);
    const key = tokens[signed.uid];
    return key?.expiresAt !== undefined && Date.parse(key.expiresAt) <= nowMs ? undefined : key;
  }
}

function verifySignature(token: string, publicKeys: readonly string[]): Signed | undefined {
  const [, header, payload, signature] = /^([\w-]+)\.([\w-]+)\.([\w-]{86})$/.exec(token) ?? [];
  if (payload === undefined || signature === undefined) return undefined;
  const data = Buffer.from(`${header}.${payload}`);
  const publicKey = publicKeys.findLast((pem) =>
    verify(null, data, pem, Buffer.from(signature, 'base64url')),
  );
  if (publicKey === undefined) return undefined;
  const { jti } = JSON.parse(Buffer.from(payload, 'base64url').toString()) as { readonly jti: string };
  return { uid: jti, publicKey };
}
