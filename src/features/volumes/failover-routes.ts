// `POST /api/volumes/NAME/copy` and `POST /api/volumes/NAME/failover`.

import { OrionError } from '../../lib/errors.ts';
import type { Volume } from '../../model/objects.ts';
import type { Failover, FailoverBody } from '../../model/volumes/copy-commands.ts';
import { sendJson, sendObject } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { findObject } from '../../server/api/resources/reading.ts';
import { action } from '../../server/api/spec/object-writes.ts';
import { objectResponse, type Spec } from '../../server/api/spec/route.ts';
import { originOf } from '../../server/api/submit.ts';
import type { VolumeFacts } from './control/copies.ts';
import { chooseManually } from './control/failover.ts';
import { groupIn } from './control/groups.ts';
import type { VolumeStates } from './control/states.ts';
import { unknownLaterData } from './control/survivors.ts';
import { operationBegun } from './operation-routes.ts';

export const failoverSpec = {
  copy: action('Volume', 'copy', {
    linked: true,
    summary: 'Copy a volume to its holders now',
    description: 'Volumes that a service or an app ties to it are copied at the same moment.',
    responses: { 202: operationBegun },
  }),
  failover: action('Volume', 'failover', {
    linked: true,
    summary: 'Continue from a copy of a volume whose node is down',
    description:
      'Writes since the copy are lost; a current mirror loses nothing. Volumes that a service or an app ties to it fail over too; caches start empty, and with `empty`, so do other lost ones with `copies: 0`. Refused while its node is up and has the data, or if its services cannot run on the target.',
    body: { schema: 'FailoverVolumeBody', required: false },
    responses: { 200: objectResponse('Volume', 'the volume, with its new node') },
  }),
} as const satisfies Spec;

export const failoverRoutes = (states: VolumeStates): readonly Handler[] => [
  handle(failoverSpec.copy, async ({ request, reply, params: { name }, readFields, commit }) => {
    await readFields();
    const id = originOf(request).operation;
    await commit({ kind: 'volume.startTask', name, id, task: 'copy' });
    return sendJson(reply, 202, { id });
  }),

  handle(failoverSpec.failover, async (call) => {
    const { context, request, reply, params, view } = call;
    const body = await call.readBody();
    const { operation } = originOf(request);
    if (!call.isLeader()) return call.forward();
    await context.controlPlane.readBarrier();
    // The log answers a repeated request with its first result. Planning it again would find the new node up.
    const failover =
      view.operation(operation) === undefined
        ? plan(findObject(view, 'Volume', params.name), body, {
            view,
            states,
            memory: context.planner.memory,
          })
        : { to: '', volumes: [], isOwnerOutdated: false };
    await call.commit({ kind: 'volume.failover', ...failover });
    return sendObject(reply, 200, findObject(view, 'Volume', params.name));
  }),
];

/** Throws CONFLICT, or BUSY while a holder has yet to report. */
function plan(volume: Volume, body: FailoverBody, facts: VolumeFacts): Failover {
  const { name } = volume.metadata;
  if (volume.status.phase !== 'ready' && unknownLaterData(volume, facts) === undefined)
    throw new OrionError('CONFLICT', `The volume "${name}" has no data yet.`);
  const choice = chooseManually(groupIn(facts.view, volume), { ...body, name }, facts);
  if (choice.kind === 'chosen') return choice.failover;
  const code = choice.kind === 'unreported' ? 'BUSY' : 'CONFLICT';
  throw new OrionError(code, `The volume "${name}" cannot fail over: ${choice.reason}.`);
}
