// Moves volumes back to the node from which a failover or a drain has taken them, if their users' own proxy is there
// (proxy-nodes.ts). That proxy would otherwise fail every request for them.
// Owns: the time of the next attempt for each group, within one term.
//
// B1. A return waits for whatever a drain would wait for, and for running users: only their move checks the target.
// B2. Each attempt comes after a growing delay. The first one lets the node finish its boot.

import { backoffMs } from '../../../lib/backoff.ts';
import { isActiveReplica } from '../../../model/services/replica.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import type { Evacuation } from '../../../model/volumes/operation-commands.ts';
import { usersAsApp } from '../../../model/volumes/operations.ts';
import { proxyNodesOf } from '../../../server/control/scheduler/proxy-nodes.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import { operationLimits } from '../limits.ts';
import type { VolumeFacts } from './copies.ts';
import { outlookOf } from './evacuation.ts';
import { groupIn } from './groups.ts';

interface Wait {
  readonly attempts: number;
  readonly untilMs: number;
}

const waitAfter = (attempts: number, nowMs: number): Wait => ({
  attempts,
  untilMs: nowMs + backoffMs(attempts, 1, operationLimits.drainBackoff),
});

export class Returns {
  /** By the name of one volume of each group. */
  #waits = new Map<string, Wait>();

  /** The moves to begin now. `nowMs` is monotonic. */
  take(facts: VolumeFacts, nowMs: number): readonly Evacuation[] {
    const waits = new Map<string, Wait>();
    const moves: Evacuation[] = [];
    const displaced = [...facts.view.table('volume').values()].filter(
      ({ status }) => status.displacedFrom !== undefined,
    );
    for (const group of new Set(displaced.map((volume) => groupIn(facts.view, volume)))) {
      const move = returnOf(group, facts);
      if (move === undefined) continue;
      const wait = this.#waits.get(move.name) ?? waitAfter(0, nowMs); // B2
      const isDue = wait.untilMs <= nowMs && canBegin(group, move.to, facts);
      waits.set(move.name, isDue ? waitAfter(wait.attempts + 1, nowMs) : wait);
      if (isDue) moves.push(move);
    }
    this.#waits = waits;
    return moves;
  }
}

function returnOf({ volumes, users }: VolumeGroup, { view, states }: VolumeFacts): Evacuation | undefined {
  const volume = volumes.find(({ status }) => status.displacedFrom !== undefined);
  const to = volume?.status.displacedFrom;
  if (volume === undefined || to === undefined || !states.current.has(to)) return undefined;
  const { name } = volume.metadata;
  return proxyNodesOf(users, view).includes(to) ? { kind: 'volume.evacuate', name, to } : undefined;
}

/** B1. */
function canBegin({ node, volumes }: VolumeGroup, to: string, { view }: VolumeFacts): boolean {
  const [first, ...others] = volumes;
  const source = view.nodes.get(node);
  if (first === undefined || source === undefined) return false;
  if (!usersAsApp(volumes, rowsOf(view)).replicas.some(isActiveReplica)) return false;
  const outlook = outlookOf([first, ...others], source, view);
  return outlook.kind === 'movable' && outlook.targets.includes(to);
}
