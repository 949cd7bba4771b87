// `POST /api/volumes/NAME/copy` and `POST /api/volumes/NAME/failover`.

import { OrionError } from '../../lib/errors.ts';
import type { Volume } from '../../model/objects.ts';
import type { Failover, FailoverBody } from '../../model/volumes/copy-commands.ts';
import { accepted, sendJson, sendObject } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { passOn } from '../../server/api/pass-on.ts';
import { queryOf } from '../../server/api/request.ts';
import { idempotencyKey, objectResponse, type Spec, submitting } from '../../server/api/spec/route.ts';
import { originOf, submit } from '../../server/api/submit.ts';
import type { VolumeFacts } from '../../server/control/volumes/copies.ts';
import { chooseManually } from '../../server/control/volumes/failover.ts';
import { groupIn } from '../../server/control/volumes/groups.ts';
import type { VolumeStates } from '../../server/control/volumes/states.ts';
import { laterData } from '../../server/control/volumes/survivors.ts';
import { volumeNamed } from './access.ts';
import { operationBegun } from './operation-routes.ts';

const common = { method: 'post', access: 'developer', tag: 'volumes', headers: [idempotencyKey] } as const;

export const failoverSpec = {
  copy: {
    ...common,
    path: '/api/volumes/{name}/copy',
    linked: true,
    summary: 'Copy a volume to its holders now',
    description: 'Volumes that a service or an app ties to it are copied at the same moment.',
    responses: { 202: operationBegun },
    errors: ['NOT_FOUND', 'INVALID', ...submitting],
  },
  failover: {
    ...common,
    path: '/api/volumes/{name}/failover',
    linked: true,
    summary: 'Continue from a copy of a volume whose node is down',
    description:
      'Writes since the copy are lost. Volumes that a service or an app ties to it fail over too; those with `copies: 0` start empty. Refused while its node is up and has the data, or if its services cannot run on the target.',
    body: { schema: 'FailoverVolumeBody', required: false },
    responses: { 200: objectResponse('Volume', 'the volume, with its new node') },
    errors: ['NOT_FOUND', 'INVALID', ...submitting],
  },
} as const satisfies Spec;

export const failoverRoutes = (states: VolumeStates): readonly Handler[] => [
  handle(failoverSpec.copy, async ({ context, request, reply, params: { name }, readFields }) => {
    queryOf(request, []);
    await readFields();
    const id = originOf(request).operation;
    accepted((await submit(context, request, { kind: 'volume.startTask', name, id, task: 'copy' })).result);
    return sendJson(reply, 202, { id });
  }),

  handle(failoverSpec.failover, async ({ context, request, reply, params: { name }, readBody }) => {
    const { controlPlane } = context;
    queryOf(request, []);
    const body = await readBody();
    const { operation } = originOf(request);
    if (controlPlane.controlTerm() === undefined) return passOn(context, request, reply);
    await controlPlane.readBarrier();
    const view = context.viewOf(request.raw);
    // The log answers a repeated request with its first result. Planning it again would find the new node up.
    const failover =
      view.operation(operation) === undefined
        ? plan(volumeNamed(view, name), body, { view, states })
        : { to: '', volumes: [], isOwnerOutdated: false };
    accepted((await submit(context, request, { kind: 'volume.failover', ...failover })).result);
    return sendObject(reply, 200, volumeNamed(view, name));
  }),
];

/** Throws CONFLICT, or BUSY while a holder has yet to report. */
function plan(volume: Volume, body: FailoverBody, facts: VolumeFacts): Failover {
  const { name } = volume.metadata;
  if (volume.status.phase !== 'ready' && laterData(volume, facts) === undefined)
    throw new OrionError('CONFLICT', `The volume "${name}" has no data yet.`);
  const choice = chooseManually(groupIn(facts.view, volume), { ...body, name }, facts);
  if (choice.kind === 'chosen') return choice.failover;
  const code = choice.kind === 'unreported' ? 'BUSY' : 'CONFLICT';
  throw new OrionError(code, `The volume "${name}" cannot fail over: ${choice.reason}.`);
}
