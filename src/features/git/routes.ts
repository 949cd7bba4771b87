// The routes that change followed repositories, and their webhook.

import type { FastifyInstance } from 'fastify';
import { present } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { parseFields } from '../../model/documents/parse-fields.ts';
import { namePattern, nameRule } from '../../model/names.ts';
import { restrictedRoleOf } from '../../server/api/callers.ts';
import { type ApiContext, sendJson, sendWritten } from '../../server/api/context.ts';
import { passOn } from '../../server/api/pass-on.ts';
import { alwaysContinue, bodyTextOf, invalid, preconditionsOf, queryOf } from '../../server/api/request.ts';
import { deleteRoute } from '../../server/api/resources/deleting.ts';
import { absent } from '../../server/api/resources/reading.ts';
import { allowResponse } from '../../server/api/serving.ts';
import { submit } from '../../server/api/submit.ts';
import { Privileges } from '../../server/state/privileged.ts';
import { gitLimits } from './limits.ts';
import { planBodySchema, repositoryBodySchema } from './schema.ts';

interface Named {
  readonly Params: { readonly name: string };
}

const actions = {
  pause: { kind: 'repository.pause', paused: true },
  resume: { kind: 'repository.pause', paused: false },
  retry: { kind: 'repository.retry' },
} as const;

export function gitRoutes(app: FastifyInstance, context: ApiContext): void {
  const { controlPlane, bodies, repositories } = context;
  deleteRoute(app, context, 'Repository', 'repository.delete');
  planRoute(app, context);
  app.register(async (scope) => webhookRoute(scope, context));

  app.put<Named>('/api/repositories/:name', async (request, reply) => {
    queryOf(request, []);
    const { name } = request.params;
    const optional = Object.keys(repositoryBodySchema.omit({ url: true }).shape);
    const spec = parseFields(
      repositoryBodySchema,
      await bodies.fields(bodyTextOf(request), { required: ['url'], optional }),
    );
    assertName(name);
    const preconditions = preconditionsOf(request, { match: true, create: true });
    return sendWritten(
      reply,
      await submit(context, request, { kind: 'repository.put', name, spec, ...preconditions }),
    );
  });

  for (const [verb, action] of Object.entries(actions)) {
    app.post<Named>(`/api/repositories/:name/${verb}`, async (request, reply) => {
      queryOf(request, []);
      const { name } = request.params;
      const preconditions = preconditionsOf(request, { match: true, create: false });
      return sendWritten(reply, await submit(context, request, { ...action, name, ...preconditions }));
    });
  }

  app.post<Named>('/api/repositories/:name/sync', async (request, reply) => {
    queryOf(request, []);
    const { name } = request.params;
    await controlPlane.readBarrier();
    const repository = context.viewOf(request.raw).table('repository').get(name);
    if (repository === undefined) throw absent('repositories', name);
    if (repository.spec.paused)
      throw new OrionError(
        'CONFLICT',
        `The repository "${name}" is paused: run \`orion git resume ${name}\`.`,
      );
    if (controlPlane.controlTerm() === undefined) return passOn(context, request, reply);
    repositories?.sync(name);
    return reply.code(202).send();
  });
}

function assertName(name: string): void {
  if (!namePattern.test(name)) throw invalid([{ path: 'metadata.name', message: nameRule }]);
  if (name.length > gitLimits.nameCharsMax)
    throw invalid([
      { path: 'metadata.name', message: `must have at most ${gitLimits.nameCharsMax} characters` },
    ]);
}

function planRoute(app: FastifyInstance, context: ApiContext): void {
  const { controlPlane, bodies, repositoryPlanner } = context;
  const optional = Object.keys(planBodySchema.omit({ url: true }).shape);
  const responseMs = gitLimits.planMs + limits.requestMs;
  app.post<Named>('/api/repositories/:name/plan', async (request, reply) => {
    queryOf(request, []);
    const { name } = request.params;
    const body = parseFields(
      planBodySchema,
      await bodies.fields(bodyTextOf(request), { required: ['url'], optional }),
    );
    assertName(name);
    await controlPlane.readBarrier();
    const protection =
      restrictedRoleOf(request.raw) &&
      body.credentials &&
      Privileges.in(context.unredactedView).protectionOfSecret(body.credentials);
    if (protection) throw new OrionError('FORBIDDEN', protection);
    allowResponse(request, responseMs);
    if (controlPlane.controlTerm() === undefined) return passOn(context, request, reply, responseMs);
    return sendJson(reply, 200, await present(repositoryPlanner, 'a leader can plan').plan(name, body));
  });
}

/** It needs no secret: the body is ignored, and the leader limits the rate of polls. */
function webhookRoute(scope: FastifyInstance, context: ApiContext): void {
  const { controlPlane, repositories } = context;
  scope.removeAllContentTypeParsers();
  scope.addContentTypeParser('*', (_request, body, done) => {
    body.once('end', () => done(null)).resume();
  });
  alwaysContinue(scope);
  scope.post<Named>('/hooks/git/:name', async (request, reply) => {
    const { name } = request.params;
    await controlPlane.readBarrier();
    if (context.viewOf(request.raw).table('repository').get(name) === undefined)
      throw absent('repositories', name);
    if (controlPlane.controlTerm() === undefined) return passOn(context, request, reply);
    repositories?.wake(name);
    return reply.code(202).send();
  });
}
