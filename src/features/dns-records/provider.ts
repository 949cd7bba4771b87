// What orion asks of a DNS provider, whichever it is.
//
// P1. A record set is changed as a whole, and only from what was read before: one that somebody changed meanwhile stays as it is.

import { type ErrorCode, OrionError } from '../../lib/errors.ts';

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
}

/** One zone at its provider. Every call may throw a {@link ProviderError}. */
export interface DnsProvider {
  /** Every set of the zone that has one of `recordTypes`. */
  list(): Promise<readonly RecordSet[]>;
  /** Undefined: there is none. */
  read(name: string, type: RecordType): Promise<RecordSet | undefined>;
  /**
   * Makes `after` of `before`, both with the same name and type; undefined: there is none. Throws CONFLICT, with nothing changed, if the
   * provider has another set than `before` (P1).
   */
  change(before: RecordSet | undefined, after: RecordSet | undefined): Promise<void>;
}

/** Why a provider did not do what it was asked for. */
export class ProviderError extends OrionError {
  /** How long it wants to be left alone, in milliseconds. */
  readonly retryAfterMs: number | undefined;

  constructor(code: ErrorCode, message: string, options: { retryAfterMs?: number; cause?: unknown } = {}) {
    super(code, message, options);
    this.retryAfterMs = options.retryAfterMs;
  }
}

/** Whether both say the same; the order of values does not matter. */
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
