// `POST /api/upgrades` and `DELETE /api/upgrades/cluster`.

import type { FastifyInstance } from 'fastify';
import { limits } from '../../lib/limits.ts';
import { parseFields } from '../../model/documents/parse-fields.ts';
import { upgradeName } from '../../model/level.ts';
import { type ApiContext, sendWritten } from '../../server/api/context.ts';
import { passOn } from '../../server/api/pass-on.ts';
import { bodyTextOf, invalid, queryOf, renewDeadline } from '../../server/api/request.ts';
import { deleteRoute } from '../../server/api/resources/deleting.ts';
import { deletion } from '../../server/api/spec/object-writes.ts';
import { idempotencyKey, objectResponse, type Route, submitting } from '../../server/api/spec/route.ts';
import { originOf, submit } from '../../server/api/submit.ts';
import type { View } from '../../server/state/view.ts';
import { type RequestFacts, specOf } from './request.ts';
import { type UpgradeRequest, upgradeBodySchema, upgradeModel } from './schema.ts';

export const upgradeSpec: readonly Route[] = [
  {
    method: 'post',
    path: '/api/upgrades',
    access: 'admin',
    tag: 'upgrades',
    summary: 'Switch all machines to a release',
    description: 'Agents run the release as root. Take a backup first.',
    headers: [idempotencyKey],
    body: { schema: 'UpgradeBody', required: true },
    responses: {
      200: objectResponse('Upgrade', 'it has started, and replaces the last one'),
      201: objectResponse('Upgrade', 'it has started'),
    },
    errors: ['INVALID', 'QUORUM_AT_RISK', ...submitting],
  },
  deletion(
    'Upgrade',
    { summary: 'Give up an upgrade, and its hold on the feature level' },
    { access: 'admin' },
  ),
];

/** For a request that `submit` does not apply: a repeated one, or one below its level. */
const unusedSpec: UpgradeRequest = { machines: [], level: 1, undo: false, force: false };

export function upgradeRoutes(app: FastifyInstance, context: ApiContext): void {
  const { controlPlane, bodies } = context;
  deleteRoute(app, context, 'Upgrade', 'upgrade.delete');

  app.post('/api/upgrades', async (request, reply) => {
    queryOf(request, []);
    const shape = { required: [], optional: Object.keys(upgradeBodySchema.shape) };
    const body = parseFields(upgradeBodySchema, await bodies.fields(bodyTextOf(request), shape));
    if ((body.undo === true) === (body.digests ?? []).length > 0)
      throw invalid([{ path: 'digests', message: 'give either the digests of releases, or undo' }]);
    if (controlPlane.controlTerm() === undefined)
      return passOn(context, request, reply, limits.upgradeRequestMs);
    const view = context.viewOf(request.raw);
    const isNew = view.operation(originOf(request).operation) === undefined;
    const isApplied = isNew && view.level >= upgradeModel.commands['upgrade.start'];
    const spec = isApplied ? specOf(body, await factsOf(context, view)) : unusedSpec;
    renewDeadline(request);
    return sendWritten(reply, await submit(context, request, { kind: 'upgrade.start', spec }));
  });
}

async function factsOf({ controlPlane, upgradeCalls }: ApiContext, view: View): Promise<RequestFacts> {
  const reports = await Promise.all(
    [...view.nodes.values()].map(
      async ({ metadata: { name } }) => [name, await upgradeCalls?.ask(name)] as const,
    ),
  );
  return {
    cluster: controlPlane.cluster(),
    reports: new Map(reports),
    level: view.level,
    releases: [...view.table('release').values()].map(({ spec }) => spec),
    last: view.table('upgrade').get(upgradeName),
  };
}
