// Parses the parameters of a list request: selectors, version and paging.
//
// `continue` is opaque to clients. It encodes the version of the first page, the selection, and the last name returned.

import { OrionError } from '../../../lib/errors.ts';
import { hash128 } from '../../../lib/hash.ts';
import type { Collection } from '../../../model/kinds.ts';
import type { View } from '../../state/view.ts';
import { servingLimits } from '../limits.ts';
import type { Query } from '../request.ts';
import { fellBehind } from '../watch/watcher.ts';
import { fieldSelector, labelSelector, type Selector } from './selectors.ts';

export interface ListRequest {
  /** Undefined: as of now. */
  readonly at: number | undefined;
  /** Names behind this one are given. */
  readonly after: string;
  /** Undefined: all. */
  readonly limit: number | undefined;
  /** Undefined: every object is selected. */
  readonly selects: Selector | undefined;
  /** What the next page is asked for with. */
  continueAfter(name: string, index: number): string;
}

/** Throws MALFORMED. */
export function listRequestOf(collection: Collection, query: Query<string>): ListRequest {
  const { labelSelector: labels, fieldSelector: fields } = query;
  const selectors: Selector[] = [];
  if (labels !== undefined) selectors.push(labelSelector(labels));
  if (fields !== undefined) selectors.push(fieldSelector(fields));
  const selection = hash128(JSON.stringify([collection, labels, fields])).slice(0, 8);
  const page = query.continue === undefined ? undefined : pageOf(query.continue, selection);
  if (page !== undefined && query.at !== undefined) {
    throw new OrionError(
      'MALFORMED',
      '"at" cannot be combined with "continue", which already fixes the version.',
    );
  }
  return {
    at: page?.index ?? versionOf(query.at),
    after: page?.after ?? '',
    limit: limitOf(query.limit),
    selects: selectors.length === 0 ? undefined : (object) => selectors.every((selects) => selects(object)),
    continueAfter: (name, index) => Buffer.from(`${index} ${selection} ${name}`).toString('base64url'),
  };
}

/** `at` of a query. Throws MALFORMED. */
export function versionOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new OrionError('MALFORMED', '"at" must be a resourceVersion (digits only).');
}

/** Throws what says why `index` cannot be read; `isStale`: this peer may be behind the others. */
export function assertKnown(view: View, index: number, isStale: boolean): void {
  if (index < view.windowStart) throw fellBehind(view.windowStart, 'EXPIRED');
  if (index <= view.appliedIndex) return;
  const message = `Version ${index} does not exist yet: this peer has applied ${view.appliedIndex}.`;
  throw new OrionError(isStale ? 'BUSY' : 'MALFORMED', message);
}

function limitOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const max = servingLimits.listLimitMax;
  if (/^[1-9]\d{0,3}$/.test(text) && Number(text) <= max) return Number(text);
  throw new OrionError('MALFORMED', `"limit" must be a whole number from 1 to ${max}.`);
}

function pageOf(token: string, selection: string): { readonly index: number; readonly after: string } {
  const match = /^(\d{1,15}) ([0-9a-f]{8}) ([^\s]+)$/.exec(Buffer.from(token, 'base64url').toString());
  if (match === null)
    throw new OrionError('MALFORMED', '"continue" must be the value returned with the previous page.');
  if (match[2] !== selection) {
    throw new OrionError(
      'MALFORMED',
      '"continue" requires the same kind and selectors as the previous page.',
    );
  }
  return { index: Number(match[1]), after: match[3] ?? '' };
}
