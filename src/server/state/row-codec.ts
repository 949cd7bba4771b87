// The canonical text of a row: JSON without spaces, with the keys of every object sorted by code unit, and
// without undefined values. It is used on disk, between peers and in the state hash.
//
// Why canonical: peers compare their states by hash, so a row must have the same text on all of them, however
// its objects were built. Why JSON: it preserves every string, including lone surrogates, and is readable.
//
// A bundle is `["KIND",FIRST,COUNT,[RECORD,…]]`, and stays text in memory: most are never parsed.

import { assert } from '../../lib/assert.ts';
import { type BundleRow, byCodeUnits, type Row } from './row.ts';

/** The same row gives the same text on every peer. */
export function encodeRow(row: Row): string {
  return isBundle(row) ? row.text : canonicalText(row);
}

/** The inverse of `encodeRow`. Throws `SyntaxError` on invalid JSON. */
export function decodeRow(text: string): Row {
  const head = bundleHead.exec(text);
  if (head === null) return JSON.parse(text) as Row;
  const [, kind, first, count] = head;
  return { kind: kind as BundleRow['kind'], first: Number(first), count: Number(count), text };
}

const bundleHead = /^\["(Changes|Operations)",(\d+),(\d+),\[/;

const isBundle = (row: Row): row is BundleRow => row.kind === 'Changes' || row.kind === 'Operations';

/** `records`: the comma-separated texts of the records. */
export function bundleText({ kind, first, count }: Omit<BundleRow, 'text'>, records: string): string {
  return [`["${kind}",${first},${count},[`, records, ']]'].join(''); // a flat string: each flush would copy a concatenation
}

/** The comma-separated texts of a bundle's records. */
export function recordsIn({ text }: BundleRow): string {
  const head = bundleHead.exec(text);
  assert(head !== null, 'a bundle has the form of one');
  return text.slice(head[0].length, -2);
}

/** Its records. */
export function decodeBundle({ text }: BundleRow): readonly unknown[] {
  return (JSON.parse(text) as readonly [string, number, number, readonly unknown[]])[3];
}

/** Encodes any plain value. */
export function canonicalText(value: unknown): string {
  // Rows from disk and from the hottest commands are already in order. Skipping the copy is twice as fast.
  const ordered = isInOrder(value, true) ? value : orderedCopy(value);
  return ordered === unorderable ? orderedText(value) : JSON.stringify(ordered);
}

/**
 * Whether all nested keys are sorted by code unit and no value is undefined. `mayLack` permits undefined
 * values, which the encoder omits.
 */
export function isInOrder(value: unknown, mayLack = false): boolean {
  if (typeof value !== 'object' || value === null) return value !== undefined;
  if (Array.isArray(value)) {
    for (const item of value) if (!isInOrder(item, mayLack)) return false;
    return true;
  }
  const members = value as Readonly<Record<string, unknown>>;
  let last = '';
  for (const key in members) {
    const member = members[key];
    if (key < last) return false;
    if (typeof member === 'object' ? !isInOrder(member, mayLack) : member === undefined && !mayLack)
      return false;
    last = key;
  }
  return true;
}

/** Marks a value with a key whose position a copy may not preserve. */
const unorderable = Symbol('unorderable');

/**
 * A copy with sorted keys. The copy and its text take a third of the memory of a text built by concatenation.
 */
function orderedCopy(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    const items = value.map(orderedCopy);
    return items.includes(unorderable) ? unorderable : items;
  }
  const members = value as Readonly<Record<string, unknown>>;
  const copy: Record<string, unknown> = {};
  for (const key of sortedKeys(members)) {
    const member = orderedCopy(members[key]);
    if (member === unorderable || !keepsItsPlace(key)) return unorderable;
    copy[key] = member;
  }
  return copy;
}

/** Objects move integer keys to the front, and assigning to `__proto__` creates no key. */
const keepsItsPlace = (key: string): boolean => key.charCodeAt(0) > '9'.charCodeAt(0) && key !== '__proto__';

function orderedText(value: unknown): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(orderedText).join(',')}]`;
  const members = value as Readonly<Record<string, unknown>>;
  let text = '';
  for (const key of sortedKeys(members)) {
    const member = members[key];
    if (member !== undefined)
      text += `${text === '' ? '' : ','}${JSON.stringify(key)}:${orderedText(member)}`;
  }
  return `{${text}}`;
}

/** Most objects have few keys, and V8 allocates a kilobyte for each call of `sort`. */
function sortedKeys(members: object): readonly string[] {
  const keys = Object.keys(members);
  if (keys.length > 32) return keys.sort(byCodeUnits);
  for (let next = 1; next < keys.length; next += 1) {
    const key = keys[next] as string;
    let at = next;
    for (; at > 0 && (keys[at - 1] as string) > key; at -= 1) keys[at] = keys[at - 1] as string;
    keys[at] = key;
  }
  return keys;
}
