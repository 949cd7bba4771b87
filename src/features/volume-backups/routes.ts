// The routes that start a backup or a restore test, and that delete a target.

import type { FastifyInstance } from 'fastify';
import { type ScheduledKind, scheduledKinds } from '../../model/volumes/backups.ts';
import { accepted, type ApiContext, sendJson } from '../../server/api/context.ts';
import { queryOf } from '../../server/api/request.ts';
import { deleteRoute } from '../../server/api/resources/deleting.ts';
import { deletion } from '../../server/api/spec/object-writes.ts';
import { idempotencyKey, type Route, submitting } from '../../server/api/spec/route.ts';
import { originOf, submit } from '../../server/api/submit.ts';
import { operationBegun } from '../volumes/operation-routes.ts';
import { targetRoutes, targetSpec } from './target-routes.ts';

const taskRoute = (kind: ScheduledKind, summary: string, description: string): Route => ({
  method: 'post',
  path: `/api/volumes/{name}/${kind}`,
  access: 'developer',
  tag: 'volumes',
  summary,
  description,
  headers: [idempotencyKey],
  responses: { 202: operationBegun },
  errors: ['NOT_FOUND', ...submitting],
});

export const backupSpec: readonly Route[] = [
  taskRoute('backup', 'Back up a volume now', 'The backup has all that was written before the request.'),
  taskRoute(
    'test',
    'Test the last backup of a volume',
    'Starts its service on the restored data, in isolation, and checks it.',
  ),
  deletion(
    'BackupTarget',
    {
      summary: 'Delete a backup target',
      description: 'Refused while a volume uses it. Its backups stay where they are.',
    },
    { access: 'admin' },
  ),
  ...targetSpec,
];

export function backupRoutes(app: FastifyInstance, context: ApiContext): void {
  deleteRoute(app, context, 'BackupTarget', 'backupTarget.delete');
  targetRoutes(app, context);
  for (const task of scheduledKinds) {
    app.post<{ Params: { name: string } }>(`/api/volumes/:name/${task}`, async (request, reply) => {
      queryOf(request, []);
      const id = originOf(request).operation;
      accepted(
        (await submit(context, request, { kind: 'volume.startTask', name: request.params.name, id, task }))
          .result,
      );
      return sendJson(reply, 202, { id });
    });
  }
}
