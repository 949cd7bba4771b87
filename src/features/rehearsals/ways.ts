// Checks whether clients would reach an app on the node of its rehearsal.
//
// Every node serves the ports and routes of the live app. So a third node connects to them at the rehearsed node, and for comparison
// at the app's own: a port that is closed to it there is no fault. The verdict on survival has the rules for proxies, firewalls and
// kept addresses (../apps/control/).

import type { Address } from '../../lib/address.ts';
import type { AppMembers } from '../../model/apps.ts';
import { probedPortsMax } from '../../model/network/machine-probe.ts';
import { servicePorts } from '../../model/network/published-ports.ts';
import type { Node } from '../../model/objects.ts';
import { probePorts } from '../../protocol/agent/checks.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import { rowsOf } from '../../server/state/rows.ts';
import type { View } from '../../server/state/view.ts';
import { isLasting } from '../../views/apps/survival.ts';
import { addressObstacles } from '../apps/control/addresses.ts';
import { Dependencies } from '../apps/control/dependencies.ts';
import { firewallObstacles } from '../apps/control/firewalls.ts';
import { frontsIn, localProxyObstacle } from '../apps/control/proxies.ts';
import { nodesOf, unitOf } from '../apps/control/units.ts';
import { appIn } from '../updates/state/facts.ts';
import { lastRehearsalOf } from './state/records.ts';

export interface Findings {
  /** Why clients would not reach the app. */
  readonly failure?: string | undefined;
  /** What could not be checked. */
  readonly gaps: readonly string[];
}

interface Parts {
  readonly view: View;
  readonly agents: Pick<Agents, 'call'>;
}

interface Way {
  readonly title: string;
  readonly portOn: (node: Node) => number | undefined;
}

/** Undefined if the signal has aborted, or the session of a node has ended. */
export async function checkWays(
  parts: Parts,
  app: AppMembers,
  node: string,
  signal: AbortSignal,
): Promise<Findings | undefined> {
  const { view } = parts;
  const services = app.services.filter(({ spec }) => spec.stopped !== true);
  const homes = [...new Set(services.flatMap((one) => nodesOf(unitOf(one, view))))];
  const own = { ...app, services };
  const foreseen = foresee(view, own, node, homes);
  if (foreseen.failure !== undefined) return foreseen;
  const probed = await probe(parts, waysTo(own, view), { node, homes, signal });
  return probed && { failure: probed.failure, gaps: [...probed.gaps, ...foreseen.gaps] };
}

const resultOf = (proxy: AppMembers): string | undefined => lastRehearsalOf(proxy)?.result;

function foresee(
  view: View,
  { name, services }: AppMembers,
  node: string,
  homes: readonly string[],
): Findings {
  const fronts = frontsIn(view)(name, services);
  const proxies = fronts.flatMap((front) =>
    front.kind === 'app' ? (appIn(rowsOf(view), front.name) ?? []) : [],
  );
  const [failure] = [
    ...(view.nodes.get(node)?.status.proxy?.problems ?? [])
      .filter((one) =>
        services.some(({ metadata }) => one.startsWith(`service ${metadata.name} cannot listen`)),
      )
      .map((problem) => `on ${node}, ${problem}`),
    ...[
      ...fronts.flatMap((one) =>
        one.kind === 'local' ? localProxyObstacle(one, one.node ?? 'its node') : [],
      ),
      ...firewallObstacles(services, [node], view),
      ...homes.flatMap((home) => addressObstacles(services, home, view)),
    ]
      .filter(isLasting)
      .map(({ message, hint }) => [message, hint ?? []].flat().join(': ')),
    ...proxies.flatMap((one) =>
      resultOf(one) === 'failed' ? `its proxy ${one.name} has failed its rehearsal` : [],
    ),
  ];
  const dependencies = new Dependencies(view);
  const loopback = fronts.length === 0 ? dependencies.loopbackPortOf(name) : undefined;
  const needed = dependencies.needsOf(name).flatMap((need) => ('app' in need ? need.app : []));
  const ports = services.flatMap(({ spec }) => servicePorts(spec));
  const unchecked = [
    ...ports.flatMap(({ publish, protocol }) =>
      publish && protocol === 'udp' ? `its UDP port ${publish}` : [],
    ),
    ...(services.some(({ spec }) => spec.container?.network === 'host')
      ? ["its ports on the host's network"]
      : []),
    ...(loopback === undefined
      ? []
      : [`the program of its machine that calls its port ${loopback} on loopback`]),
    ...proxies.flatMap((one) =>
      resultOf(one) === 'passed' ? [] : `its proxy, which \`orion rehearse app/${one.name}\` tests`,
    ),
    ...needed.map((other) => `the app ${other}, which it needs`),
  ];
  return { failure, gaps: unchecked.length === 0 ? [] : [`not checked: ${unchecked.join(', ')}`] };
}

