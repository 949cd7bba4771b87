// `POST /api/plans/drain`, `/move` and `/protection`. Only the leader has the reports that they need.

import { sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { findObject } from '../../server/api/resources/reading.ts';
import { jsonResponse, type Spec, unavailable } from '../../server/api/spec/route.ts';
import { type AppParts, gatherFacts } from '../apps/routes.ts';
import { planDrains } from './drain.ts';
import { planMove } from './move.ts';
import { planProtection } from './protection.ts';

const planning = { method: 'post', tag: 'plans', errors: ['NOT_FOUND', 'INVALID', ...unavailable] } as const;

export const planSpec = {
  drain: {
    ...planning,
    path: '/api/plans/drain',
    access: 'admin',
    summary: 'Plan the drain of nodes',
    description:
      'What would move, what would stay, and whether the quorum needs the machines. Nothing is changed.',
    body: { schema: 'DrainPlanBody', required: true },
    responses: { 200: jsonResponse('DrainPlan', 'the plan for each node') },
  },
  move: {
    ...planning,
    path: '/api/plans/move',
    access: 'developer',
    linked: true,
    summary: 'List the nodes to which volumes can move',
    description: 'Each of the other nodes has its obstacle. Nothing is changed.',
    body: { schema: 'MovePlanBody', required: true },
    responses: { 200: jsonResponse('MovePlan', 'the nodes') },
  },
  protection: {
    ...planning,
    path: '/api/plans/protection',
    access: 'developer',
    linked: true,
    summary: 'Read whether an app would survive the loss of its machine once it is protected',
    description: 'Returns 409 if the conversion could not begin. Nothing is changed.',
    body: { schema: 'ProtectionPlanBody', required: true },
    responses: { 200: jsonResponse('ProtectionPlan', 'the verdict') },
    errors: [...planning.errors, 'CONFLICT'],
  },
} as const satisfies Spec;

export const planRoutes = (parts: AppParts): readonly Handler[] => [
  handle(planSpec.drain, async ({ context, reply, readBody, readView, isLeader, forward }) => {
    const { nodes } = await readBody();
    if (!isLeader()) return forward();
    await readView();
    const { planner, turns, controlPlane } = context;
    const sandbox = await turns.run(planner.sandbox());
    const facts = { ...parts, ...planner.facts(), cluster: controlPlane.cluster() };
    return sendJson(reply, 200, { items: await turns.run(planDrains(nodes, sandbox, facts)) });
  }),

  handle(planSpec.move, async ({ context, reply, readBody, readView, isLeader, forward }) => {
    const body = await readBody();
    if (!isLeader()) return forward();
    await readView();
    const volumes = body.volumes.map((name) => findObject(parts.view, 'Volume', name));
    return sendJson(reply, 200, { items: await context.turns.run(planMove(volumes, parts)) });
  }),

  handle(planSpec.protection, async ({ context, reply, readBody, readView, isLeader, forward }) => {
    const body = await readBody();
    if (!isLeader()) return forward();
    await readView();
    const { planner, turns } = context;
    const facts = await gatherFacts(parts, context, body.app);
    const sandbox = await turns.run(planner.sandbox());
    return sendJson(
      reply,
      200,
      await turns.run(planProtection(body, sandbox, { ...facts, ...planner.facts() })),
    );
  }),
];
