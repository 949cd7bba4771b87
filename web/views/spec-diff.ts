// The values in which two specs differ. A list counts as one value, as in the plan of an apply.

import { isRaw } from '../../src/model/documents/raw.ts';

interface Difference {
  readonly path: string;
  /** As JSON; undefined where the value is absent. */
  readonly before: string | undefined;
  readonly after: string | undefined;
}

function leaves(value: unknown, path: string): readonly (readonly [string, string])[] {
  if (!isRaw(value)) return [[path, JSON.stringify(value)]];
  return Object.entries(value).flatMap(([key, one]) => leaves(one, path === '' ? key : `${path}.${key}`));
}

export function specDiff(older: object, newer: object): readonly Difference[] {
  const [before, after] = [new Map(leaves(older, '')), new Map(leaves(newer, ''))];
  return [...new Set([...before.keys(), ...after.keys()])]
    .sort()
    .map((path) => ({ path, before: before.get(path), after: after.get(path) }))
    .filter((one) => one.before !== one.after);
}
