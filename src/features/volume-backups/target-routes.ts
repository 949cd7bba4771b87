// The routes that accept a replaced target, and that request a check of its repositories.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { OrionError } from '../../lib/errors.ts';
import { parseFields } from '../../model/documents/parse-fields.ts';
import type { BackupTarget } from '../../model/objects.ts';
import { accepted, type ApiContext, sendObject } from '../../server/api/context.ts';
import { passOn } from '../../server/api/pass-on.ts';
import { optionalBodyOf, queryOf, renewDeadline } from '../../server/api/request.ts';
import { absent } from '../../server/api/resources/reading.ts';
import { idempotencyKey, objectResponse, type Route, submitting } from '../../server/api/spec/route.ts';
import { submit } from '../../server/api/submit.ts';
import { backupLimits } from './limits.ts';
import { acceptTargetBodySchema } from './schema.ts';

type Named = { Params: { name: string } };

export const targetSpec: readonly Route[] = [
  {
    method: 'post',
    path: '/api/backuptargets/{name}/accept',
    access: 'admin',
    tag: 'backups',
    summary: 'Use what is at the location of a backup target now',
    description:
      'The earlier backups that are not there are given up, and their repositories are created again.',
    headers: [idempotencyKey],
    body: { schema: 'AcceptTargetBody', required: false },
    responses: { 200: objectResponse('BackupTarget', 'the target') },
    errors: ['NOT_FOUND', 'INVALID', ...submitting],
  },
  {
    method: 'post',
    path: '/api/backuptargets/{name}/check',
    access: 'admin',
    tag: 'backups',
    summary: 'Check all repositories of a backup target now',
    description: 'Reads all their data. It has ended when `status.checkRequest` is absent.',
    headers: [idempotencyKey],
    responses: { 202: objectResponse('BackupTarget', 'the check has begun') },
    errors: ['NOT_FOUND', ...submitting],
  },
];

export function targetRoutes(app: FastifyInstance, context: ApiContext): void {
  const { controlPlane, viewOf, bodies } = context;
  const targetOf = ({ raw, params: { name } }: FastifyRequest<Named>): BackupTarget => {
    const target = viewOf(raw).table('backupTarget').get(name);
    if (target === undefined) throw absent('backuptargets', name);
    return target;
  };

  app.post<Named>('/api/backuptargets/:name/accept', async (request, reply): Promise<FastifyReply> => {
    queryOf(request, []);
    const { node } = parseFields(
      acceptTargetBodySchema,
      await bodies.fields(optionalBodyOf(request), { required: [], optional: ['node'] }),
    );
    if (controlPlane.controlTerm() === undefined)
      return passOn(context, request, reply, backupLimits.acceptMs);
    await controlPlane.readBarrier();
    const { name } = request.params;
    const target = targetOf(request);
    const identity = await context.backupTargets?.replacementOf(target, node);
    if (identity === undefined) throw new OrionError('CONFLICT', 'No node is connected to run restic.');
    renewDeadline(request); // restic may have used it up.
    const { repository } = target.spec;
    accepted(
      (await submit(context, request, { kind: 'backupTarget.accept', name, repository, identity })).result,
    );
    return sendObject(reply, 200, targetOf(request));
  });

  app.post<Named>('/api/backuptargets/:name/check', async (request, reply) => {
    queryOf(request, []);
    const { name } = request.params;
    if (controlPlane.controlTerm() === undefined) return passOn(context, request, reply);
    accepted((await submit(context, request, { kind: 'backupTarget.check', name })).result);
    return sendObject(reply, 202, targetOf(request));
  });
}
