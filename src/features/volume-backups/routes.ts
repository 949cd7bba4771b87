// The routes that start a backup or a restore test, and that delete a target.

import { type ScheduledKind, scheduledKinds } from '../../model/volumes/backups.ts';
import { sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { handleDeletion } from '../../server/api/resources/writing.ts';
import { action, deletion } from '../../server/api/spec/object-writes.ts';
import { type NamedRoute, type Spec, submitting } from '../../server/api/spec/route.ts';
import { originOf } from '../../server/api/submit.ts';
import { operationBegun } from '../volumes/operation-routes.ts';
import { type TargetSurveys, targetRoutes, targetSpec } from './target-routes.ts';

const taskRoute = (kind: ScheduledKind, summary: string, description: string): NamedRoute =>
  action('Volume', kind, {
    linked: true,
    summary,
    description,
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
  delete: deletion('BackupTarget', {
    access: 'admin',
    summary: 'Delete a backup target',
    description: 'Refused while a volume uses it. Its backups stay where they are.',
  }),
  ...targetSpec,
} as const satisfies Spec;

export const backupRoutes = (targets: TargetSurveys): readonly Handler[] => [
  handleDeletion(backupSpec.delete, 'backupTarget.delete'),
  ...targetRoutes(targets),
  ...scheduledKinds.map((task) =>
    handle(backupSpec[task], async ({ request, reply, params, commit }) => {
      const id = originOf(request).operation;
      await commit({ kind: 'volume.startTask', name: params.name, id, task });
      return sendJson(reply, 202, { id });
    }),
  ),
];
