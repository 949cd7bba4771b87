// Describes the entries of a volume's history and the effects of restoring them, for the CLI and both UIs.

import { unreachable } from '../../lib/assert.ts';
import type { Volume } from '../../model/objects.ts';
import type { HistoryEntry, Moment } from '../../model/volumes/history-schema.ts';
import { firstEntryOf } from '../../model/volumes/moments.ts';
import { isCache } from '../../model/volumes/policy.ts';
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
  original: 'the original from before the conversion',
};

export function whatOf(entry: HistoryEntry): string {
  switch (entry.kind) {
    case 'copy':
      return entry.kind;
    case 'backup':
      return entry.isOfOtherSide === true ? 'backup by the other side of a takeover or restore' : entry.kind;
    case 'kept':
      if (entry.only !== undefined && entry.cause !== 'original')
        return `only ${entry.only}, before it was replaced`;
      return reasons[entry.cause ?? entry.reason];
    default:
      return unreachable(entry);
  }
}

export const whereOf = (entry: HistoryEntry): string => (entry.kind === 'backup' ? entry.target : entry.node);

/** A moment is shown as its first entry, with its own id and time. */
export const asEntry = (moment: Moment): HistoryEntry => ({
  ...firstEntryOf(moment),
  version: Object.values(moment.entries).find(({ version }) => version !== undefined)?.version,
  id: moment.id,
  time: moment.time,
});

export const describeEntry = (entry: HistoryEntry, nowMs = Date.now()): string =>
  `the data of ${timeText(entry.time)} (${ageOf(entry.time, nowMs)} old; ${whereOf(entry)}, ${whatOf(entry)})`;

/** The images that have run on an entry, without their registries. */
export function versionText({ version }: Pick<HistoryEntry, 'version'>): string {
  if (version === undefined) return 'version unknown';
  const differing = new Map(version.differences.map((one) => [one.name, one]));
  // The cell may be cut, so the images that differ come first.
  const images = version.members
    .toSorted((a, b) => Number(differing.has(b.name)) - Number(differing.has(a.name)))
    .flatMap(({ name: member, image, digest = '' }) => {
      if (image === undefined) return [];
      const name = image.replace(/^.*\//, '');
      const difference = differing.get(member);
      const isOtherImage = difference?.isOtherProgram === true;
      // The current image may have the same tag.
      const needsDigest = digest !== '' && !name.includes('@') && (isOtherImage || !/:.*\d/.test(name));
      const text = needsDigest ? `${name}@${digest.replace(/^\w+:/, '').slice(0, 12)}` : name;
      const isOtherSetup = difference !== undefined && !isOtherImage && difference.stays !== true;
      return isOtherSetup ? `${text} with other files or values` : text;
    });
  const state = differing.size === 0 ? 'current' : 'differs';
  return images.length === 0 ? state : `${state}: ${[...new Set(images)].join(', ')}`;
}

/** Whether a restore with the version would change a service or job. */
export const hasOtherVersion = ({ version }: Pick<HistoryEntry, 'version'>): boolean =>
  version?.differences.some(({ stays }) => stays !== true) === true;

/** A sentence for each way in which the version that will run differs from that of the data. */
export function versionWarnings(
  { version }: Pick<HistoryEntry, 'version'>,
  withVersion: boolean,
): readonly string[] {
  const differences = version?.differences.filter(({ stays }) => stays === true || !withVersion) ?? [];
  return differences.map(({ message }) => message);
}

/** A sentence for each service or job that a restore with the version changes. */
export const versionChanges = ({ version }: Pick<HistoryEntry, 'version'>): readonly string[] =>
  (version?.differences ?? []).flatMap(({ stays, message }) => (stays === true ? [] : message));

export const namesIn = ({ entries }: Moment): string => Object.keys(entries).join(', ');

export const keptText =
  'The replaced data stays in the history for at least 7 days, and until three later restores or imports.';

/** What a restore of its app means for a volume without backups. `isApart`: nothing of its group is restored. */
export function fateOf(
  { metadata: { name }, spec, status }: Volume,
  hasCopy: boolean,
  isApart: boolean,
): string {
  const keeps = 'it keeps its present data, which may not match the others';
  if (isApart || status.outage === undefined) return keeps;
  if (hasCopy)
    return `the app then waits for \`orion volume failover ${name}\`, which continues with its copy`;
  const givingUp = `${spec.copies === 0 ? '' : 'set `copies: 0` for it, and '}run \`orion volume failover ${name} --empty\``;
  return `no working node has a copy, so the app then waits for ${status.node}; to go on without its data, ${givingUp}`;
}

export function effectsOf(moment: Moment, volumes: readonly Volume[], nowMs?: number): readonly string[] {
  const lead = asEntry(moment);
  const replaced = volumes.filter(({ metadata }) => Object.hasOwn(moment.entries, metadata.name));
  const users = new Set(replaced.flatMap(({ status }) => status.usedBy));
  const isMoved = lead.kind !== 'backup' && replaced.some(({ status }) => status.node !== lead.node);
  const leavesNode = isMoved || replaced.some(({ status }) => status.outage !== undefined);
  const emptied = volumes
    .filter(isCache)
    .map(({ metadata }) => metadata.name)
    .filter((name) => moment.lacks.includes(name));
  return [
    `replaces ${namesIn(moment)} with ${describeEntry(lead, nowMs)}`,
    ...(isMoved ? [`moves them to ${whereOf(lead)}`] : []),
    ...(users.size === 0 ? [] : [`restarts ${[...users].join(', ')}`]),
    ...(leavesNode && emptied.length > 0 ? [`starts ${emptied.join(', ')} empty`] : []),
  ];
}
