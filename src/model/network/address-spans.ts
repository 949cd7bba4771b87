// Sets of IPv4 addresses, as sorted lists of disjoint spans.

import { parseRange } from './app-ranges.ts';

/** The first and the last address, as numbers. */
type Span = readonly [first: number, last: number];
export type Spans = readonly Span[];

const addressLast = 2 ** 32 - 1;

export const allAddresses: Spans = [[0, addressLast]];

/** Of an address, a subnet, or a range such as `10.0.0.5-10.0.0.9`. */
export function spansOf(text: string): Spans {
  const [from = '', to] = text.split('-');
  const { first, bits } = parseRange(from);
  if (to !== undefined) return [[first, parseRange(to).first]];
  const size = 2 ** (32 - bits);
  return [[first - (first % size), first - (first % size) + size - 1]];
}

export function complement(spans: Spans): Spans {
  const ends = [-1, ...spans.map(([, last]) => last)];
  return ends
    .map((end, at): Span => [end + 1, (spans[at]?.[0] ?? addressLast + 1) - 1])
    .filter(([first, last]) => first <= last);
}

export function union(...sets: readonly Spans[]): Spans {
  const merged: [number, number][] = [];
  for (const [first, last] of sets.flat().sort((a, b) => a[0] - b[0])) {
    const previous = merged.at(-1);
    if (previous !== undefined && first <= previous[1] + 1) previous[1] = Math.max(previous[1], last);
    else merged.push([first, last]);
  }
  return merged;
}

export const without = (a: Spans, b: Spans): Spans => complement(union(complement(a), b));

export const intersection = (a: Spans, b: Spans): Spans => without(a, complement(b));

export function includesAddress(spans: Spans, address: string): boolean {
  const number = parseRange(address).first;
  return spans.some(([first, last]) => first <= number && number <= last);
}
