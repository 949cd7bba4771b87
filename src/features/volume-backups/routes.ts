// The routes that start a backup or a restore test, and that delete a target.

import { type ScheduledKind, scheduledKinds } from '../../model/volumes/backups.ts';
import { accepted, sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { queryOf } from '../../server/api/request.ts';
import { handleDeletion } from '../../server/api/resources/writing.ts';
import { deletion } from '../../server/api/spec/object-writes.ts';
import { idempotencyKey, type NamedRoute, type Spec, submitting } from '../../server/api/spec/route.ts';
import { originOf, submit } from '../../server/api/submit.ts';
import { operationBegun } from '../volumes/operation-routes.ts';
import { type TargetReplacements, targetRoutes, targetSpec } from './target-routes.ts';

const taskRoute = (kind: ScheduledKind, summary: string, description: string): NamedRoute => ({
  method: 'post',
  path: `/api/volumes/{name}/${kind}`,
  access: 'developer',
  linked: true,
  tag: 'volumes',
  summary,
  description,
  headers: [idempotencyKey],
  responses: { 202: operationBegun },
  errors: ['NOT_FOUND', ...submitting],
});

export const backupSpec = {
  backup: taskRoute(
    'backup',
    'Back up a volume now',
    'The backup has all that was written before the request.',
  ),
  test: taskRoute(
    'test',
    'Test the last backup of a volume',
    'Starts its service on the restored data, in isolation, and checks it.',
  ),
  delete: deletion(
    'BackupTarget',
    {
      summary: 'Delete a backup target',
      description: 'Refused while a volume uses it. Its backups stay where they are.',
    },
    { access: 'admin' },
  ),
  ...targetSpec,
} as const satisfies Spec;

export const backupRoutes = (targets: TargetReplacements): readonly Handler[] => [
  handleDeletion(backupSpec.delete, 'backupTarget.delete'),
  ...targetRoutes(targets),
  ...scheduledKinds.map((task) =>
    handle(backupSpec[task], async ({ context, request, reply, params }) => {
      queryOf(request, []);
      const id = originOf(request).operation;
      accepted(
        (await submit(context, request, { kind: 'volume.startTask', name: params.name, id, task })).result,
      );
      return sendJson(reply, 202, { id });
    }),
  ),
];
