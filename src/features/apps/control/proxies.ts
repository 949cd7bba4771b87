// The own proxies on which an app depends, because its clients have no other way to it (src/model/network/own-proxies.ts).

import { appNameOf } from '../../../model/apps.ts';
import { hostsIn, keptPortsOf, proxiesOf } from '../../../model/network/hosts.ts';
import {
  hasSiteLabels,
  needsProxy,
  proxyKindOf,
  type Reachable,
} from '../../../model/network/own-proxies.ts';
import { includesPort } from '../../../model/network/port-ranges.ts';
import { servicePorts } from '../../../model/network/published-ports.ts';
import { hostsSetting } from '../../../model/network/setting-names.ts';
import { joinsEngine, networkNamesOf } from '../../../model/network/shared-networks.ts';
import type { Route, Service } from '../../../model/objects.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import { parseImageName } from '../../../model/services/image-name.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import type { View } from '../../../server/state/view.ts';
import { outlookOf } from '../../../views/apps/survival.ts';

export type Front =
  /** It reaches only the containers on `node`. Undefined: on the node that the app has now. */
  | { readonly kind: 'local'; readonly name: string; readonly node: string | undefined }
  /** An app of the cluster, which reaches every node. */
  | { readonly kind: 'app'; readonly name: string };

const imageOf = ({ spec }: Service): string => parseImageName(spec.image ?? '').name.replace(/.*\//, '');
const networksOf = (service: Service): readonly string[] =>
  networkNamesOf(service).map(({ network }) => network);

/** A proxy without a port serves only its own app, or the clients of another proxy. */
const isEntrance = (proxy: Service): boolean =>
  proxyKindOf(imageOf(proxy)) === 'tunnel' || servicePorts(proxy.spec).some(({ publish }) => publish);

/** Returns a function from the name and services of an app to those proxies. */
export function frontsIn(view: View): (app: string, services: readonly Service[]) => readonly Front[] {
  const hosts = hostsIn(view.settings.get(hostsSetting)?.spec.data);
  const kept = keptPortsOf(hosts);
  const all = [...view.services.values()];
  const proxies = all.filter((one) => proxyKindOf(imageOf(one)) !== undefined);
  const isServed = ({ spec }: Route): boolean =>
    workersOf(view.nodes.values()).some(
      ({ metadata }) =>
        !kept.some((one) => one.node === metadata.name && includesPort(one, spec.tls === 'off' ? 80 : 443)),
    );
  const routed = new Set([...view.table('route').values()].filter(isServed).map(({ spec }) => spec.service));
  const reachableOf = (service: Service): Reachable => ({
    name: service.metadata.name,
    image: imageOf(service),
    labels: service.spec.container?.labels ?? {},
    network: service.spec.container?.network,
    ports: servicePorts(service.spec),
    hasRoute: routed.has(service.metadata.name),
  });
  const inCluster = (name: string): Front =>
    proxies.some((one) => appNameOf(one) === name && proxyKindOf(imageOf(one)) === 'engine')
      ? { kind: 'local', name, node: undefined }
      : { kind: 'app', name };

  return (app, services) => {
    const reachable = services.map(reachableOf);
    if (!needsProxy(reachable)) return [];
    const networks = services.flatMap(networksOf);
    const listed = proxiesOf(hosts, app, networks).flatMap(
      ({ app: name, node }): Front | readonly Front[] => {
        if (all.some((one) => appNameOf(one) === name)) return inCluster(name);
        return view.nodes.get(node) === undefined ? [] : { kind: 'local', name, node };
      },
    );
    const found = proxies
      .filter((one) => appNameOf(one) !== app && isEntrance(one))
      .filter((one) => networksOf(one).some((name) => networks.includes(name)))
      .map((one) => inCluster(appNameOf(one)));
    if (listed.length + found.length > 0) return [...listed, ...found];
    const isBehindUnlisted = reachable.some(hasSiteLabels) && services.some(({ spec }) => joinsEngine(spec));
    return isBehindUnlisted ? [{ kind: 'local', name: 'a proxy outside orion', node: undefined }] : [];
  };
}

const hint = 'give it a route with `x-orion.host`, or publish its port';

export const localProxyObstacle = (name: string, node: string): Obstacle => ({
  kind: 'proxy',
  message: `it is reached only through ${name}, which sees only the containers on ${node}`,
  hint,
});

/** What the `obstacles` of the app `name` mean for an app behind it. */
export const obstaclesBehind = (name: string, obstacles: readonly Obstacle[]): readonly Obstacle[] =>
  outlookOf(obstacles) === 'no'
    ? [
        {
          kind: 'proxy',
          message: `it is reached only through ${name}, which does not survive`,
          hint: `see \`orion get app ${name}\`, or ${hint}`,
        },
      ]
    : obstacles.map((one) => ({ ...one, message: `for its proxy ${name}, ${one.message}` }));
