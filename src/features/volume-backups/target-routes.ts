// The routes that accept a replaced target, and that request a check of its repositories.

import type { BackupTarget } from '../../model/objects.ts';
import { accepted, sendObject } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { passOn } from '../../server/api/pass-on.ts';
import { queryOf, renewDeadline } from '../../server/api/request.ts';
import { absent } from '../../server/api/resources/reading.ts';
import { idempotencyKey, objectResponse, type Spec, submitting } from '../../server/api/spec/route.ts';
import { submit } from '../../server/api/submit.ts';
import type { BackupLists } from '../../server/dispatcher/backup-lists.ts';
import type { View } from '../../server/state/view.ts';
import { backupLimits } from './limits.ts';

export const targetSpec = {
  accept: {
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
  check: {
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
} as const satisfies Spec;

export type TargetReplacements = Pick<BackupLists['targets'], 'replacementOf'>;

export const targetRoutes = (targets: TargetReplacements): readonly Handler[] => [
  handle(targetSpec.accept, async ({ context, request, reply, params: { name }, readBody }) => {
    const { controlPlane } = context;
    queryOf(request, []);
    const { node } = await readBody();
    if (controlPlane.controlTerm() === undefined)
      return passOn(context, request, reply, backupLimits.acceptMs);
    await controlPlane.readBarrier();
    const target = targetNamed(context.viewOf(request.raw), name);
    const identity = await targets.replacementOf(target, node);
    renewDeadline(request); // restic may have used it up.
    const { repository } = target.spec;
    accepted(
      (await submit(context, request, { kind: 'backupTarget.accept', name, repository, identity })).result,
    );
    return sendObject(reply, 200, targetNamed(context.viewOf(request.raw), name));
  }),

  handle(targetSpec.check, async ({ context, request, reply, params: { name } }) => {
    queryOf(request, []);
    if (context.controlPlane.controlTerm() === undefined) return passOn(context, request, reply);
    accepted((await submit(context, request, { kind: 'backupTarget.check', name })).result);
    return sendObject(reply, 202, targetNamed(context.viewOf(request.raw), name));
  }),
];

/** Throws NOT_FOUND. */
function targetNamed(view: View, name: string): BackupTarget {
  const target = view.table('backupTarget').get(name);
  if (target === undefined) throw absent('backuptargets', name);
  return target;
}
