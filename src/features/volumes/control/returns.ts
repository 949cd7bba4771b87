// Moves a group back to the node from which a failover or a drain has taken it, if its users' own proxy is
// there (proxy-nodes.ts). That proxy would otherwise fail every request for them. operation-controller.ts
// calls `take` at each tick, and proposes the result.
// Owns: the recent attempts of each group and the time of its next one, within one term.
//
// - A return waits for whatever a drain would wait for, and for running users: only their move checks the
//   target.
// - Each attempt comes after a growing delay. The first one lets the node finish its boot.
// - Successful attempts count, too. A node that keeps crashing would otherwise get the app each time, and
//   lose its last writes.

import { backoffMs } from '../../../lib/backoff.ts';
import { isActiveReplica } from '../../../model/services/replica.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import type { Evacuation } from '../../../model/volumes/operation-commands.ts';
import { usersAsApp } from '../../../model/volumes/operations.ts';
import { proxyNodesOf } from '../../../server/control/scheduler/proxy-nodes.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import { operationLimits } from '../limits.ts';
import type { VolumeFacts } from './copies.ts';
import { planEvacuation } from './evacuation.ts';
import { groupIn } from './groups.ts';

interface Attempts {
  readonly count: number;
  readonly lastMs: number;
}

export class ReturnPlanner {
  /** Both by the name of one volume of each group. */
  readonly #attempts = new Map<string, Attempts>();
  #waitingSinceMs = new Map<string, number>();

  /** The moves to begin now. `nowMs` is monotonic. */
  take(facts: VolumeFacts, nowMs: number): readonly Evacuation[] {
    for (const [name, { lastMs }] of this.#attempts)
      if (nowMs - lastMs > operationLimits.returnMemoryMs) this.#attempts.delete(name);
    const waiting = new Map<string, number>();
    const moves: Evacuation[] = [];
    const displaced = [...facts.view.table('volume').values()].filter(
      ({ status }) => status.displacedFrom !== undefined,
    );
    for (const group of new Set(displaced.map((volume) => groupIn(facts.view, volume)))) {
      const move = returnMoveOf(group, facts);
      if (move === undefined) continue;
      const sinceMs = this.#waitingSinceMs.get(move.name) ?? nowMs;
      const count = this.#attempts.get(move.name)?.count ?? 0;
      const delayMs = backoffMs(count, 1, operationLimits.drainBackoff);
      const isDue = sinceMs + delayMs <= nowMs && canBegin(group, move.to, facts);
      waiting.set(move.name, isDue ? nowMs : sinceMs);
      if (!isDue) continue;
      this.#attempts.set(move.name, { count: count + 1, lastMs: nowMs });
      moves.push(move);
    }
    this.#waitingSinceMs = waiting;
    return moves;
  }
}

function returnMoveOf(
  { volumes, users }: VolumeGroup,
  { view, states }: VolumeFacts,
): Evacuation | undefined {
  const volume = volumes.find(({ status }) => status.displacedFrom !== undefined);
  const to = volume?.status.displacedFrom;
  if (volume === undefined || to === undefined || !states.current.has(to)) return undefined;
  const { name } = volume.metadata;
  return proxyNodesOf(users, view).includes(to) ? { kind: 'volume.evacuate', name, to } : undefined;
}

/** Whether the users run, and a drain could move the group to `to` now. */
function canBegin({ node, volumes }: VolumeGroup, to: string, { view }: VolumeFacts): boolean {
  const [first, ...others] = volumes;
  const source = view.nodes.get(node);
  if (first === undefined || source === undefined) return false;
  if (!usersAsApp(volumes, rowsOf(view)).replicas.some(isActiveReplica)) return false;
  const outlook = planEvacuation([first, ...others], source, view);
  return outlook.kind === 'movable' && outlook.targets.includes(to);
}
