// The routes that list, restore and remove the entries of a volume's history, and that import data. All but the import need the
// reports of agents, so the leader serves them.

import type { FastifyRequest } from 'fastify';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { nameSchema } from '../../model/name-schema.ts';
import type { Volume } from '../../model/objects.ts';
import { groupNameOf } from '../../model/volumes/app-volumes.ts';
import { assertWhole, chooseEntry, inHistoryOrder } from '../../model/volumes/history.ts';
import { isAnchored } from '../../model/volumes/policy.ts';
import { callerOf } from '../../server/api/callers.ts';
import { sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { findObject } from '../../server/api/resources/reading.ts';
import { viewerOf } from '../../server/api/resources/visible.ts';
import { originOf } from '../../server/api/submit.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { View } from '../../server/state/view.ts';
import type { BackupLists } from '../volume-backups/lists.ts';
import { assertOwnEntry, assertUnprotected, earlierVolumeField, visibleEntries } from './access.ts';
import { isServed, type VolumeFacts } from './control/copies.ts';
import { restoreIntentFor } from './control/failover-plan.ts';
import { groupIn } from './control/groups.ts';
import type { VolumeStates } from './control/states.ts';
import { historySpec } from './history-spec.ts';
import {
  entriesOnNodes,
  listBackups,
  type Restorable,
  silentNodeWarnings,
  withoutSource,
} from './history.ts';
import { volumeLimits } from './limits.ts';
import { beginOperation } from './operation-routes.ts';
import { assertVersionChosen, otherVersionField, versionField, withVersions } from './versions/entries.ts';

export interface HistoryParts {
  readonly states: VolumeStates;
  readonly backups: Pick<BackupLists, 'existingTargets' | 'list' | 'repositoryFor'>;
  readonly agents: Pick<Agents, 'send' | 'call'>;
  readonly clock: Clock;
}

export const historyRoutes = (parts: HistoryParts): readonly Handler[] => [
  handle(
    historySpec.history,
    async ({ context, request, reply, params: { name }, view, isLeader, forward }) => {
      if (!isLeader()) return forward();
      await context.controlPlane.readBarrier();
      const volume = volumeWithHistory(parts.states, view, request, name);
      const backups = await listBackups(parts.backups, volume);
      const onNodes = visibleEntries(view, request, volume, entriesOnNodes(parts.states, volume));
      const all = inHistoryOrder([...onNodes, ...backups.entries]);
      const entries = (await withVersions(parts, view, volume, all)).map(withoutSource);
      return sendJson(reply, 200, {
        entries,
        asOf: new Date(parts.clock.wallMs()).toISOString(),
        warnings: [
          ...[backups.error ?? backups.warning ?? []].flat(),
          ...silentNodeWarnings(parts.states, view),
        ],
      });
    },
  ),

  handle(historySpec.forget, async (call) => {
    const { context, request, reply, view } = call;
    const { name, id } = call.params;
    if (!call.isLeader()) return call.forward();
    await context.controlPlane.readBarrier();
    const volume = volumeWithHistory(parts.states, view, request, name);
    assertUnprotected(context.unredactedView, request.raw, volume);
    const entry = entriesOnNodes(parts.states, volume).find((one) => one.id === id);
    if (entry?.kind !== 'kept')
      throw new OrionError(
        'NOT_FOUND',
        `The volume "${name}" has no kept data "${id}": see \`orion volume history ${name}\`. Copies and backups expire on their own.`,
      );
    // Data from before a change of images is on several nodes, each of which would send it to the others again.
    const isSameRollout = (one: Restorable): boolean =>
      one.kind === 'kept' &&
      one.reason === 'rollout' &&
      entry.reason === 'rollout' &&
      one.time === entry.time;
    const others = entriesOnNodes(parts.states, volume).flatMap((one) =>
      one.kind === 'kept' &&
      isSameRollout(one) &&
      one.node !== entry.node &&
      parts.states.current.has(one.node)
        ? one
        : [],
    );
    await Promise.all([entry, ...others].map((one) => forget(parts, { node: one.node, name, id: one.id })));
    context.log({ caller: callerOf(request.raw).name, volume: name, id }, 'kept data removed');
    return reply.code(204).send();
  }),

  handle(historySpec.restore, async (call) => {
    const { context, request, reply, params, view } = call;
    if (!call.isLeader()) return call.forward();
    await context.controlPlane.readBarrier();
    const volume = volumeWithHistory(parts.states, view, request, params.name);
    const { at, as, withVersion = false, keepVersion } = await call.readBody();
    if (withVersion && as !== undefined)
      throw new OrionError(
        'INVALID',
        'A new volume has no services, so "as" cannot be combined with "withVersion".',
      );
    assertUnprotected(context.unredactedView, request.raw, volume);
    const entry = await entryAt(parts, volume, at);
    assertOwnEntry(request.raw, volume, entry);
    assertWhole(params.name, entry);
    if (as !== undefined) assertFree(view, request, as);
    else assertWithGroup(volume, entry, { view, states: parts.states });
    const name = as ?? volume.metadata.name;
    const [shown = entry] = await withVersions(parts, view, volume, [entry]);
    if (as === undefined) assertVersionChosen([shown], { withVersion, keepVersion });
    const version = withVersion && (await versionField(parts, call, { restored: [{ volume, entry }] }));
    const site = restoreIntentFor(volume, { view, states: parts.states });
    const to = entry.kind === 'backup' ? site?.to : entry.node;
    if (to === undefined)
      throw new OrionError('CONFLICT', 'No node can take a volume now: see `orion get nodes`.');
    const id = await beginOperation(call, {
      operation: 'restore',
      name,
      to,
      sources: { [name]: entry.source },
      ...(site?.isOwnerOutdated && { isOwnerOutdated: true }),
      ...earlierVolumeField([{ volume, entry }]),
      ...(version || (as === undefined && otherVersionField(shown))),
    });
    return sendJson(reply, 202, { id, volume: name, entry: withoutSource(shown) });
  }),

  handle(historySpec.import, async (call) => {
    const { reply } = call;
    const { name } = call.params;
    if (!nameSchema.safeParse(name).success)
      throw new OrionError(
        'INVALID',
        `"${name}" cannot be the name of a volume: use lower-case letters, digits and hyphens.`,
      );
    const { node: to, source } = await call.readBody();
    const id = await beginOperation(call, {
      operation: 'import',
      name,
      to,
      sources: { [name]: source },
    });
    return sendJson(reply, 202, { id });
  }),
];

/**
 * The cluster has no row of a volume that only the side which gave way to a takeover had. An admin gets its kept data as that of an
 * earlier volume, and a restore creates the row. Throws NOT_FOUND.
 */
function volumeWithHistory(states: VolumeStates, view: View, request: FastifyRequest, name: string): Volume {
  const metadata = {
    name,
    uid: '',
    labels: {},
    annotations: {},
    resourceVersion: '0',
    generation: 1,
    createdAt: '',
    updatedAt: '',
  };
  const unknown: Volume = {
    kind: 'Volume',
    metadata,
    spec: {},
    status: { phase: 'pending', epoch: 0, usedBy: [] },
  };
  const isOnlyKept =
    view.table('volume').get(name) === undefined &&
    viewerOf(request.raw).role === 'admin' &&
    entriesOnNodes(states, unknown).length > 0;
  return isOnlyKept ? unknown : findObject(view, 'Volume', name);
}

/** An id on a node needs no list of backups, which is slow and may fail. Anything else might get the wrong entry without it. */
export async function entryAt(
  parts: HistoryParts,
  volume: Volume,
  at: string | undefined,
): Promise<Restorable> {
  const named = entriesOnNodes(parts.states, volume).find(({ id }) => id === at);
  if (named !== undefined) return named;
  const { entries, error, doubt } = await listBackups(parts.backups, volume);
  if (error !== undefined)
    throw new OrionError('CONFLICT', `${error} Kept data can still be restored with --at ID.`);
  if (at === undefined && doubt !== undefined) throw new OrionError('CONFLICT', doubt);
  return chooseEntry(
    volume.metadata.name,
    inHistoryOrder([...entriesOnNodes(parts.states, volume), ...entries]),
    at,
  );
}

/** One volume cannot leave its group for the holder that has kept its data before a rollout. */
function assertWithGroup(volume: Volume, entry: Restorable, facts: VolumeFacts): void {
  const group = groupIn(facts.view, volume);
  if (entry.kind !== 'kept' || entry.reason !== 'rollout' || entry.node === group.node) return;
  if (group.volumes.length === 1 || !isServed(group, facts.states)) return;
  const { name } = volume.metadata;
  const app = groupNameOf(group, name);
  const all =
    app === name || group.volumes.some(isAnchored)
      ? ''
      : `restore all its volumes with \`orion volume restore ${app} --at ${entry.id}\`. For this one alone, `;
  throw new OrionError(
    'CONFLICT',
    `This data is on ${entry.node}, and the group of "${name}" is on ${group.node}: ${all}run \`orion volume move ${name} ${entry.node}\`, and then \`orion volume restore ${name} --at ${entry.id}\`.`,
  );
}

/** The volume that a failed restore has left is free, and so is that of a repeated request. */
function assertFree(view: View, request: FastifyRequest, name: string): void {
  const taken = view.table('volume').get(name);
  if (taken === undefined || (taken.status.phase === 'pending' && taken.metadata.owner === undefined)) return;
  const { operation: id } = originOf(request);
  if (taken.status.results?.some((one) => one.id === id) === true) return;
  throw new OrionError('CONFLICT', `The volume "${name}" exists already: choose another name.`);
}

/** Resolves when the node no longer reports the entry. */
async function forget(
  { states, agents, clock }: HistoryParts,
  { node, name, id }: { readonly node: string; readonly name: string; readonly id: string },
): Promise<void> {
  if (!agents.send(node, { type: 'volumes.forget', name, id }))
    throw new OrionError('CONFLICT', `The node ${node} has this data, and is not connected.`);
  const isGone = await new Promise<boolean>((resolve) => {
    const settle = (result: boolean): void => {
      cancel();
      unsubscribe();
      resolve(result);
    };
    const cancel = clock.after(volumeLimits.forgetMs, () => settle(false));
    const unsubscribe = states.onChange(() => {
      if (states.current.get(node)?.kept.every((one) => one.id !== id) === true) settle(true);
    });
  });
  if (!isGone)
    throw new OrionError(
      'OUTCOME_UNKNOWN',
      `The node ${node} has not confirmed the removal: see the history.`,
    );
}
