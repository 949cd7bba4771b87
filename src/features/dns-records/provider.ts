// The interface of a DNS provider.
//
// P1. A record set changes as a whole, by compare-and-swap: a set that another client changed meanwhile is left alone.

import { type ErrorCode, OrionError } from '../../lib/errors.ts';
import { dnsRecordLimits } from './limits.ts';

export const recordTypes = ['A', 'AAAA', 'CNAME', 'TXT'] as const;
export type RecordType = (typeof recordTypes)[number];

/** All records with the same name and type. */
export interface RecordSet {
  /** As shop.example.org or *.example.org, in lower case, without a dot at the end. */
  readonly name: string;
  readonly type: RecordType;
  /** In no order, none twice. Texts are without quotation marks. */
  readonly values: readonly string[];
  readonly ttlSeconds: number;
  /** The user has turned on Cloudflare's proxy, which also fixes the TTL. */
  readonly isProxied?: true;
}

/** One zone at its provider. Every call may throw a {@link ProviderError}. */
export interface DnsProvider {
  /** Every set of the zone that has one of `recordTypes`. */
  list(): Promise<readonly RecordSet[]>;
  /** Undefined: there is none. */
  read(name: string, type: RecordType): Promise<RecordSet | undefined>;
  /**
   * Changes `before` into `after`, which have the same name and type; undefined means no set. Throws CONFLICT and changes nothing
   * if the provider's set differs from `before` (P1).
   */
  change(before: RecordSet | undefined, after: RecordSet | undefined): Promise<void>;
}

/** A failed request to a provider. */
export class ProviderError extends OrionError {
  /** The delay that the provider requests before a retry. */
  readonly retryAfterMs: number | undefined;

  constructor(code: ErrorCode, message: string, options: { retryAfterMs?: number; cause?: unknown } = {}) {
    super(code, message, options);
    this.retryAfterMs = options.retryAfterMs;
  }
}

/** Compares two sets, ignoring the order of values. */
export function isSameSet(a: RecordSet | undefined, b: RecordSet | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  const values = new Set(b.values);
  return (
    a.name === b.name &&
    a.type === b.type &&
    a.ttlSeconds === b.ttlSeconds &&
    a.values.length === values.size &&
    a.values.every((value) => values.has(value))
  );
}

/** The error for a zone that is too large to scan repeatedly. */
export const tooMany = (zone: string): ProviderError =>
  new ProviderError(
    'TOO_LARGE',
    `the zone ${zone} has more than ${dnsRecordLimits.dnsZoneRecordsMax} records: delegate a smaller one to the cluster`,
  );
