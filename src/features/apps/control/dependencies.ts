// The apps and machines on which an app depends (src/model/network/needs.ts), and its ports that only its own machine can call.
// None of these obstacles turns automatic failover off, since that still keeps the app and its data at hand.

import { isLoopback } from '../../../lib/address.ts';
import { isWithin } from '../../../lib/posix-path.ts';
import { appNameOf } from '../../../model/apps.ts';
import { clusterNamesOf } from '../../../model/network/mentions.ts';
import {
  type LocalCall,
  localCallsAmong,
  loopbackPortOf,
  type MachineAt,
  type Need,
  needsAmong,
  type Party,
  shareServerOf,
  type ShareServer,
} from '../../../model/network/needs.ts';
import { shortImageOf } from '../../../model/network/own-proxies.ts';
import { servicePorts } from '../../../model/network/published-ports.ts';
import { hostOfService } from '../../../model/network/service-address.ts';
import { sharedAddressIn } from '../../../model/network/shared-address.ts';
import { networkNamesOf } from '../../../model/network/shared-networks.ts';
import type { Route, Service } from '../../../model/objects.ts';
import { settingsOf } from '../../../model/services/references.ts';
import type { MountedShare } from '../../../protocol/agent/paths.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import type { View } from '../../../server/state/view.ts';
import { outlookOf } from '../../../views/apps/survival.ts';

/** The sources of its mounts that may be on a share. */
export const sharedSourcesOf = ({ spec }: Service): readonly string[] =>
  (spec.mounts ?? []).flatMap(({ source, shared, readOnly, optional }) =>
    (shared ?? readOnly) === true && optional !== true ? source : [],
  );

export class Dependencies {
  readonly #parties: readonly Party[];
  readonly #direct: ReadonlyMap<string, readonly Need[]>;
  readonly #localCalls: readonly LocalCall[];

  /** `mounted`: the shares that the nodes have mounted themselves. */
  constructor(view: View, mounted: readonly MountedShare[] = []) {
    const routes = [...view.table('route').values()];
    const services = [...view.services.values()].filter(({ spec }) => spec.stopped !== true);
    this.#parties = services.map((one) => partyOf(one, routes, mounted, view));
    const needsOf = needsAmong(this.#parties, machinesIn(view));
    this.#direct = new Map([...new Set(services.map(appNameOf))].map((app) => [app, needsOf(app)]));
    const listeners = [...view.nodes.values()].flatMap(({ status }) => status.proxy?.listening ?? []);
    this.#localCalls = localCallsAmong(
      this.#parties
        .filter(({ network }) => network === 'host')
        .map((one) => {
          const own = listeners.filter(({ service, protocol }) => service === one.name && protocol === 'tcp');
          return Object.assign({}, one, { listening: own.map(({ port }) => port) });
        }),
    );
  }

  localCallsOf(app: string): readonly LocalCall[] {
    return this.#localCalls.filter(({ affected }) => affected === app);
  }

  /** With those of the apps that it needs. Each has the cause that concerns `app` itself. */
  needsOf(app: string): readonly Need[] {
    const needs = [...(this.#direct.get(app) ?? [])];
    const seen = new Set([app, ...needs.flatMap((need) => ('app' in need ? need.app : []))]);
    for (const need of needs) {
      if (!('app' in need)) continue;
      for (const further of this.#direct.get(need.app) ?? []) {
        if ('app' in further && seen.has(further.app)) continue;
        if ('app' in further) seen.add(further.app);
        needs.push({ ...further, cause: `${need.cause} ${need.app}, which needs` });
      }
    }
    return needs;
  }

  /** Undefined if clients have another way to the app, or if other apps are its clients. */
  loopbackPortOf(app: string): number | undefined {
    const port = loopbackPortOf(this.#parties.filter((one) => one.app === app));
    const isNeeded = (): boolean =>
      [...this.#direct.values()].flat().some((need) => 'app' in need && need.app === app);
    return port === undefined || isNeeded() ? undefined : port;
  }
}

function machinesIn(view: View): MachineAt {
  const machines = new Map<string, { readonly node?: string }>();
  for (const { metadata, status } of view.nodes.values())
    for (const host of [metadata.name, status.address].filter((one) => !isLoopback(one)))
      machines.set(host, { node: metadata.name });
  const shared = sharedAddressIn(view)?.spec.address;
  if (shared !== undefined) machines.set(shared, {});
  return (host) => machines.get(host) ?? machines.get(host.replace(/\.(?:local|lan|home|home\.arpa)$/, ''));
}

function partyOf(
  service: Service,
  routes: readonly Route[],
  mounted: readonly MountedShare[],
  view: View,
): Party {
  const { metadata, spec } = service;
  const names = networkNamesOf(service);
  const own = routes.filter((route) => route.spec.service === metadata.name);
  const sources = sharedSourcesOf(service);
  const logins = own.flatMap((route) => route.spec.forwardAuth?.service ?? []);
  const shares: readonly ShareServer[] = [
    ...(spec.container?.shares ?? []).map((one) => ({
      host: shareServerOf(one),
      type: one.type,
      title: one.device,
    })),
    ...mounted
      .filter(({ point }) => sources.some((source) => isWithin(source, [point])))
      .map(({ host, type, point }) => ({ host, type, title: point })),
  ];
  return {
    app: appNameOf(service),
    name: metadata.name,
    image: shortImageOf(spec),
    labels: spec.container?.labels ?? {},
    network: spec.container?.network,
    networks: names.map(({ network }) => network),
    aliases: [...names.map(({ name }) => name), ...(spec.container?.aliases ?? [])],
    clusterNames: clusterNamesOf(service),
    ports: servicePorts(spec),
    hasRoute: own.length > 0,
    hosts: own.flatMap((route) => route.spec.host ?? []),
    variables: { ...spec.env, ...spec.secrets?.env },
    words: [...(spec.command ?? []), ...spec.args],
    files: [...settingsOf(spec)].flatMap((name) => view.settings.get(name)?.spec.data ?? []),
    shares,
    declared: [...logins, ...(spec.app === undefined ? (spec.dependsOn ?? []) : [])].map(hostOfService),
  };
}

const lost = (message: string, hint: string): readonly Obstacle[] => [
  { kind: 'dependency', message, hint, isPartial: true },
];

/** What the loss of `node` means for an app with this need. `obstaclesOf`: those of an app in that case. */
export function obstaclesOfNeed(
  need: Need,
  node: string,
  obstaclesOf: (app: string) => readonly Obstacle[],
): readonly Obstacle[] {
  if ('node' in need)
    return need.node === node
      ? lost(`${need.cause} ${node} itself`, 'run that server as an app, or on a machine outside the cluster')
      : [];
  const obstacles = obstaclesOf(need.app);
  return outlookOf(obstacles) === 'no'
    ? lost(`${need.cause} ${need.app}, which does not survive`, `see \`orion get app ${need.app}\``)
    : obstacles.map((one) =>
        Object.assign({}, one, {
          message: `for ${need.app}, which it needs, ${one.message}`,
          isPartial: true as const,
        }),
      );
}

export const localCallObstacles = ({ client, server }: LocalCall): readonly Obstacle[] =>
  lost(
    `${client} may call ${server} as localhost, and they would run on different nodes`,
    `in the settings of ${client}, replace localhost with the kept address of this machine`,
  );

export const loopbackObstacle = (port: number, node: string): Obstacle => ({
  kind: 'loopback',
  message: `its port ${port} is only on loopback, so its clients come through a program of ${node}`,
  hint: 'run that proxy or tunnel as an app, publish the port on all addresses, or set `x-orion.host`',
  isPartial: true,
});