/** Those that every node serves at its own address. */
function waysTo({ services }: AppMembers, view: View): readonly Way[] {
  const routes = [...view.table('route').values()].filter(({ spec }) =>
    services.some(({ metadata }) => metadata.name === spec.service),
  );
  const schemes = new Set(routes.map(({ spec }) => (spec.tls === 'off' ? 'http' : 'https')));
  return [
    ...[...schemes].map((scheme) => ({
      title: `its routes over ${scheme.toUpperCase()}`,
      portOn: ({ status }: Node) => status.proxy?.routePorts?.[scheme],
    })),
    ...services
      .flatMap(({ spec }) => servicePorts(spec))
      .filter(({ publish, protocol, address }) => publish && protocol === 'tcp' && address === undefined)
      .map(({ publish }) => ({ title: `its port ${publish}`, portOn: () => publish })),
  ].slice(0, probedPortsMax / 2);
}

async function probe(
  { view, agents }: Parts,
  ways: readonly Way[],
  {
    node,
    homes,
    signal,
  }: { readonly node: string; readonly homes: readonly string[]; readonly signal: AbortSignal },
): Promise<Findings | undefined> {
  if (ways.length === 0) return { gaps: [] };
  const others = [...view.nodes.values()]
    .filter(({ metadata, status }) => metadata.name !== node && status.state === 'ready')
    .map(({ metadata }) => metadata.name);
  const third = others.find((name) => !homes.includes(name));
  const client = third ?? others[0];
  const addressesOn = (name = ''): readonly (Address | undefined)[] =>
    ways.map(({ portOn }) => {
      const row = view.nodes.get(name);
      const [host, port] = [row?.status.address, row && portOn(row)];
      return host && port ? { host, port } : undefined;
    });
  const [there, here] = [addressesOn(node), addressesOn(homes.find((one) => one !== node))];
  const addresses = [...there, ...here].filter((one) => one !== undefined);
  const response = client && (await agents.call(client, probePorts, { addresses }, { signal }));
  if (!response) return undefined;
  const isOpen = (address: Address | undefined): boolean =>
    address !== undefined && response.outcomes[addresses.indexOf(address)] === 'open';
  const closed = ways.filter((_, at) => !isOpen(there[at]));
  // A node's connections to itself bypass its firewall, so only a third one can compare.
  const lost = closed.filter((way) => third !== undefined && isOpen(here[ways.indexOf(way)]));
  const titlesOf = (some: readonly Way[]): string => some.map(({ title }) => title).join(', ');
  const reached = ways.filter((way) => !closed.includes(way));
  return {
    failure:
      lost.length === 0
        ? undefined
        : `${client} cannot connect to ${titlesOf(lost)} at ${node}: check the firewall of ${node}, and \`orion describe node/${node}\``,
    gaps: [
      ...(reached.length === 0 ? [] : [`${client} reaches ${titlesOf(reached)} there`]),
      ...(closed.length === 0 ? [] : [`${client} could not check ${titlesOf(closed)}`]),
    ],
  };
}
