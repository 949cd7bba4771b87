// Holds back the orders for an app that a user's own proxy still serves. That proxy would get the challenges, and CAs limit failures.

import { acmeSetting, parseAcmeOptions } from '../../model/network/acme-options.ts';
import { hostsIn } from '../../model/network/hosts.ts';
import { includesPort, type Span } from '../../model/network/port-ranges.ts';
import { hostsSetting } from '../../model/network/setting-names.ts';
import type { Certificate, Node } from '../../model/objects.ts';
import type { View } from '../../server/state/view.ts';

/** Whether a service of its host joins an engine's network on a node where another program has the ports of routes. */
export function isBehindOwnProxy({ spec }: Certificate, view: Pick<View, 'settings' | 'table'>): boolean {
  const [host = ''] = spec.hosts;
  if (spec.issuer !== 'acme' || host.startsWith('*.')) return false;
  const networks = [...view.table('route').values()]
    .filter((route) => route.spec.host === host)
    .flatMap((route) => view.table('service').get(route.spec.service ?? '')?.spec.networks ?? [])
    .filter(({ engine }) => engine !== undefined);
  if (networks.length === 0 || usesDns(view)) return false;
  const hosts = hostsIn(view.settings.get(hostsSetting)?.spec.data);
  return [...view.table('node').values()]
    .filter(({ status }) => status.state !== 'down')
    .some(
      (node) =>
        lacksRoutePorts(node, hosts[node.metadata.name]?.ports ?? []) &&
        networks.some(({ name }) => node.status.engineNetworks?.includes(name)),
    );
}

/** Also true while orion's proxy is still starting. */
function lacksRoutePorts(node: Node, kept: readonly Span[]): boolean {
  const ports = node.status.proxy?.routePorts;
  return (
    ports === undefined ||
    [...(node.status.proxy?.held ?? []), ...kept].some((one) =>
      [ports.http, ports.https].some((port) => port !== undefined && includesPort(one, port)),
    )
  );
}

function usesDns({ settings }: Pick<View, 'settings'>): boolean {
  try {
    return parseAcmeOptions(settings.get(acmeSetting)?.spec.data ?? '').challenge === 'dns-01';
  } catch {
    return false; // The order reports the invalid setting once the ports are free.
  }
}
