// The field-by-field diff that a dry run shows.
//
// T1. It covers what users specify: labels, owner and spec. Derived fields (status, versions) are left out.
// T2. A list counts as one value, since positions mean little. Key order is ignored: it differs between rows and
//     requests.
// T3. A service that would get another value of a secret or setting lists that by name, since its spec does not show it.

import { sortedJson } from '../../../lib/sorted-json.ts';
import type { ObjectOf, OrionObject } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import type { ObjectDiff } from '../../../protocol/api/dry-run.ts';
import type { RowChange, View } from '../../state/view.ts';

const comparedKinds = ['Service', 'Route', 'Job', 'Volume', 'Alert', 'Channel'] as const;

type Compared = ObjectOf[(typeof comparedKinds)[number]];

const isCompared = (row: OrionObject | undefined): row is Compared =>
  comparedKinds.some((kind) => kind === row?.kind);

export function diffOf(changes: readonly RowChange[]): ObjectDiff[] {
  return changes.flatMap(({ before, after }) => {
    const row = after ?? before;
    if (!isCompared(row)) return [];
    const was = valuesOf(before);
    const will = valuesOf(after);
    const paths = [...new Set([...was.keys(), ...will.keys()])].toSorted();
    return paths
      .filter((path) => sortedJson(was.get(path)) !== sortedJson(will.get(path)))
      .map((path) => one(row, path, { was, will }));
  });
}

/** T3. Empty for a revision that `view` has already. */
export const valueDiffOf = (
  view: Pick<View, 'services'>,
  { service: name, revision, changedValues = [] }: RevisionRow,
): ObjectDiff[] =>
  revision > (view.services.get(name)?.status.revision ?? 0)
    ? changedValues.map((path) => ({
        kind: 'Service',
        name,
        path,
        before: 'the value that runs',
        after: 'its newest value',
      }))
    : [];

type Values = ReadonlyMap<string, unknown>;

function one(
  { kind, metadata: { name } }: Compared,
  path: string,
  { was, will }: { was: Values; will: Values },
): ObjectDiff {
  const [before, after] = [was.get(path), will.get(path)];
  const sides = { ...(before !== undefined && { before }), ...(after !== undefined && { after }) };
  return { kind, name, path, ...sides };
}

/** T1. By dotted path. */
function valuesOf(object: RowChange['after']): Values {
  const values = new Map<string, unknown>();
  if (object === undefined) return values;
  const { labels, owner } = object.metadata;
  collect(values, 'metadata', { labels, owner });
  collect(values, 'spec', object.spec);
  return values;
}

function collect(values: Map<string, unknown>, path: string, value: unknown): void {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    if (value !== undefined) values.set(path, value); // T2
    return;
  }
  for (const [key, member] of Object.entries(value)) collect(values, `${path}.${key}`, member);
}
