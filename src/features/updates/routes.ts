// The routes that check for updates, begin one, and undo a change with its data. The leader serves those that need its agents.

import { OrionError } from '../../lib/errors.ts';
import { type AppMembers, appNameOf } from '../../model/apps.ts';
import type { Service } from '../../model/objects.ts';
import { renderReason } from '../../model/refusals/reason.ts';
import { fullImageName } from '../../model/services/image-name.ts';
import { listUpdates } from '../../model/services/updates.ts';
import { obstacleToBegin } from '../../model/volumes/beginning.ts';
import { sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { findObject } from '../../server/api/resources/reading.ts';
import {
  countParameter,
  idempotencyKey,
  jsonResponse,
  type Spec,
  submitting,
  unavailable,
} from '../../server/api/spec/route.ts';
import { originOf } from '../../server/api/submit.ts';
import { type Rows, rowsOf } from '../../server/state/rows.ts';
import type { View } from '../../server/state/view.ts';
import { appRevisionBefore, planUndo } from '../app-actions/state/undo-plan.ts';
import { assertLastChange, undoWarnings } from '../app-actions/undo-gaps.ts';
import type { VolumeFacts } from '../volumes/control/copies.ts';
import type { VolumeStates } from '../volumes/control/states.ts';
import type { RegistryChecks } from './checks.ts';
import { groupsOfApp, planRestore, revisionWithData } from './control/way-back.ts';
import type { RequestedChecks } from './requested-checks.ts';
import type { CheckBody, Checked, DataUndoPlan } from './schema.ts';
import { appIn, gapsInWayBack, whyNotUpdatable } from './state/facts.ts';
import { keptAtOf } from './state/kept-at.ts';
import { isWatched } from './watch.ts';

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
    errors: ['NOT_FOUND', 'INVALID', 'CONFLICT', 'LEVEL_TOO_LOW', ...unavailable],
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
    body: { schema: 'UndoBody', required: false },
  },
} as const satisfies Spec;

export const updateRoutes = (
  checks: Pick<RegistryChecks, 'check'>,
  states: VolumeStates,
  requested: Pick<RequestedChecks, 'respond'>,
): readonly Handler[] => [
  handle(updateSpec.check, async ({ context, reply, forward, readBody, readView }) => {
    const term = context.controlPlane.controlTerm();
    if (term === undefined) return forward();
    const [body, view] = [await readBody(), await readView()];
    const checked = await requested.respond(body.continuation, () => checkNow(checks, term, view, body));
    return sendJson(reply, 200, checked);
  }),

  handle(updateSpec.update, async ({ request, reply, params: { name }, readBody, readView, commit }) => {
    const { images, trial } = await readBody();
    const [view, { operation: id }] = [await readView(), originOf(request)];
    const found = listUpdates(appNamedIn(view, name).services);
    const targets = images ?? found.map(({ service, available }) => ({ service, image: available }));
    if (targets.length === 0 && view.operation(id) === undefined)
      throw new OrionError(
        'CONFLICT',
        `No update of "${name}" is known: \`orion update --check\` looks for one.`,
      );
    await commit({ kind: 'update.start', id, name, targets, ...(trial === false && { skipsTrial: true }) });
    return sendJson(reply, 202, { id });
  }),

  handle(updateSpec.planUndo, async ({ reply, params, isLeader, forward, readQuery, readView }) => {
    if (!isLeader()) return forward();
    const { revision } = readQuery();
    if (revision !== undefined && !/^[1-9]\d{0,14}$/.test(revision))
      throw new OrionError('MALFORMED', '"revision" must be a positive whole number.');
    const facts = { view: await readView(), states };
    return sendJson(
      reply,
      200,
      planDataUndo(facts, params.name, revision === undefined ? undefined : Number(revision)),
    );
  }),

  handle(
    updateSpec.undo,
    async ({ request, reply, params: { name }, isLeader, forward, readBody, readView, commit }) => {
      if (!isLeader()) return forward();
      const [body, view, { operation: id }] = [await readBody(), await readView(), originOf(request)];
      // Apply responds to a repeated request.
      const { revision = 0 } =
        view.operation(id) === undefined ? planDataUndo({ view, states }, name, body.revision) : body;
      await commit({ kind: 'update.undo', id, name, revision });
      return sendJson(reply, 202, { id });
    },
  ),
];

