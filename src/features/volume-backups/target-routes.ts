// The routes that test a target, make it the default, accept a replaced one, and request a check of its repositories.

import { sendJson, sendObject } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { findObject } from '../../server/api/resources/reading.ts';
import { action } from '../../server/api/spec/object-writes.ts';
import { jsonResponse, objectResponse, type Spec, submitting } from '../../server/api/spec/route.ts';
import type { BackupTargets } from './targets.ts';

export const targetSpec = {
  testTarget: action('BackupTarget', 'test', {
    access: 'admin',
    tag: 'backups',
    summary: 'Test whether nodes can use a backup target',
    description:
      'Nodes write a lock there, and try the password on the repositories of some volumes. A new target gets its identity.',
    headers: [],
    body: { schema: 'TestTargetBody', required: false },
    responses: { 200: jsonResponse('TargetTest', 'the result, also of a test that has failed') },
    errors: ['NOT_FOUND', ...submitting.filter((code) => code !== 'OUTCOME_UNKNOWN')],
  }),
  setDefault: action('BackupTarget', 'default', {
    access: 'admin',
    tag: 'backups',
    summary: 'Make a backup target the default, or end that',
    description:
      'Volumes without `backup` are backed up to the default, except caches and those of previews. Earlier backups stay in their history.',
    body: { schema: 'DefaultTargetBody', required: true },
    responses: { 200: objectResponse('BackupTarget', 'the target') },
  }),
  accept: action('BackupTarget', 'accept', {
    access: 'admin',
    tag: 'backups',
    summary: 'Use what is at the location of a backup target now',
    description:
      'The earlier backups that are not there are given up, and their repositories are created again.',
    body: { schema: 'AcceptTargetBody', required: false },
    responses: { 200: objectResponse('BackupTarget', 'the target') },
  }),
  check: action('BackupTarget', 'check', {
    access: 'admin',
    tag: 'backups',
    summary: 'Check all repositories of a backup target now',
    description: 'Reads all their data. It has ended when `status.checkRequest` is absent.',
    responses: { 202: objectResponse('BackupTarget', 'the check has begun') },
    errors: ['NOT_FOUND', ...submitting],
  }),
} as const satisfies Spec;

export type TargetSurveys = Pick<BackupTargets, 'replacementOf' | 'test'>;

export const targetRoutes = (targets: TargetSurveys): readonly Handler[] => [
  handle(targetSpec.testTarget, async (call) => {
    const { context, reply, params, view } = call;
    const manner = await call.readBody();
    if (!call.isLeader()) return call.forward();
    await context.controlPlane.readBarrier();
    return sendJson(reply, 200, await targets.test(findObject(view, 'BackupTarget', params.name), manner));
  }),

  handle(targetSpec.setDefault, async (call) => {
    const { name } = call.params;
    const { isDefault } = await call.readBody();
    if (!call.isLeader()) return call.forward();
    await call.commit({ kind: 'backupTarget.default', name, isDefault });
    return sendObject(call.reply, 200, findObject(call.view, 'BackupTarget', name));
  }),

  handle(targetSpec.accept, async (call) => {
    const { context, reply, view } = call;
    const { name } = call.params;
    const { node } = await call.readBody();
    if (!call.isLeader()) return call.forward();
    await context.controlPlane.readBarrier();
    const target = findObject(view, 'BackupTarget', name);
    const identity = await targets.replacementOf(target, node);
    const { repository } = target.spec;
    await call.commit({ kind: 'backupTarget.accept', name, repository, identity });
    return sendObject(reply, 200, findObject(view, 'BackupTarget', name));
  }),

  handle(targetSpec.check, async ({ reply, params: { name }, view, isLeader, forward, commit }) => {
    if (!isLeader()) return forward();
    await commit({ kind: 'backupTarget.check', name });
    return sendObject(reply, 202, findObject(view, 'BackupTarget', name));
  }),
];
