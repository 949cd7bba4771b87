// Which logs of attempts an agent must keep. They outlive their assignments, and are deleted with their runs
// (agent/logs/runs.ts).

import type { RowChange, View } from '../state/view.ts';

/** Ids of all attempts on `node` whose runs are kept. */
export const keptAttempts = (view: View, node: string): string[] =>
  [...view.table('run').values()].flatMap(({ status }) =>
    status.history.filter((one) => one.node === node).map(({ assignment }) => assignment),
  );

/** Ids of the attempts that an entry removed, by node. */
export function removedAttempts(changes: readonly RowChange[]): ReadonlyMap<string, string[]> {
  const byNode = new Map<string, string[]>();
  for (const { before, after } of changes) {
    if (before?.kind !== 'Run') continue;
    const left = new Set(
      after?.kind === 'Run' ? after.status.history.map(({ assignment }) => assignment) : [],
    );
    for (const { assignment, node } of before.status.history) {
      if (left.has(assignment)) continue;
      const ids = byNode.get(node) ?? [];
      ids.push(assignment);
      byNode.set(node, ids);
    }
  }
  return byNode;
}