async function checkNow(
  checks: Pick<RegistryChecks, 'check'>,
  term: number,
  view: View,
  body: CheckBody,
): Promise<Checked> {
  const services = servicesToCheck(view, body);
  const findings = await checks.check(term, services, { to: body.to });
  const found = services.map((one, at) => {
    const { available } = findings[at] ?? {};
    const update = { ...one.status.update, available: available && { ...available, since: '' } };
    return { ...one, spec: { ...one.spec, update: undefined }, status: { ...one.status, update } };
  });
  const app = (body.app ?? body.service) && services[0] && appIn(rowsOf(view), appNameOf(services[0]));
  const gaps = app ? gapsInWayBack(rowsOf(view), app) : [];
  return {
    items: [...listUpdates(found)],
    problems: findings.flatMap(({ service, problem }) =>
      problem === undefined ? [] : `${service}: ${problem}`,
    ),
    warnings: gaps.map((gap) => `${gap}, so orion cannot go back by itself`),
  };
}

function appNamedIn(view: View, name: string): AppMembers {
  const app = appIn(rowsOf(view), name);
  if (app === undefined) throw new OrionError('NOT_FOUND', renderReason(['no-such-app', name]));
  return app;
}

function servicesToCheck(view: View, { app, service, to }: CheckBody): readonly Service[] {
  const rows = rowsOf(view);
  const named = service === undefined ? undefined : findObject(view, 'Service', service);
  const name = named === undefined ? app : appNameOf(named);
  if (name === undefined && to !== undefined)
    throw new OrionError('INVALID', 'A tag needs an app or a service.');
  if (name === undefined) return rows.all('service').filter((one) => isWatched(rows, one));
  const members = appNamedIn(view, name).services.filter(
    (one) => named === undefined || imageOf(one) === imageOf(named),
  );
  const services = members.filter((one) => whyNotUpdatable(rows, one) === undefined);
  assertUpdatable(rows, named ?? (services.length === 0 ? members[0] : undefined));
  if (to !== undefined && new Set(services.map(imageOf)).size > 1) {
    const names = services.map(({ metadata }) => metadata.name).join(', ');
    throw new OrionError(
      'INVALID',
      `The app "${name}" has several images, so a tag needs one of its services: ${names}.`,
    );
  }
  return services;
}

const imageOf = ({ spec }: Service): string => fullImageName(spec.image ?? '');

function assertUpdatable(rows: Rows, service: Service | undefined): void {
  const unfit = service && whyNotUpdatable(rows, service);
  if (unfit !== undefined)
    throw new OrionError('CONFLICT', `The service "${service?.metadata.name}" ${unfit}.`);
}

/** Throws CONFLICT unless all the data can be restored now. */
function planDataUndo(facts: VolumeFacts, name: string, revision: number | undefined): DataUndoPlan {
  const { view } = facts;
  const [rows, app] = [rowsOf(view), appNamedIn(view, name)];
  const plan = planUndo(app, view, revision);
  if (!('targets' in plan)) throw new OrionError('CONFLICT', renderReason(plan));
  if (revision === undefined) assertLastChange(view, app, plan, { withData: true });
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
      `The data of "${name}" cannot be restored: ${obstacle}. \`orion volume history app/${name}\` lists what is left.`,
    );
  const restores = groupsOfApp(view, app).flatMap((group) => {
    const restore = planRestore(facts, group, keptAtOf(app, rows, plan.since) ?? '');
    if (typeof restore === 'string') throw refusal(restore);
    if (restore === undefined) return [];
    const { sources, to, isOwnerOutdated } = restore.request;
    const volumes = group.volumes.filter(({ metadata }) => Object.hasOwn(sources, metadata.name));
    const obstacle = obstacleToBegin({ kind: 'restore', to, volumes, isOwnerOutdated }, rows);
    if (obstacle !== undefined) throw refusal(obstacle);
    return restore;
  });
  return {
    revision: appRevisionBefore(app, view, plan.since),
    services: plan.targets.map(({ service }) => service),
    volumes: restores.flatMap(({ request }) => Object.keys(request.sources)),
    time: restores[0]?.time,
    warnings: [...undoWarnings(view, app, plan), ...gapsInWayBack(rows, app)],
  };
}
