// `POST /api/upgrades` and `DELETE /api/upgrades/cluster`.

import { upgradeName } from '../../model/level.ts';
import type { ApiContext } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { invalid } from '../../server/api/request.ts';
import { handleDeletion } from '../../server/api/resources/writing.ts';
import { deletion } from '../../server/api/spec/object-writes.ts';
import { idempotencyKey, objectResponse, type Spec, submitting } from '../../server/api/spec/route.ts';
import { originOf } from '../../server/api/submit.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { View } from '../../server/state/view.ts';
import { askMachines } from './controller.ts';
import { type RequestFacts, specOf } from './request.ts';
import { type UpgradeRequest } from './schema.ts';

export const upgradeSpec = {
  start: {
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
  delete: deletion('Upgrade', {
    access: 'admin',
    summary: 'Give up an upgrade, and its hold on the feature level',
  }),
} as const satisfies Spec;

/** For a repeated request, which is not applied. */
const unusedSpec: UpgradeRequest = { machines: [], level: 1, undo: false, force: false };

export const upgradeRoutes = (agents: Agents): readonly Handler[] => [
  handleDeletion(upgradeSpec.delete, 'upgrade.delete'),

  handle(upgradeSpec.start, async ({ context, request, view, readBody, isLeader, forward, write }) => {
    const body = await readBody();
    if ((body.undo === true) === (body.digests ?? []).length > 0)
      throw invalid([{ path: 'digests', message: 'give either the digests of releases, or undo' }]);
    if (!isLeader()) return forward();
    const isNew = view.operation(originOf(request).operation) === undefined;
    const spec = isNew ? specOf(body, await collectFacts(context, agents, view)) : unusedSpec;
    return write({ kind: 'upgrade.start', spec });
  }),
];

async function collectFacts({ controlPlane }: ApiContext, agents: Agents, view: View): Promise<RequestFacts> {
  const nodes = [...view.nodes.values()].map(({ metadata }) => ({ node: metadata.name }));
  const reports = await askMachines(agents, nodes);
  return {
    cluster: controlPlane.cluster(),
    reports,
    level: view.level,
    releases: [...view.table('release').values()].map(({ spec }) => spec),
    last: view.table('upgrade').get(upgradeName),
  };
}
