// Node maintenance: cordon, drain, labels, trust, witnesses, and the plans for the loss of a node and for rebalancing.

import { OrionError } from '../../../lib/errors.ts';
import { limitConcurrency } from '../../../lib/limit-concurrency.ts';
import type { ClusterView, LossResponse } from '../../../protocol/api/api.ts';
import type { RebalanceResponse } from '../../../protocol/api/rebalance.ts';
import { drainRefusal, quorumWithout, runsOn } from '../../../views/explain/quorum.ts';
import { addressWithout, servicesWithout } from '../../control/machine-loss.ts';
import { crowdedNodes } from '../../control/scheduler/crowding.ts';
import { type ApiContext, sendJson, sendWritten } from '../context.ts';
import { type Call, handle, type Handler } from '../handle.ts';
import { nodeSpec } from '../spec/objects.ts';
import type { NamedRoute } from '../spec/route.ts';
import { submit } from '../submit.ts';
import { needsLeader } from './live-status.ts';
import { findObject } from './reading.ts';

/** Drains take turns on the leader, so that no two count on each other's machine for the quorum. */
const inDrainTurn = limitConcurrency(1);

export const nodeRoutes: readonly Handler[] = [
  handle(nodeSpec.loss, async (call) => {
    const { context, request, reply } = call;
    const { name } = call.params;
    const view = await call.readView();
    const node = findObject(view, 'Node', name);
    const tables = ['volume', 'service', 'job'] as const;
    if (tables.some((table) => needsLeader(context, request, table))) return call.forward();
    const cluster = await readLeaderView(context, call.readQuery().consistency);
    const quorum = cluster && quorumWithout(node, [...view.nodes.values()], cluster);
    const { planner, ports, turns } = context;
    const earlier = await turns.run(planner.loss(name, new Map()));
    const { volumes, failovers } = ports.planVolumeLoss(name, earlier);
    const placement = failovers.size === 0 ? earlier : await turns.run(planner.loss(name, failovers));
    const apps = call.isLeader() ? await ports.planAppLoss(name, context) : undefined;
    const crowded = crowdedNodes(view, { placement, apps }, planner.memory);
    const response: LossResponse = {
      placement,
      ...(volumes.length > 0 && { volumes }),
      apps,
      ...(crowded.length > 0 && { crowded }),
      ...servicesWithout(name, view, { placement, quorum }),
      quorum,
      address: addressWithout(name, view),
    };
    return sendJson(reply, 200, response);
  }),

  handleMark(nodeSpec.cordon, { kind: 'node.schedule', schedulable: false }),
  handleMark(nodeSpec.uncordon, { kind: 'node.schedule', schedulable: true }),
  handleMark(nodeSpec.trust, { kind: 'node.trust', trusted: true }),
  handleMark(nodeSpec.untrust, { kind: 'node.trust', trusted: false }),
  handleMark(nodeSpec.witness, { kind: 'node.witness', witness: true }),
  handleMark(nodeSpec.unwitness, { kind: 'node.witness', witness: false }),

  handle(nodeSpec.drain, async (call) => {
    const target = { name: call.params.name, ...call.readPreconditions() };
    const { force = false, ...body } = await call.readBody();
    const command = { kind: 'node.drain', ...body, ...target } as const;
    if (force) return call.write(command);
    // Below level 6, the leader may be of a release that does not check the quorum.
    if (!call.isLeader() && call.view.level >= 6) return call.forward();
    const applied = await inDrainTurn(async () => {
      await assertSpared(target.name, call);
      return submit(call.context, call.request, command);
    });
    return sendWritten(call.reply, applied);
  }),

  handle(nodeSpec.labels, async ({ params, readPreconditions, readBody, write }) => {
    const target = { name: params.name, ...readPreconditions() };
    const { labels } = await readBody();
    return write({ kind: 'node.label', labels, ...target });
  }),

  handle(nodeSpec.rebalance, async ({ context, request, reply, readView, isLeader, forward }) => {
    await readView();
    if (needsLeader(context, request, 'service')) return forward();
    const { planner, ports, turns } = context;
    const moves = await turns.run(planner.rebalance());
    const response: RebalanceResponse = {
      moves,
      ...(isLeader() && (await turns.run(ports.planDataMoves(moves)))),
    };
    return sendJson(reply, 200, response);
  }),
];

type Mark =
  | { readonly kind: 'node.schedule'; readonly schedulable: boolean }
  | { readonly kind: 'node.trust'; readonly trusted: boolean }
  | { readonly kind: 'node.witness'; readonly witness: boolean };

function handleMark(route: NamedRoute<'CordonBody'>, mark: Mark): Handler {
  return handle(route, async ({ params, readPreconditions, readFields, write }) => {
    const target = { name: params.name, ...readPreconditions() };
    await readFields();
    return write({ ...mark, ...target });
  });
}

/** Throws CONFLICT if the quorum needs the machine of this node. */
async function assertSpared(
  name: string,
  { context, view, readView }: Pick<Call, 'context' | 'view' | 'readView'>,
): Promise<void> {
  const node = view.nodes.get(name);
  if (node === undefined || !context.controlPlane.cluster().peers.some((peer) => runsOn(peer, node))) return;
  const [{ nodes }, cluster] = await Promise.all([readView(), readLeaderView(context, undefined)]);
  const refusal = cluster && drainRefusal(node, [...nodes.values()], cluster);
  if (refusal !== undefined)
    throw new OrionError('CONFLICT', `${refusal}, or run \`orion node drain ${name} --force\`.`);
}

/** Returns undefined for a stale read on a follower, which must work without a leader. */
async function readLeaderView(
  { controlPlane }: ApiContext,
  consistency: string | undefined,
): Promise<ClusterView | undefined> {
  if (controlPlane.controlTerm() !== undefined) return controlPlane.cluster();
  return consistency === 'stale' ? undefined : (await controlPlane.stats()).cluster;
}
