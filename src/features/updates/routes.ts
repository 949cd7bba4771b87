// The routes that check for updates, begin one, and undo a change with its data. The leader serves those that need its agents.

import { OrionError } from '../../lib/errors.ts';
import type { AppMembers } from '../../model/apps.ts';
import { renderReason } from '../../model/refusals/reason.ts';
import { appRevisionBefore, planUndo, type UndoPlan } from '../../model/services/undo-plan.ts';
import { listUpdates } from '../../model/services/updates.ts';
import { obstacleToBegin } from '../../model/volumes/beginning.ts';
import { sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import {
  countParameter,
  idempotencyKey,
  jsonResponse,
  type Spec,
  submitting,
  unavailable,
} from '../../server/api/spec/route.ts';
import { originOf } from '../../server/api/submit.ts';
import { rowsOf } from '../../server/state/rows.ts';
import { assertLastChange, undoWarnings } from '../app-actions/undo-gaps.ts';
import type { VolumeFacts } from '../volumes/control/copies.ts';
import type { VolumeStates } from '../volumes/control/states.ts';
import { appNamedIn, checkOnRequest } from './check-response.ts';
import type { RegistryChecks } from './checks.ts';
import { groupsOfApp, laterChangeWithData, planRestore, revisionWithData } from './control/way-back.ts';
import type { RequestedChecks } from './requested-checks.ts';
import type { DataUndoPlan, UpdateTarget } from './schema.ts';
import { rollbackGaps } from './state/facts.ts';
import { keptDataTime } from './state/kept-at.ts';
import { leftBehind, versionGroups } from './state/shared-versions.ts';

const common = { access: 'developer', linked: true, tag: 'updates' } as const;
const starting = {
  ...common,
  method: 'post',
  headers: [idempotencyKey],
  responses: { 202: jsonResponse('UpdateStarted', 'it has begun') },
  errors: ['NOT_FOUND', 'INVALID', ...submitting],
} as const;

export const updateSpec = {
  check: {
    ...common,
    method: 'post',
    path: '/api/updates/check',
    summary: 'Ask the registries for newer images now',
    description: 'Without a name, it checks all services that do not have `update: off`. Nothing is pulled.',
    body: { schema: 'CheckUpdatesBody', required: false },
    responses: { 200: jsonResponse('CheckedUpdates', 'what was found') },
    errors: ['NOT_FOUND', 'INVALID', 'CONFLICT', ...unavailable],
  },
  update: {
    ...starting,
    path: '/api/apps/{name}/update',
    summary: 'Try newer images on a copy of the data of an app, and then update it',
    body: { schema: 'UpdateAppBody', required: false },
  },
  planUndo: {
    ...common,
    method: 'get',
    path: '/api/apps/{name}/undo-with-data',
    summary: 'Show what an undo with data would restore',
    query: [countParameter('revision', 'as in an undo; default: the one before the last change', 2 ** 48, 1)],
    responses: { 200: jsonResponse('DataUndoPlan', 'the plan') },
    errors: ['NOT_FOUND', 'CONFLICT', ...unavailable],
  },
  undo: {
    ...starting,
    path: '/api/apps/{name}/undo-with-data',
    summary: 'Undo the last change of an app, and restore the data from before it',
    description: 'The app is stopped meanwhile. The data that is replaced stays in the history.',
    body: { schema: 'DataUndoBody', required: false },
  },
} as const satisfies Spec;

export const updateRoutes = (
  checks: Pick<RegistryChecks, 'check' | 'lookUp'>,
  states: VolumeStates,
  requested: Pick<RequestedChecks, 'respond'>,
): readonly Handler[] => [
  handle(updateSpec.check, async ({ context, reply, forward, readBody, readView }) => {
    const term = context.controlPlane.controlTerm();
    if (term === undefined) return forward();
    const [body, view] = [await readBody(), await readView()];
    const checked = await requested.respond(body.continuation, () =>
      checkOnRequest({ view, checks, term }, body),
    );
    return sendJson(reply, 200, checked);
  }),

  handle(updateSpec.update, async ({ request, reply, params: { name }, readBody, readView, commit }) => {
    const { images, trial } = await readBody();
    const [view, { operation: id }] = [await readView(), originOf(request)];
    const app = appNamedIn(view, name);
    const found = listUpdates(app.services);
    const targets = images ?? found.map(({ service, available }) => ({ service, image: available }));
    if (targets.length === 0 && view.operation(id) === undefined)
      throw new OrionError(
        'CONFLICT',
        `No update of "${name}" is known: \`orion update --check\` looks for one.`,
      );
    if (images === undefined && view.operation(id) === undefined) assertWholeGroups(app, targets);
    await commit({ kind: 'update.start', id, name, targets, ...(trial === false && { skipsTrial: true }) });
    return sendJson(reply, 202, { id });
  }),

  handle(updateSpec.planUndo, async ({ reply, params, isLeader, forward, readQuery, readView }) => {
    if (!isLeader()) return forward();
    const { revision } = readQuery();
    if (revision !== undefined && !/^[1-9]\d{0,14}$/.test(revision))
      throw new OrionError('MALFORMED', '"revision" must be a positive whole number.');
    const facts = { view: await readView(), states };
    const { dataSince: _dataSince, ...plan } = planDataUndo(
      facts,
      params.name,
      revision === undefined ? undefined : Number(revision),
    );
    return sendJson(reply, 200, plan);
  }),

  handle(
    updateSpec.undo,
    async ({ request, reply, params: { name }, isLeader, forward, readBody, readView, commit }) => {
      if (!isLeader()) return forward();
      const [body, view, { operation: id }] = [await readBody(), await readView(), originOf(request)];
      // Apply responds to a repeated request.
      const { revision = 0, dataSince } =
        view.operation(id) === undefined
          ? planDataUndo({ view, states }, name, body.revision)
          : { ...body, dataSince: undefined };
      await commit({
        kind: 'update.undo',
        id,
        name,
        revision,
        ...(dataSince !== undefined && { dataSince }),
      });
      return sendJson(reply, 202, { id });
    },
  ),
];

/** The recorded images of a group may differ in their versions, if a check has failed. */
function assertWholeGroups({ name, services }: AppMembers, targets: readonly UpdateTarget[]): void {
  const [behind] = versionGroups(services).flatMap((group) => leftBehind(group, targets));
  if (behind !== undefined)
    throw new OrionError(
      'CONFLICT',
      `The known update of "${name}" would leave ${behind.metadata.name} at another version: \`orion update app/${name}\` checks again.`,
    );
}

/**
 * Throws CONFLICT if the last change is an edit that the revert of a failed update has applied again, in the same log entry.
 * The app's revision before that entry has the failed image, and so has the data of that time.
 */
function assertNotRepeatedEdit(view: VolumeFacts['view'], name: string, { since, targets }: UndoPlan): void {
  const hasFailed = (service: string): boolean =>
    view.revisionsOf(service).findLast(({ index }) => index < since)?.result !== 'complete';
  if (targets.some(({ service, index }) => index === since && hasFailed(service)))
    throw new OrionError(
      'CONFLICT',
      `The last change of "${name}" was an edit during an update that failed, and the data of that time is that of the failed image. \`orion rollout undo app/${name}\` undoes the edit, and leaves the data.`,
    );
}

/** `dataSince`: as in `update.undo`. */
type PlannedUndo = DataUndoPlan & { readonly dataSince: number | undefined };

/** Throws CONFLICT unless all the data can be restored now. */
function planDataUndo(facts: VolumeFacts, name: string, revision: number | undefined): PlannedUndo {
  const { view } = facts;
  const [rows, app] = [rowsOf(view), appNamedIn(view, name)];
  const plan = planUndo(app, view, revision);
  if (!('targets' in plan)) throw new OrionError('CONFLICT', renderReason(plan));
  if (revision === undefined) assertLastChange(view, app, plan, ' --with-data');
  if (revision === undefined) assertNotRepeatedEdit(view, name, plan);
  const earlier = revision === undefined ? revisionWithData(facts, app, plan.since) : undefined;
  if (earlier !== undefined) {
    const further = planDataUndo(facts, name, earlier);
    const warning =
      'the data from before the last edit is no longer kept, so this goes back to before the last change of images';
    return { ...further, warnings: [warning, ...further.warnings] };
  }
  const refusal = (obstacle: string): OrionError =>
    new OrionError(
      'CONFLICT',
      `The data of "${name}" cannot be restored: ${obstacle}. \`orion volume history app/${name}\` lists what is left, and --keep-data undoes only the version.`,
    );
  const dataSince = laterChangeWithData(facts, app, plan.since);
  const laterData =
    dataSince === undefined
      ? []
      : [
          'no node has the data from before an edit that never completed, so this restores the data from after it',
        ];
  const restores = groupsOfApp(view, app).flatMap((group) => {
    const restore = planRestore(
      facts,
      group,
      keptDataTime(app, rows, dataSince ?? plan.since) ?? '',
      app.name,
    );
    if (typeof restore === 'string') throw refusal(restore);
    if (restore === undefined) return [];
    const { sources, to, isOwnerOutdated } = restore.request;
    const volumes = group.volumes.filter(({ metadata }) => Object.hasOwn(sources, metadata.name));
    const obstacle = obstacleToBegin({ kind: 'restore', to, volumes, isOwnerOutdated }, rows);
    if (obstacle !== undefined) throw refusal(obstacle);
    return restore;
  });
  const gaps = rollbackGaps(rows, app);
  // The earlier version would start on all of the present data, which the user has not chosen.
  if (restores.length === 0 && gaps.length > 0)
    throw new OrionError(
      'CONFLICT',
      `No data of "${name}" is kept, since ${gaps.join(', and ')}: --keep-data undoes only the version.`,
    );
  return {
    revision: appRevisionBefore(app, view, plan.since),
    services: plan.targets.map(({ service }) => service),
    volumes: restores.flatMap(({ request }) => Object.keys(request.sources)),
    time: restores[0]?.time,
    warnings: [...laterData, ...undoWarnings(view, app, plan), ...gaps],
    dataSince,
  };
}
