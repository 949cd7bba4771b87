// Asks the CA regularly when to renew each certificate, such as early before a revocation (RFC 9773 §4.2, §4.3).
// Owns: the time of each next check, in the leader's memory. Does not own: the time of the renewal, which is in the state.
//
// A1. The time of a renewal changes only if it is outside the CA's window, so a check usually writes nothing.
// A2. A renewal does not bring the next check forward, so a CA whose windows are always in the past causes no loop of orders.
// A3. No window delays a renewal into the last tenth of a certificate's lifetime.

import { messageOf } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import { type AcmeOptions, acmeSetting, parseAcmeOptions } from '../../model/network/acme-options.ts';
import type { Certificate } from '../../model/objects.ts';
import type { View } from '../../server/state/view.ts';
import { certificateIdOf } from './certificate-id.ts';
import { certificateLimits } from './limits.ts';
import type { ReadRenewalInfo, RenewalInfo } from './renewal-info.ts';

export interface RenewalChecksOptions {
  readonly view: Pick<View, 'settings'>;
  readonly renewalInfoReader: (options: AcmeOptions) => ReadRenewalInfo;
  readonly wallMs: () => number;
  /** In `[0, 1)`. */
  readonly random: () => number;
  readonly log: Log;
}

const { checkMs, checkMinMs, checkMaxMs, checkRetryMs } = certificateLimits;

/** Valid for one version of the setting `orion-acme`. */
export class RenewalChecks {
  readonly #options: RenewalChecksOptions;
  /** By the name of the certificate (A2). */
  readonly #nextMs = new Map<string, number>();
  /** Checks in close succession share a reader, and so one request for the directory. */
  #reader: { readonly read: ReadRenewalInfo; readonly sinceMs: number } | undefined;

  constructor(options: RenewalChecksOptions) {
    this.#options = options;
  }

  isDue({ metadata, spec, status }: Certificate): boolean {
    const { wallMs } = this.#options;
    const isSettled = status.chain !== undefined && status.attempts === undefined;
    if (spec.issuer !== 'acme' || !isSettled) return false;
    const leftMs = (this.#nextMs.get(metadata.name) ?? 0) - wallMs();
    return leftMs <= 0 || leftMs > checkMaxMs; // The clock may have jumped back.
  }

  /** Returns the new time of the renewal, or undefined if it stays. */
  async check({ metadata: { name }, status }: Certificate): Promise<number | undefined> {
    const { wallMs, random, log } = this.#options;
    try {
      const info = await this.#read(status.chain ?? '');
      const askedMs = info?.retryAfterSeconds === undefined ? checkMs : info.retryAfterSeconds * 1_000;
      const renewMs = info && renewalWithin(info, status, random());
      const minMs = renewMs !== undefined && renewMs < wallMs() + checkRetryMs ? checkRetryMs : checkMinMs; // A2
      this.#nextMs.set(name, wallMs() + Math.min(Math.max(askedMs, minMs), checkMaxMs));
      return renewMs;
    } catch (error) {
      log(
        { certificate: name, error: messageOf(error) },
        'cannot read the renewal information of a certificate',
      );
      this.#nextMs.set(name, wallMs() + checkRetryMs);
      return undefined;
    }
  }

  forget(name: string): void {
    this.#nextMs.delete(name);
  }

  async #read(chain: string): Promise<RenewalInfo | undefined> {
    const { view, renewalInfoReader, wallMs } = this.#options;
    const text = view.settings.get(acmeSetting)?.spec.data;
    const id = certificateIdOf(chain);
    if (text === undefined || id === undefined) return undefined;
    if (this.#reader === undefined || Math.abs(wallMs() - this.#reader.sinceMs) >= checkMinMs)
      this.#reader = { read: renewalInfoReader(parseAcmeOptions(text)), sinceMs: wallMs() };
    return this.#reader.read(id);
  }
}

function renewalWithin(
  window: RenewalInfo,
  status: Certificate['status'],
  fraction: number,
): number | undefined {
  const { notBefore = '', notAfter = '', renewAt } = status;
  const latestMs = Date.parse(notAfter) - (Date.parse(notAfter) - Date.parse(notBefore)) / 10; // A3
  const [startMs, endMs] = [Math.min(window.startMs, latestMs), Math.min(window.endMs, latestMs)];
  if (renewAt !== undefined && Date.parse(renewAt) >= startMs && Date.parse(renewAt) <= endMs)
    return undefined; // A1
  return startMs + fraction * (endMs - startMs);
}
