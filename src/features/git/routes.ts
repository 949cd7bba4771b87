// The routes that change followed repositories, and their webhook.

import type { FastifyInstance } from 'fastify';
import { OrionError } from '../../lib/errors.ts';
import { namePattern, nameRule } from '../../model/names.ts';
import { plainTokenWarning } from '../../model/plain-tokens.ts';
import { renderReason } from '../../model/refusals/reason.ts';
import { restrictedRoleOf } from '../../server/api/callers.ts';
import { sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { invalid } from '../../server/api/request.ts';
import { findObject } from '../../server/api/resources/reading.ts';
import { handleDeletion, handleUpdate } from '../../server/api/resources/writing.ts';
import { Privileges } from '../../server/state/privileged.ts';
import type { GitController } from './controller.ts';
import { gitLimits } from './limits.ts';
import type { RepositoryPlanner } from './planner.ts';
import { gitSpec } from './spec.ts';

interface GitParts {
  readonly polls: Pick<GitController, 'wake' | 'sync'>;
  readonly planner: Pick<RepositoryPlanner, 'plan'>;
}

export const gitRoutes = ({ polls, planner }: GitParts): readonly Handler[] => [
  handleDeletion(gitSpec.delete, 'repository.delete'),

  handleUpdate(gitSpec.put, async ({ context, params: { name }, readBody }) => {
    const { allowHttp = false, ...spec } = await readBody();
    assertName(name);
    if (!allowHttp && plainTokenWarning(spec) !== undefined) {
      await context.controlPlane.readBarrier();
      refuseHttp(plainTokenWarning(spec, context.unredactedView.table('repository').get(name)?.spec));
    }
    return { kind: 'repository.put', name, spec };
  }),

  handleUpdate(gitSpec.pause, ({ params: { name } }) => ({ kind: 'repository.pause', paused: true, name })),
  handleUpdate(gitSpec.resume, ({ params: { name } }) => ({ kind: 'repository.pause', paused: false, name })),
  handleUpdate(gitSpec.retry, ({ params: { name }, readQuery }) => {
    const id = readQuery()['accept'];
    return id === undefined ? { kind: 'repository.retry', name } : { kind: 'repository.accept', name, id };
  }),

  handle(gitSpec.sync, async ({ context, reply, params: { name }, view, isLeader, forward }) => {
    await context.controlPlane.readBarrier();
    if (findObject(view, 'Repository', name).spec.paused)
      throw new OrionError(
        'CONFLICT',
        `The repository "${name}" is paused: run \`orion git resume ${name}\`.`,
      );
    if (!isLeader()) return forward();
    polls.sync(name);
    return reply.code(202).send();
  }),

  handle(gitSpec.plan, async ({ context, request, reply, params: { name }, readBody, isLeader, forward }) => {
    const { allowHttp = false, ...body } = await readBody();
    assertName(name);
    if (!allowHttp) refuseHttp(plainTokenWarning({ ...body, credentials: body.token ?? body.credentials }));
    await context.controlPlane.readBarrier();
    const protection =
      restrictedRoleOf(request.raw) &&
      body.credentials &&
      Privileges.in(context.unredactedView).protectionOfSecret(body.credentials);
    if (protection) throw new OrionError('FORBIDDEN', renderReason(protection));
    if (!isLeader()) return forward();
    return sendJson(reply, 200, await planner.plan(name, body));
  }),

  // The webhook needs no secret: its body is ignored, and the leader limits the rate of polls.
  handle(
    gitSpec.webhook,
    async ({ context, reply, params: { name }, view, isLeader, forward }) => {
      await context.controlPlane.readBarrier();
      findObject(view, 'Repository', name);
      if (!isLeader()) return forward();
      polls.wake(name);
      return reply.code(202).send();
    },
    { parsers: discardBody },
  ),
];

function refuseHttp(warning: string | undefined): void {
  if (warning !== undefined)
    throw invalid([{ path: 'url', message: `${warning}: use https or ssh, or agree with allowHttp` }]);
}

function assertName(name: string): void {
  if (!namePattern.test(name)) throw invalid([{ path: 'metadata.name', message: nameRule }]);
  if (name.length > gitLimits.nameCharsMax)
    throw invalid([
      { path: 'metadata.name', message: `must have at most ${gitLimits.nameCharsMax} characters` },
    ]);
}

function discardBody(scope: FastifyInstance): void {
  scope.removeAllContentTypeParsers();
  scope.addContentTypeParser('*', (_request, body, done) => {
    body.once('end', () => done(null)).resume();
  });
}
