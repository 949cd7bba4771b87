// Keeps an app on the node of its own proxy (src/model/network/hosts.ts), which reaches only the containers of that node. Pure.
// An app with data returns with its volumes (src/features/volumes/control/returns.ts).

import { appNameOf } from '../../../model/apps.ts';
import { hostsIn, proxiesOf } from '../../../model/network/hosts.ts';
import { hostsSetting } from '../../../model/network/setting-names.ts';
import type { Service } from '../../../model/objects.ts';
import { type App, movedByUser, nodeOfApp } from '../../../model/scheduling/app.ts';
import { isActiveReplica } from '../../../model/services/replica.ts';
import { mayComeFrom } from '../../../model/volumes/conversion.ts';
import type { View } from '../../state/view.ts';
import { type AppDecision, optionalMove } from './app-placement.ts';
import type { SchedulingPass } from './scheduler.ts';

/** The nodes of the proxies that serve `members`, and that have stayed outside the cluster. Hosts share names of projects and networks, so an adopted app has only those of its own. */
export function proxyNodesOf(members: readonly Service[], view: View): readonly string[] {
  const hosts = hostsIn(view.settings.get(hostsSetting)?.spec.data);
  return members
    .flatMap((one) => proxiesOf(hosts, appNameOf(one), one.spec.networks?.map(({ name }) => name) ?? []))
    .filter(({ node }) => members.every(({ metadata }) => mayComeFrom(node, metadata.labels)))
    .flatMap(({ app, node }) => (view.membersOf(app).length === 0 ? node : []));
}

/** For a running app that could stay where it is. It does stay if a user has put it there, or if it could not start next to its proxy. */
export function returnToProxy(app: App, view: View, pass: SchedulingPass): AppDecision | undefined {
  const nodes = proxyNodesOf(app.members, view);
  if (nodes.includes(nodeOfApp(app) ?? '') || !app.replicas.some(isActiveReplica)) return undefined;
  const placed = app.members.flatMap(({ status }) => status.appNode ?? []);
  const node = nodes.find((name) =>
    placed.every(({ reason, avoided = [] }) => reason !== movedByUser && !avoided.includes(name)),
  );
  const site = node === undefined ? undefined : pass.sitesFor(app).on(node);
  return site?.hasSession === true ? optionalMove(app, site, 'its own proxy is there') : undefined;
}
