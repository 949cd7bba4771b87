// The timeline of the data of an app or a volume in both UIs: its moments, and the confirmation of a restore.

import type { OrionClient } from '../../client/client.ts';
import { membersOf } from '../../model/apps.ts';
import type { Volume } from '../../model/objects.ts';
import type { Moment } from '../../model/volumes/history-schema.ts';
import { hasReachableCopy, firstEntryOf, momentsOf } from '../../model/volumes/moments.ts';
import { isCache } from '../../model/volumes/policy.ts';
import type { VersionChoice } from '../../model/volumes/version-choice.ts';
import {
  asEntry,
  effectsOf,
  fateOf,
  hasOtherVersion,
  keptText,
  versionChanges,
  versionWarnings,
} from '../explain/history-text.ts';
import type { Timeline } from '../model/app-past.ts';
import type { Option, Outcome } from '../model/outcome.ts';
import { ask, line, write } from '../model/questions.ts';
import type { World } from '../model/world.ts';
import { volumeNamesIn } from '../volumes/volume-names.ts';
import { leftOutNames } from './left-out.ts';
import type { AppSubject } from './subject.ts';

export interface Restorable {
  /** Of the app or the volume. */
  readonly name: string;
  readonly volumes: readonly Volume[];
  /** The data outside of volumes. */
  readonly leftOut: readonly string[];
  readonly readTimeline: (client: OrionClient) => Promise<Timeline>;
  readonly restore: (client: OrionClient, moment: Moment, choice: VersionChoice) => Promise<unknown>;
}

export const dataOfApp = ({ app, volumes }: AppSubject): Restorable => ({
  name: app.name,
  volumes,
  leftOut: leftOutNames(membersOf(app)),
  readTimeline: (client) => client.appVolumes(app.name).history(),
  restore: (client, { id, isPartial }, choice) =>
    client.appVolumes(app.name).restore({ at: id, partial: isPartial, ...choice }),
});

export const dataOfVolume = (name: string, volumes: readonly Volume[]): Restorable => ({
  name,
  volumes,
  leftOut: [],
  async readTimeline(client) {
    const { entries, warnings } = await client.volume(name).history();
    return { moments: momentsOf(volumes.map((volume) => ({ volume, entries }))), warnings };
  },
  restore: (client, moment, choice) =>
    client.volume(name).restore({ at: firstEntryOf(moment).id, ...choice }),
});

/** Listing backups costs requests to their target, so a timeline is read again only when this changes. */
export const timelineVersionOf = ({ volumes }: Restorable): string =>
  volumes
    .flatMap(({ metadata, status }) =>
      [metadata.resourceVersion].concat(
        (status.copies ?? []).map(({ epoch, number }) => `${epoch}.${number}`),
      ),
    )
    .join();

/** The id of a copy changes with each generation, and its URL and selection must outlast that. */
export function keyOf(moment: Moment): string {
  const lead = firstEntryOf(moment);
  return `${Object.keys(moment.entries)[0]}.${lead.kind === 'copy' ? `copy-${lead.node}` : moment.id}`;
}

/** The confirmations of a restore: only the data, then also the version if another one ran on it. Empty for an incomplete moment. */
export function restoresOf(moment: Moment, context: RestoreContext): readonly Option[] {
  if (!moment.isComplete && !moment.isPartial) return [];
  const option = (label: string, choice: VersionChoice): Option => ({
    label,
    outcome: () => confirmRestore(moment, context, choice),
  });
  return hasOtherVersion(asEntry(moment))
    ? [
        option('Restore only the data', { keepVersion: true }),
        option('Restore with version', { withVersion: true }),
      ]
    : [option('Restore all', {})];
}

interface RestoreContext {
  readonly data: Restorable;
  readonly moments: readonly Moment[];
  readonly world: World;
  readonly nowMs: number;
}

function confirmRestore(moment: Moment, context: RestoreContext, choice: VersionChoice): Outcome {
  const { withVersion = false } = choice;
  const { name, volumes, restore } = context.data;
  const entry = asEntry(moment);
  const lines = [
    ...effectsOf(moment, volumes, context.nowMs).map((effect, at) =>
      line(`${at === 0 ? 'This' : 'It'} ${effect}.`),
    ),
    ...(withVersion ? versionChanges(entry) : []).map((change) =>
      line(`It restores the version: ${change}.`),
    ),
    ...versionWarnings(entry, withVersion).map((text) => line(`${text}.`, 'warn')),
    ...omissionsOf(moment, context).map((text) => line(text, 'warn')),
    ...context.data.leftOut.map((text) => line(`It does not restore ${text}.`, 'warn')),
    line(keptText, 'dim'),
  ];
  const request = (client: OrionClient): Promise<unknown> => restore(client, moment, choice);
  const names = volumeNamesIn(context.world);
  return ask(
    names.inText(`Restore ${name}`),
    lines.map(({ text, tone }) => line(names.inText(text), tone)),
    [write(`restore ${name}`, request, () => 'done')],
  );
}

/** A sentence for the volumes that are not restored. */
function omissionsOf(
  moment: Moment,
  { data: { volumes }, moments, world }: RestoreContext,
): readonly string[] {
  const omitted = volumes.filter((one) => !Object.hasOwn(moment.entries, one.metadata.name) && !isCache(one));
  const warnings = omitted.map((one) => {
    const volume = one.metadata.name;
    const hasCopy = hasReachableCopy(
      moments.flatMap(({ entries }) => entries[volume] ?? []),
      [...world.nodes.values()],
    );
    return `${volume} is not restored: ${fateOf(one, hasCopy, !moment.lacks.includes(volume))}.`;
  });
  const others = new Set(volumes.flatMap(({ status }) => status.groupedWith ?? []));
  for (const { metadata } of volumes) others.delete(metadata.name);
  if (others.size > 0)
    warnings.push(
      `These volumes are used with it, are not restored, and may no longer match: ${[...others].join(', ')}.`,
    );
  return warnings;
}
