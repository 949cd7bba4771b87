// `POST /api/volumes/NAME/copy` and `POST /api/volumes/NAME/failover`.

import type { FastifyInstance } from 'fastify';
import { OrionError } from '../../lib/errors.ts';
import { parseFields } from '../../model/documents/parse-fields.ts';
import type { Volume } from '../../model/objects.ts';
import { type Failover, type FailoverBody, failoverBodySchema } from '../../model/volumes/copy-commands.ts';
import { accepted, type ApiContext, sendJson, sendObject } from '../../server/api/context.ts';
import { passOn } from '../../server/api/pass-on.ts';
import { optionalBodyOf, queryOf } from '../../server/api/request.ts';
import { volumeNamed } from '../../server/api/resources/volume-access.ts';
import { idempotencyKey, objectResponse, type Route, submitting } from '../../server/api/spec/route.ts';
import { originOf, submit } from '../../server/api/submit.ts';
import type { VolumeFacts } from '../../server/control/volumes/copies.ts';
import { chooseManually } from '../../server/control/volumes/failover.ts';
import { groupIn } from '../../server/control/volumes/groups.ts';
import { laterData } from '../../server/control/volumes/survivors.ts';
import { operationBegun } from './operation-routes.ts';

type Named = { Params: { name: string } };

const common = { method: 'post', access: 'developer', tag: 'volumes', headers: [idempotencyKey] } as const;

export const failoverSpec: readonly Route[] = [
  {
    ...common,
    path: '/api/volumes/{name}/copy',
    summary: 'Copy a volume to its holders now',
    description: 'Volumes that a service or an app ties to it are copied at the same moment.',
    responses: { 202: operationBegun },
    errors: ['NOT_FOUND', 'INVALID', ...submitting],
  },
  {
    ...common,
    path: '/api/volumes/{name}/failover',
    summary: 'Continue from a copy of a volume whose node is down',
    description:
      'Writes since the copy are lost. Volumes that a service or an app ties to it fail over too; those with `copies: 0` start empty. Refused while its node is up and has the data, or if its services cannot run on the target.',
    body: { schema: 'FailoverVolumeBody', required: false },
    responses: { 200: objectResponse('Volume', 'the volume, with its new node') },
    errors: ['NOT_FOUND', 'INVALID', ...submitting],
  },
];

export function failoverRoutes(app: FastifyInstance, context: ApiContext): void {
  const { controlPlane, bodies } = context;

  app.post<Named>('/api/volumes/:name/copy', async (request, reply) => {
    queryOf(request, []);
    await bodies.fields(optionalBodyOf(request), { required: [], optional: [] });
    const { name } = request.params;
    const id = originOf(request).operation;
    accepted((await submit(context, request, { kind: 'volume.startTask', name, id, task: 'copy' })).result);
    return sendJson(reply, 202, { id });
  });

  app.post<Named>('/api/volumes/:name/failover', async (request, reply) => {
    queryOf(request, []);
    const fields = await bodies.fields(optionalBodyOf(request), {
      required: [],
      optional: ['to', 'generation', 'force', 'empty'],
    });
    const body = parseFields(failoverBodySchema, fields);
    const { operation } = originOf(request);
    if (controlPlane.controlTerm() === undefined) return passOn(context, request, reply);
    await controlPlane.readBarrier();
    const { name } = request.params;
    const view = context.viewOf(request.raw);
    // The log answers a repeated request with its first result. Planning it again would find the new node up.
    const failover =
      view.operation(operation) === undefined
        ? plan(volumeNamed(view, name), body, { view, states: context.volumes })
        : { to: '', volumes: [], isOwnerOutdated: false };
    accepted((await submit(context, request, { kind: 'volume.failover', ...failover })).result);
    return sendObject(reply, 200, volumeNamed(view, name));
  });
}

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
