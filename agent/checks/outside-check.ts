// Checks a target outside the cluster once. The result has only a status or an error code, so a rule cannot read from the target.

import type { LookupFunction } from 'node:net';
import { parseAddress } from '../../src/lib/address.ts';
import { assert } from '../../src/lib/assert.ts';
import type { Clock } from '../../src/lib/clock.ts';
import { type CheckResult, type CheckTarget, outsideCheckLimits } from '../../src/model/outside-check.ts';
import { statusErrors } from '../../src/platform/net/http-status.ts';
import { connectFastest, type RaceOptions } from '../../src/platform/net/sockets.ts';
import { statusOfUrl } from '../../src/platform/net/url-status.ts';

const untrusted = 'untrusted certificate, which `verify: false` accepts';

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection closed without a response',
  EHOSTUNREACH: 'host unreachable',
  ENETUNREACH: 'network unreachable',
  ENOTFOUND: 'unknown host name',
  EAI_AGAIN: 'DNS lookup failed',
  [statusErrors.notHttp]: 'response is not HTTP',
  [statusErrors.headTooLarge]: 'response headers are too large',
  CERT_HAS_EXPIRED: 'expired certificate',
  ERR_TLS_CERT_ALTNAME_INVALID: 'certificate for another host name',
  DEPTH_ZERO_SELF_SIGNED_CERT: untrusted,
  SELF_SIGNED_CERT_IN_CHAIN: untrusted,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: untrusted,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: untrusted,
};

/** Never rejects. */
export async function checkOutside(
  target: CheckTarget,
  lookup: LookupFunction,
  clock: Clock,
): Promise<CheckResult> {
  const timeout = new AbortController();
  const cancel = clock.after(outsideCheckLimits.timeoutMs, () => timeout.abort());
  const connection = { lookup, signal: timeout.signal };
  try {
    return await ('tcp' in target ? checkTcp(target.tcp, connection) : checkHttp(target, connection));
  } catch (error) {
    const late = `no response within ${outsideCheckLimits.timeoutMs / 1000} s`;
    return { passed: false, reason: timeout.signal.aborted ? late : explain(error) };
  } finally {
    cancel();
    timeout.abort(); // closes the connection
  }
}

function explain(error: unknown): string {
  const { code = 'unknown error' } = error as NodeJS.ErrnoException;
  return reasons[code] ?? (/^(EPROTO$|ERR_SSL_)/.test(code) ? `TLS handshake failed (${code})` : code);
}

async function checkTcp(target: string, connection: RaceOptions): Promise<CheckResult> {
  const address = parseAddress(target);
  assert(address !== undefined, 'the protocol admits only valid addresses');
  await connectFastest(address, connection);
  return { passed: true, reason: 'connected' };
}

async function checkHttp(
  { http: url, verify }: Extract<CheckTarget, { http: string }>,
  connection: RaceOptions,
): Promise<CheckResult> {
  const status = await statusOfUrl(new URL(url), { ...connection, verify: verify !== false });
  if (status === 101) return { passed: false, reason: 'unexpected protocol upgrade' };
  return { passed: status >= 200 && status < 400, reason: `status ${status}` };
}
