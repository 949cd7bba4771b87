// Plans the steps that are due for managed certificates. Pure.
//
// P1. Each host of a route with `tls: auto` has one certificate. Its routes share it.
// P2. A certificate is renewed when its CA suggests (renewal-checks.ts), or else after a third of its lifetime.
// P3. An unused certificate is not renewed. It is kept for a while: the name may return, and CAs limit the certificates per name.

import { isLocalHost } from '../../model/network/private-hosts.ts';
import { nameOfRoute } from '../../model/network/route-names.ts';
import type { Certificate, Route } from '../../model/objects.ts';
import { certificateLimits } from './limits.ts';

export type Step =
  | { readonly kind: 'want'; readonly name: string; readonly host: string; readonly issuer: 'acme' | 'local' }
  | { readonly kind: 'order'; readonly certificate: Certificate }
  /** Asks the CA when to renew it. */
  | { readonly kind: 'check'; readonly certificate: Certificate }
  /** No route needs it since now, or one does again. */
  | { readonly kind: 'use'; readonly certificate: Certificate; readonly unusedSince: string | undefined }
  | { readonly kind: 'forget'; readonly certificate: Certificate };

export interface Facts {
  readonly routes: Iterable<Route>;
  readonly certificates: Iterable<Certificate>;
  readonly isCheckDue: (certificate: Certificate) => boolean;
  readonly nowMs: number;
}

export function stepsFor({ routes, certificates, isCheckDue, nowMs }: Facts): readonly Step[] {
  const needed = new Set<string>();
  for (const { spec } of routes) if (spec.tls === 'auto' && spec.host !== undefined) needed.add(spec.host);
  const names = new Set<string>();
  const covered = new Set<string>();
  const steps: Step[] = [];
  const checks: Step[] = [];
  for (const certificate of certificates) {
    names.add(certificate.metadata.name);
    const { hosts, issuer } = certificate.spec;
    const [host = ''] = hosts;
    if (issuer === 'file') continue;
    covered.add(host);
    const step = needed.has(host) ? stepForNeeded(certificate, nowMs) : stepForUnused(certificate, nowMs);
    if (step !== undefined) steps.push(step);
    else if (needed.has(host) && isCheckDue(certificate)) checks.push({ kind: 'check', certificate });
  }
  for (const host of needed) {
    if (covered.has(host)) continue;
    const name = freeName(host, names);
    names.add(name);
    steps.push({ kind: 'want', name, host, issuer: isLocalHost(host) ? 'local' : 'acme' });
  }
  return [...steps, ...checks]; // Orders go first.
}

function stepForNeeded(certificate: Certificate, nowMs: number): Step | undefined {
  if (certificate.status.unusedSince !== undefined)
    return { kind: 'use', certificate, unusedSince: undefined };
  return isDue(certificate.status, nowMs) ? { kind: 'order', certificate } : undefined;
}

function stepForUnused(certificate: Certificate, nowMs: number): Step | undefined {
  const { unusedSince } = certificate.status;
  if (unusedSince === undefined)
    return { kind: 'use', certificate, unusedSince: new Date(nowMs).toISOString() };
  return nowMs - Date.parse(unusedSince) > certificateLimits.unusedCertificateMs
    ? { kind: 'forget', certificate }
    : undefined;
}

/** Also when a leader left an order unfinished. */
function isDue(status: Certificate['status'], nowMs: number): boolean {
  const { chain, notBefore = '', notAfter = '', challenges, record, retryAt, renewAt } = status;
  if (challenges !== undefined || record !== undefined) return true;
  if (renewAt !== undefined) return nowMs >= Date.parse(renewAt);
  const thirdMs = chain === undefined ? 0 : (Date.parse(notAfter) - Date.parse(notBefore)) / 3;
  const retryMs = retryAt === undefined ? nowMs : Date.parse(retryAt);
  const isPlausible = retryMs <= nowMs + Math.max(thirdMs, longestWaitMs); // else the clock was wrong
  return nowMs >= (isPlausible || chain === undefined ? retryMs : Date.parse(notBefore) + thirdMs);
}

const longestWaitMs = 8 * 86_400_000;

/** The name of a route for the whole host, unless a certificate has that name. */
function freeName(host: string, taken: ReadonlySet<string>): string {
  const name = nameOfRoute({ host, path: '' });
  for (let number = 1; ; number += 1) {
    const free = number === 1 ? name : `${name.slice(0, 58)}-${number}`;
    if (!taken.has(free)) return free;
  }
}
