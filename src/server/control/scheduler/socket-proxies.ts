// Keeps a proxy for the engine's socket on the node of the user's proxy that reads labels through it. On another node, it would show
// that node's containers and addresses. Pure.

import { isSocketProxy, socketProxiesOf } from '../../../model/network/own-proxies.ts';
import { type App, nodeOfApp } from '../../../model/scheduling/app.ts';
import { isActiveReplica } from '../../../model/services/replica.ts';
import type { View } from '../../state/view.ts';
import { type AppDecision, optionalMove } from './app-placement.ts';
import type { SchedulingPass } from './scheduler.ts';

/** For a running app that could stay where it is. */
export function followProxy(app: App, view: View, pass: SchedulingPass): AppDecision | undefined {
  const own = app.members.filter(({ spec }) => isSocketProxy(spec));
  if (own.length === 0 || !app.replicas.some(isActiveReplica)) return undefined;
  const all = [...view.services.values()];
  const nodes = all
    .filter((one) => socketProxiesOf(one, all).some(({ spec }) => spec.app === own[0]?.spec.app))
    .flatMap(({ metadata }) => view.assignmentsOfService(metadata.name).filter(isActiveReplica))
    .map(({ spec }) => spec.node);
  const [node] = nodes;
  if (node === undefined || nodes.includes(nodeOfApp(app) ?? '')) return undefined;
  const site = pass.sitesFor(app).on(node);
  return site?.hasSession === true ? optionalMove(app, site, 'the proxy that uses it is there') : undefined;
}
