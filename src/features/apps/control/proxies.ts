// The own proxies on which an app depends (src/model/network/own-proxies.ts).

import { isLoopback } from '../../../lib/address.ts';
import { appNameOf } from '../../../model/apps.ts';
import { ambassadorLevel } from '../../../model/network/ambassador-schema.ts';
import { hostsIn, keptPortsOf, proxiesOf } from '../../../model/network/hosts.ts';
import {
  dependenceOnProxy,
  hasSiteLabels,
  proxyKindOfService,
  type Reachable,
  shortImageOf,
} from '../../../model/network/own-proxies.ts';
import { includesPort } from '../../../model/network/port-ranges.ts';
import { servicePorts } from '../../../model/network/published-ports.ts';
import { hostsSetting } from '../../../model/network/setting-names.ts';
import { joinsEngine, networkNamesOf } from '../../../model/network/shared-networks.ts';
import type { Route, Service } from '../../../model/objects.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import { mayComeFrom } from '../../../model/volumes/conversion.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import { isUnlisted } from '../../../server/state/ambassadors.ts';
import type { View } from '../../../server/state/view.ts';
import { outlookOf } from '../../../views/apps/survival.ts';

type Place =
  /** It runs under Compose on `node`. Undefined: on the node that the app has now. */
  | { readonly kind: 'local'; readonly name: string; readonly node: string | undefined }
  /** An app of the cluster, which reaches every node. */
  | { readonly kind: 'app'; readonly name: string };

/** `isPartial`: clients also have another way to the app. */
export type Front = Place & { readonly isPartial: boolean };

const readsLabels = ({ spec }: Service): boolean => proxyKindOfService(spec) === 'engine';
const networksOf = (service: Service): readonly string[] =>
  networkNamesOf(service).map(({ network }) => network);

/** Returns a function from the name and services of an app to those proxies. */
export function frontsIn(view: View): (app: string, services: readonly Service[]) => readonly Front[] {
  const hosts = hostsIn(view.settings.get(hostsSetting)?.spec.data);
  const kept = keptPortsOf(hosts);
  const all = [...view.services.values()];
  const proxies = all.filter(
    (one) => proxyKindOfService(one.spec) !== undefined && !isUnlisted(one.metadata.name, view),
  );
  const isServed = ({ spec }: Route): boolean =>
    workersOf(view.nodes.values()).some(
      ({ metadata }) =>
        !kept.some((one) => one.node === metadata.name && includesPort(one, spec.tls === 'off' ? 80 : 443)),
    );
  const routed = new Set([...view.table('route').values()].filter(isServed).map(({ spec }) => spec.service));
  const reachableOf = (service: Service): Reachable => ({
    name: service.metadata.name,
    image: shortImageOf(service.spec),
    labels: service.spec.container?.labels ?? {},
    network: service.spec.container?.network,
    ports: servicePorts(service.spec),
    hasRoute: routed.has(service.metadata.name),
  });
  const inCluster = (name: string): Place =>
    view.level < ambassadorLevel && proxies.some((one) => appNameOf(one) === name && readsLabels(one))
      ? { kind: 'local', name, node: undefined }
      : { kind: 'app', name };

  function placesOf(
    app: string,
    services: readonly Service[],
    reachable: readonly Reachable[],
  ): readonly Place[] {
    const networks = services.flatMap(networksOf);
    const hasLabels = reachable.some(hasSiteLabels);
    const listed = proxiesOf(hosts, app, networks).flatMap(
      ({ app: name, node }): Place | readonly Place[] => {
        if (all.some((one) => appNameOf(one) === name && mayComeFrom(node, one.metadata.labels)))
          return inCluster(name);
        return view.nodes.get(node) === undefined ? [] : { kind: 'local', name, node };
      },
    );
    const isOnLoopback = reachable.some(({ ports }) => ports.some(({ address = '' }) => isLoopback(address)));
    const others = proxies.filter((one) => appNameOf(one) !== app);
    const neighbours = others.filter((one) => networksOf(one).some((name) => networks.includes(name)));
    const reachesAnyway = (one: Service): boolean =>
      (hasLabels && readsLabels(one)) || (isOnLoopback && one.spec.container?.network === 'host');
    const found = listed.length + neighbours.length > 0 ? neighbours : others.filter(reachesAnyway);
    const names = new Set(found.map(appNameOf).filter((name) => listed.every((one) => one.name !== name)));
    if (listed.length + names.size > 0) return [...listed, ...[...names].map(inCluster)];
    const isBehindUnlisted =
      hasLabels && services.some(({ spec }) => joinsEngine(spec)) && !services.some(readsLabels);
    const isOutside = isBehindUnlisted && dependenceOnProxy(reachable) === 'whole';
    return isOutside ? [{ kind: 'local', name: 'a proxy outside orion', node: undefined }] : [];
  }

  return (app, services) => {
    const reachable = services.map(reachableOf);
    const dependence = dependenceOnProxy(reachable);
    if (dependence === undefined) return [];
    return placesOf(app, services, reachable).map((one) =>
      Object.assign(one, { isPartial: dependence === 'partial' }),
    );
  };
}

const obstacleAt = ({ name, isPartial }: Front, fate: string, hint: string): Obstacle => ({
  kind: 'proxy',
  message: `it is ${isPartial ? 'served by' : 'reached only through'} ${name}, which ${fate}`,
  hint,
  ...(isPartial && { isPartial }),
});

export const localProxyObstacle = (front: Front, node: string): Obstacle =>
  obstacleAt(
    front,
    `stays on ${node}`,
    'run `orion adopt` on that machine, which takes over the proxy or says why not',
  );

/** What the `obstacles` of the app of a proxy mean for an app behind it. */
export const obstaclesBehind = (front: Front, obstacles: readonly Obstacle[]): readonly Obstacle[] =>
  outlookOf(obstacles) === 'no'
    ? [obstacleAt(front, 'does not survive', `see \`orion get app ${front.name}\``)]
    : obstacles.map((one) => ({ ...one, message: `for its proxy ${front.name}, ${one.message}` }));
