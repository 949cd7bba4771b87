// Services: read, scaled, undone, restarted, stopped, started and deleted here; written by `POST /api/apply`.

import type { FastifyInstance } from 'fastify';
import { limits } from '../../../lib/limits.ts';
import { type RolloutAction, rolloutActions } from '../../../model/command.ts';
import type { RevisionRow } from '../../../model/records.ts';
import type { RevisionView } from '../../../protocol/api/api.ts';
import { type ApiContext, sendWritten } from '../context.ts';
import { bodyTextOf, invalid, optionalBodyOf, preconditionsOf, queryOf } from '../request.ts';
import { submit } from '../submit.ts';
import { sendItems } from './list-text.ts';
import { absent, viewFor } from './reading.ts';

export function serviceRoutes(app: FastifyInstance, context: ApiContext): void {
  revisionRoutes(app, context);
  rolloutRoute(app, context);

  app.post<{ Params: { name: string } }>('/api/services/:name/scale', async (request, reply) => {
    queryOf(request, []);
    const { name } = request.params;
    const replicas = replicasOf(await context.bodies.field(bodyTextOf(request), 'replicas'));
    const preconditions = preconditionsOf(request, { match: true, create: false });
    return sendWritten(
      reply,
      await submit(context, request, { kind: 'service.scale', name, replicas, ...preconditions }),
    );
  });
}

function revisionRoutes(app: FastifyInstance, context: ApiContext): void {
  const { bodies, turns } = context;

  app.get<{ Params: { name: string } }>('/api/services/:name/revisions', async (request, reply) => {
    const view = await viewFor(request, reply, context);
    const { name } = request.params;
    if (view.services.get(name) === undefined) throw absent('services', name);
    const items = view.revisionsOf(name).map(revisionView).toReversed();
    return sendItems(reply, items, { rest: { resourceVersion: String(view.appliedIndex) }, turns });
  });

  app.post<{ Params: { name: string } }>('/api/services/:name/undo', async (request, reply) => {
    queryOf(request, []);
    const { name } = request.params;
    const fields = await bodies.fields(optionalBodyOf(request), { required: [], optional: ['revision'] });
    const revision = revisionOf(fields['revision']);
    const preconditions = preconditionsOf(request, { match: true, create: false });
    return sendWritten(
      reply,
      await submit(context, request, { kind: 'service.undo', name, ...revision, ...preconditions }),
    );
  });

  app.post<{ Params: { name: string } }>('/api/services/:name/restart', async (request, reply) => {
    queryOf(request, []);
    const { name } = request.params;
    const { pull = false } = await bodies.fields(optionalBodyOf(request), {
      required: [],
      optional: ['pull'],
    });
    if (typeof pull !== 'boolean') throw invalid([{ path: 'pull', message: 'must be true or false' }]);
    const preconditions = preconditionsOf(request, { match: true, create: false });
    return sendWritten(
      reply,
      await submit(context, request, {
        kind: 'service.restart',
        name,
        ...(pull && { pull }),
        ...preconditions,
      }),
    );
  });

  for (const action of ['stop', 'start'] as const) {
    app.post<{ Params: { name: string } }>(`/api/services/:name/${action}`, async (request, reply) => {
      queryOf(request, []);
      const { name } = request.params;
      await bodies.fields(optionalBodyOf(request), { required: [], optional: [] });
      const preconditions = preconditionsOf(request, { match: true, create: false });
      return sendWritten(
        reply,
        await submit(context, request, { kind: `service.${action}`, name, ...preconditions }),
      );
    });
  }
}

/** What a user wants of the rollout under way. */
function rolloutRoute(app: FastifyInstance, context: ApiContext): void {
  app.post<{ Params: { name: string } }>('/api/services/:name/rollout', async (request, reply) => {
    queryOf(request, []);
    const { name } = request.params;
    const action = actionOf(await context.bodies.field(bodyTextOf(request), 'action'));
    const preconditions = preconditionsOf(request, { match: true, create: false });
    return sendWritten(
      reply,
      await submit(context, request, { kind: 'service.rollout', name, action, ...preconditions }),
    );
  });
}

function actionOf(value: unknown): RolloutAction {
  const action = rolloutActions.find((one) => one === value);
  if (action !== undefined) return action;
  throw invalid([{ path: 'action', message: `one of ${rolloutActions.join(', ')}` }]);
}

function revisionView(row: RevisionRow): RevisionView {
  const {
    kind: _kind,
    service: _service,
    serviceUid: _uid,
    index: _index,
    isFailureTold: _isTold,
    level: _level,
    pullsImage: _pulls,
    pushed: _pushed,
    overridesImageSignal: _overrides,
    image,
    ...view
  } = row;
  return image === undefined ? view : { ...view, image: { id: image.id, digests: image.digests } };
}

function revisionOf(value: unknown): { readonly revision?: number } {
  if (value === undefined) return {};
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 1) return { revision: value };
  throw invalid([{ path: 'revision', message: 'must be a whole number from 1' }]);
}

function replicasOf(value: unknown): number {
  if (typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= limits.replicasMax) {
    return value;
  }
  throw invalid([{ path: 'replicas', message: `must be a whole number from 0 to ${limits.replicasMax}` }]);
}
