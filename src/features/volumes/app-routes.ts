// The routes that list, back up, test and restore all volumes of an app. Copies, moves and failovers need none: they act on groups.

import { present } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import type { Volume } from '../../model/objects.ts';
import { isWrittenByOthers, volumeGroupsOfApp } from '../../model/volumes/app-volumes.ts';
import type { AppHistory, AppRestoreBody, AppWork, Moment } from '../../model/volumes/history-schema.ts';
import { inHistoryOrder, latestIncludedMs, newestFirst } from '../../model/volumes/history.ts';
import { chooseMoments, firstEntryOf, momentsOf } from '../../model/volumes/moments.ts';
import { isAlive } from '../../model/volumes/operations.ts';
import { isCache } from '../../model/volumes/policy.ts';
import { sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { originOf } from '../../server/api/submit.ts';
import { rowsOf } from '../../server/state/rows.ts';
import type { View } from '../../server/state/view.ts';
import { withTestIds } from '../volume-backups/tested.ts';
import { assertOwnEntry, assertUnprotected, earlierVolumeField, visibleEntries } from './access.ts';
import { appVolumeSpec } from './app-spec.ts';
import { restoreIntentFor } from './control/failover-plan.ts';
import type { HistoryParts } from './history-routes.ts';
import {
  type Backups,
  entriesOnNodes,
  listBackups,
  type Restorable,
  silentNodeWarnings,
  withoutSource,
} from './history.ts';
import { beginOperation } from './operation-routes.ts';
import { assertVersionChosen, otherVersionField, versionField, withVersions } from './versions/entries.ts';

type Groups = readonly (readonly Volume[])[];

/** The history of one volume. */
interface ListedHistory extends Omit<Backups, 'entries'> {
  readonly volume: Volume;
  readonly entries: readonly Restorable[];
}

export const appVolumeRoutes = (parts: HistoryParts): readonly Handler[] => [
  handle(appVolumeSpec.appHistory, async ({ context, request, reply, params, view, isLeader, forward }) => {
    if (!isLeader()) return forward();
    await context.controlPlane.readBarrier();
    const listed = await listAll(parts, view, restorableGroupsOf(view, params.name));
    const visible = (one: ListedHistory): ListedHistory => ({
      ...one,
      entries: visibleEntries(view, request, one.volume, one.entries),
    });
    return sendJson(reply, 200, {
      ...historyOf(listed.map((group) => group.map(visible))),
      asOf: new Date(parts.clock.wallMs()).toISOString(),
      warnings: [
        ...listed.flat().flatMap(({ error, warning }) => error ?? warning ?? []),
        ...silentNodeWarnings(parts.states, view),
      ],
    } satisfies AppHistory);
  }),

  ...(['backup', 'test'] as const).map((task) =>
    handle(appVolumeSpec[task === 'test' ? 'appTest' : 'appBackup'], async (call) => {
      const { context, request, reply, params, view } = call;
      await call.readFields();
      await context.controlPlane.readBarrier();
      const all = groupsOfApp(view, params.name).flat();
      const chosen = all.filter(({ spec, status }) => spec.backup !== undefined && status.phase === 'ready');
      if (chosen.length === 0) throw nothingToBackUp(params.name, all);
      const { operation } = originOf(request);
      let count = 0;
      const newId = (): string => `${operation}-${(count += 1)}`;
      // A volume that only jobs mount has nothing to start.
      const testable = chosen.filter(({ status }) =>
        status.usedBy.some((name) => view.services.get(name) !== undefined),
      );
      const volumes =
        task === 'test'
          ? withTestIds(view, testable.length > 0 ? testable : chosen, newId)
          : chosen.map(({ metadata: { name } }) => ({ name, id: newId() }));
      await call.commit({ kind: 'volume.startTasks', task, volumes });
      return sendJson(reply, 202, {
        work: volumes.map(({ name, id }) => ({ volume: name, id })),
        skipped: namesOf(all).filter((name) => volumes.every((one) => one.name !== name)),
      } satisfies AppWork);
    }),
  ),

  handle(appVolumeSpec.appRestore, async (call) => {
    const { context, request, reply, params, view } = call;
    if (!call.isLeader()) return call.forward();
    await context.controlPlane.readBarrier();
    const body = await call.readBody();
    const groups = groupsToRestore(params.name, restorableGroupsOf(view, params.name), body);
    for (const volume of groups.flat()) assertUnprotected(context.unredactedView, request.raw, volume);
    const { moment, listed } = await momentAt(parts, view, { app: params.name, groups, at: body.at });
    const lacking = listed.filter(({ volume }) => moment.lacks.includes(volume.metadata.name));
    if (moment.isPartial) assertPartialIsWanted(moment, lacking, body);
    const restored = listed.flatMap(({ volume, entries }) => {
      const entry = entries.find(({ id }) => id === moment.entries[volume.metadata.name]?.id);
      return entry === undefined ? [] : [{ volume, entry }];
    });
    for (const { volume, entry } of restored) assertOwnEntry(request.raw, volume, entry);
    assertVersionChosen(
      restored.map(({ entry }) => entry),
      body,
    );
    const version =
      body.withVersion === true && (await versionField(parts, call, { restored, app: params.name }));
    const volumes = restored.map(({ volume }) => volume);
    const first = present(
      volumes.find(({ status }) => status.phase === 'ready') ?? volumes[0],
      'a moment has a volume',
    );
    const site = restoreIntentFor(first, { view, states: parts.states });
    const lead = firstEntryOf(moment);
    const to = lead.kind === 'backup' ? site?.to : lead.node;
    if (to === undefined)
      throw new OrionError('CONFLICT', 'No node can take a volume now: see `orion get nodes`.');
    // If a moment is on another node, the caches that it lacks start empty there, as they would after a failover.
    const leavesCaches =
      lacking.length > 0 && lacking.every(({ volume }) => isCache(volume)) && to !== first.status.node;
    const id = await beginOperation(call, {
      operation: 'restore',
      name: first.metadata.name,
      to,
      sources: Object.fromEntries(restored.map(({ volume, entry }) => [volume.metadata.name, entry.source])),
      ...((site?.isOwnerOutdated === true || leavesCaches) && { isOwnerOutdated: true }),
      ...earlierVolumeField(restored),
      ...(version || otherVersionField(lead)),
    });
    const work = namesOf(volumes).map((volume) => ({ volume, id }));
    return sendJson(reply, 202, { work, skipped: moment.lacks, moment });
  }),
];

const namesOf = (volumes: readonly Volume[]): string[] => volumes.map(({ metadata }) => metadata.name);

/** Throws NOT_FOUND unless there is at least one. */
function groupsOfApp(view: View, name: string): Groups {
  const members = [...view.services.values(), ...view.table('job').values()];
  const groups = volumeGroupsOfApp(name, members, [...view.table('volume').values()]);
  if (groups === undefined) throw new OrionError('NOT_FOUND', `There is no app "${name}".`);
  if (groups.length === 0) throw new OrionError('NOT_FOUND', `The app "${name}" has no volumes.`);
  return groups;
}

/** Without the volumes whose restore would lose the writes of others, unless that data is lost anyway. Throws NOT_FOUND. */
function restorableGroupsOf(view: View, name: string): Groups {
  const members = [...view.services.values(), ...view.table('job').values()];
  const isLost = ({ status }: Volume): boolean =>
    status.phase !== 'ready' || status.outage !== undefined || !isAlive(status.node, rowsOf(view));
  const all = groupsOfApp(view, name);
  const groups = all
    .map((group) => group.filter((one) => isLost(one) || !isWrittenByOthers(one, name, members)))
    .filter((group) => group.length > 0);
  if (groups.length > 0) return groups;
  throw new OrionError(
    'NOT_FOUND',
    `Others write to the volumes of the app "${name}", too: name one of ${namesOf(all.flat()).join(', ')} in its place.`,
  );
}

function nothingToBackUp(app: string, volumes: readonly Volume[]): OrionError {
  const problem = volumes.some(({ spec }) => spec.backup !== undefined)
    ? 'has no data yet: start it'
    : `has no volume with backups: set a default with \`orion target default NAME\`, or add \`backup: { to: TARGET }\` to ${namesOf(volumes).join(', ')} in spec.volumes of its manifest, or to \`x-orion\` of its Compose file`;
  return new OrionError('CONFLICT', `The app "${app}" ${problem}.`);
}

/** The groups in which to look for the moment. Unless `at` is an id, that must be exactly one. */
function groupsToRestore(app: string, groups: Groups, { at, group }: AppRestoreBody): Groups {
  const named = groups.filter((one) => group === undefined || namesOf(one).includes(group));
  if (named.length === 0) throw new OrionError('NOT_FOUND', `The app "${app}" has no volume "${group}".`);
  if (named.length === 1 || isId(at)) return named;
  const choices = groups.map((one) => namesOf(one)[0]).join(', ');
  throw new OrionError(
    'INVALID',
    `The app "${app}" has several groups of volumes: set "group" to one of ${choices}.`,
  );
}

/** A volume with later backups may have lost its earlier ones to retention. Only a moment that is named by its id may leave it out. */
function assertPartialIsWanted(
  { id, lacks }: Moment,
  lacking: readonly ListedHistory[],
  body: AppRestoreBody,
): void {
  const problem = `The moment ${id} lacks ${lacks.join(', ')}`;
  if (body.partial !== true)
    throw new OrionError(
      'CONFLICT',
      `${problem}, without backups by then: set "partial" to restore the other volumes.`,
    );
  if (!isId(body.at) && lacking.some(({ entries }) => entries.some(({ kind }) => kind === 'backup')))
    throw new OrionError(
      'CONFLICT',
      `${problem}, with later backups: name it with --at ${id} to restore the other volumes.`,
    );
}

const isId = (at: string | undefined): boolean => at !== undefined && latestIncludedMs(at) === undefined;

function listAll(
  parts: HistoryParts,
  view: View,
  groups: Groups,
): Promise<readonly (readonly ListedHistory[])[]> {
  const list = async (volume: Volume): Promise<ListedHistory> => {
    const { entries, ...problems } = await listBackups(parts.backups, volume);
    const all = inHistoryOrder([...entriesOnNodes(parts.states, volume), ...entries]);
    return { volume, entries: await withVersions(parts, view, volume, all), ...problems };
  };
  return Promise.all(groups.map((group) => Promise.all(group.map(list))));
}

function historyOf(listed: readonly (readonly ListedHistory[])[]): Pick<AppHistory, 'groups' | 'moments'> {
  const moments = listed.flatMap((group) =>
    momentsOf(group.map(({ volume, entries }) => ({ volume, entries: entries.map(withoutSource) }))),
  );
  return {
    groups: listed.map((group) => namesOf(group.map(({ volume }) => volume))),
    moments: listed.length > 1 ? moments.toSorted(newestFirst) : moments,
  };
}

/** Lists the backups, which is slow and may fail, unless `at` is the id of a complete moment on a node. */
async function momentAt(
  parts: HistoryParts,
  view: View,
  { app, groups, at }: { readonly app: string; readonly groups: Groups; readonly at: string | undefined },
): Promise<{ readonly moment: Moment; readonly listed: readonly ListedHistory[] }> {
  const listOnNodes = async (volume: Volume): Promise<ListedHistory> => ({
    volume,
    entries: await withVersions(parts, view, volume, entriesOnNodes(parts.states, volume)),
  });
  const onNodes = isId(at)
    ? await Promise.all(groups.map((group) => Promise.all(group.map(listOnNodes))))
    : [];
  const isOnNode = historyOf(onNodes).moments.some(({ id, isComplete }) => id === at && isComplete);
  const listed: readonly (readonly ListedHistory[])[] = isOnNode
    ? onNodes
    : await listAll(parts, view, groups);
  for (const { error, doubt } of listed.flat()) {
    if (error !== undefined)
      throw new OrionError('CONFLICT', `${error} Kept data can still be restored with --at ID.`);
    if (at === undefined && doubt !== undefined) throw new OrionError('CONFLICT', doubt);
  }
  const [moment] = chooseMoments(app, historyOf(listed), at);
  return { moment: present(moment, 'a group has a moment'), listed: listed.flat() };
}
