// `GET /api/apps`, `GET /api/apps/NAME`, and the apps in the plan for the loss of a node. Only the leader has the reports that they need.

import { OrionError } from '../../lib/errors.ts';
import { sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { fresh, jsonResponse, type Spec, unavailable } from '../../server/api/spec/route.ts';
import type { PlanningContext, Ports } from '../../server/ports.ts';
import type { SurvivalFacts } from './control/facts.ts';
import type { ImageFinder } from './control/local-images.ts';
import { planAppLoss, surveyApps } from './control/survival.ts';

const reading = { method: 'get', access: 'readonly', linked: true, tag: 'services' } as const;

export const appSpec = {
  list: {
    ...reading,
    path: '/api/apps',
    summary: 'List the apps, with whether each survives the loss of a machine',
    description: 'The leader plans the loss of each node for this request. Nothing is changed.',
    responses: { 200: fresh(jsonResponse('AppList', 'the apps')) },
    errors: unavailable,
  },
  read: {
    ...reading,
    path: '/api/apps/{name}',
    summary: 'Read whether an app survives the loss of a machine',
    responses: { 200: fresh(jsonResponse('App', 'the app')) },
    errors: ['NOT_FOUND', ...unavailable],
  },
} as const satisfies Spec;

export interface AppParts extends Pick<SurvivalFacts, 'view' | 'states' | 'memory' | 'spareBytesOf'> {
  readonly findImages: ImageFinder;
  readonly findShares?: () => Promise<NonNullable<SurvivalFacts['shares']>>;
}

export const appRoutes = (parts: AppParts): readonly Handler[] => [
  handle(appSpec.list, async ({ context, reply, isLeader, forward, readView }) => {
    if (!isLeader()) return forward();
    await readView();
    const items = await context.turns.run(surveyApps(await gatherFacts(parts, context)));
    return sendJson(reply, 200, { items });
  }),

  handle(appSpec.read, async ({ context, reply, params: { name }, isLeader, forward, readView }) => {
    if (!isLeader()) return forward();
    await readView();
    const [app] = await context.turns.run(surveyApps(await gatherFacts(parts, context, name), name));
    if (app === undefined) throw new OrionError('NOT_FOUND', `There is no app "${name}".`);
    return sendJson(reply, 200, app);
  }),
];

export const appPorts = (parts: AppParts): Pick<Ports, 'planAppLoss'> => ({
  planAppLoss: async (node, context) =>
    context.turns.run(planAppLoss(node, await gatherFacts(parts, context))),
});

export async function gatherFacts(
  { findImages, findShares, ...parts }: AppParts,
  { controlPlane, planner }: PlanningContext,
  app?: string,
): Promise<SurvivalFacts> {
  const [images, shares = []] = await Promise.all([findImages(app), findShares?.()]);
  return { ...parts, ...images, shares, cluster: controlPlane.cluster(), planLoss: planner.loss };
}
