// Describes the entries of a volume's history and the effects of restoring them, for the CLI and the dashboard.

import { unreachable } from '../../lib/assert.ts';
import type { Volume } from '../../model/objects.ts';
import type { HistoryEntry, Moment } from '../../model/volumes/history-schema.ts';
import { leadOf } from '../../model/volumes/moments.ts';
import { isCache, isExpendable } from '../../model/volumes/policy.ts';
import type { Kept, KeptCause } from '../../model/volumes/status-schema.ts';
import { ageOf } from '../text.ts';
import { timeText } from '../time.ts';

const reasons: Readonly<Record<Kept['reason'] | KeptCause, string>> = {
  rollout: 'kept before a rollout',
  failover: 'set aside after a failover',
  replaced: 'replaced by a restore or import',
  collapse: 'kept before a collapse',
  superseded: 'superseded by other data',
  damage: 'kept because of damage',
  spare: 'kept from a former copy',
};

export function whatOf(entry: HistoryEntry): string {
  switch (entry.kind) {
    case 'copy':
    case 'backup':
      return entry.kind;
    case 'kept':
      if (entry.only !== undefined) return `only ${entry.only}, replaced by a restore`;
      return reasons[entry.cause ?? entry.reason];
    default:
      return unreachable(entry);
  }
}

export const whereOf = (entry: HistoryEntry): string => (entry.kind === 'backup' ? entry.target : entry.node);

/** A moment is shown as its first entry, with its own id and time. */
export const asEntry = (moment: Moment): HistoryEntry => ({
  ...leadOf(moment),
  id: moment.id,
  time: moment.time,
});

export const describeEntry = (entry: HistoryEntry): string =>
  `the data of ${timeText(entry.time)} (${ageOf(entry.time, Date.now())} old; ${whereOf(entry)}, ${whatOf(entry)})`;

export const namesIn = ({ entries }: Moment): string => Object.keys(entries).join(', ');

export const keptText =
  'The replaced data stays in the history for at least 7 days, and until three later restores or imports.';

/** What a restore of its app means for a volume without backups. `isApart`: nothing of its group is restored. */
export function fateOf({ metadata: { name }, status }: Volume, hasCopy: boolean, isApart: boolean): string {
  const keeps = 'it keeps its present data, which may not match the others';
  if (isApart) return keeps;
  if (status.outage === undefined)
    return hasCopy ? keeps : `${keeps}; it starts empty if the restore has to leave ${status.node}`;
  return hasCopy
    ? `the app then waits for \`orion volume failover ${name}\`, which continues with its copy`
    : `no working node has a copy, so it starts empty on another node; ${status.node} sets its directory aside`;
}

export function effectsOf(moment: Moment, volumes: readonly Volume[]): readonly string[] {
  const lead = asEntry(moment);
  const replaced = volumes.filter(({ metadata }) => Object.hasOwn(moment.entries, metadata.name));
  const users = new Set(replaced.flatMap(({ status }) => status.usedBy));
  const isMoved = lead.kind !== 'backup' && replaced.some(({ status }) => status.node !== lead.node);
  const leavesNode = isMoved || replaced.some(({ status }) => status.outage !== undefined);
  const emptied = volumes
    .filter((one) => isCache(one) || (isExpendable(one) && one.status.outage !== undefined))
    .map(({ metadata }) => metadata.name)
    .filter((name) => moment.lacks.includes(name));
  return [
    `replaces ${namesIn(moment)} with ${describeEntry(lead)}`,
    ...(isMoved ? [`moves them to ${whereOf(lead)}`] : []),
    ...(users.size === 0 ? [] : [`restarts ${[...users].join(', ')}`]),
    ...(leavesNode && emptied.length > 0 ? [`starts ${emptied.join(', ')} empty`] : []),
  ];
}
