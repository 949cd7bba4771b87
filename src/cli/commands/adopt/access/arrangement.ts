// How clients reach the projects of this machine after the adoption: its entry in the setting `orion-hosts`, and what the plan says about it.

import { stringify } from 'yaml';
import type { Cluster } from '../../../../importing/compose/translate/app.ts';
import {
  type Host,
  type Hosts,
  hostsIn,
  type KeptPort,
  keptPortsOf,
  type OwnProxy,
} from '../../../../model/network/hosts.ts';
import { includesPort, rangeLevel } from '../../../../model/network/port-ranges.ts';
import { levelIn } from '../../../../model/network/stack-facts.ts';
import type { HostProject } from '../host/projects.ts';
import type { Access, Subject } from '../relations.ts';
import { type Setting, subjectOf } from '../subjects.ts';
import { keptBy, type Move, movesOf, noteOn, portsOf, routePortsOf } from './ports.ts';
import { draftedOf, isRunning } from './programs.ts';
import { entryOf, findProxies, isTunnel, type Proxy, tieTo } from './proxies.ts';

export interface Arrangement {
  /** Imports a project as its start will, once the cluster has the entry. */
  readonly subjectOf: (project: HostProject) => Subject;
  /** The text of the setting that `subjectOf` assumes. */
  readonly hosts: string | undefined;
  /** The new entry, if these are the projects that stay under Compose. */
  readonly entryWith: (left: readonly Subject[]) => Host;
  /** The projects that the entry from an earlier adoption has, and the machine no longer. */
  readonly gone: readonly string[];
}

/** The text of the setting. Undefined if no entry is left. */
export function textWith(hosts: Hosts, node: string, host: Host): string | undefined {
  const entries = Object.entries({ ...hosts, [node]: host }).filter(
    ([, one]) => one.proxies.length + one.ports.length > 0,
  );
  return entries.length === 0
    ? undefined
    : stringify(Object.fromEntries(entries), { aliasDuplicateObjects: false });
}

const withStacks = (setting: Setting, changes: Partial<NonNullable<Cluster['stacks']>>): Setting => {
  const { cluster } = setting;
  return { ...setting, cluster: { ...cluster, stacks: cluster.stacks && { ...cluster.stacks, ...changes } } };
};

/** `projects`: all of this machine. */
export function arrange(projects: readonly HostProject[], setting: Setting): Arrangement {
  const { cluster, localNode: node = 'this-machine' } = setting;
  const hosts = hostsIn(cluster.stacks?.hosts);
  const before = Object.hasOwn(hosts, node) ? hosts[node] : undefined;
  // Without the cluster's ports, no import is refused for one.
  const alone = withStacks(setting, { ports: [], routes: [], held: [], hosts: undefined });
  const all = projects.map((one) => subjectOf(one, alone));
  // An app from another host may have the name of a project here.
  const hasBegun = (app: string): boolean =>
    all.some((one) => one.name === app && one.isBegun) ||
    cluster.data?.services.some((one) => one.app === app && (one.adoptedOn ?? node) === node) === true;

  const ofCluster = claimsIn(cluster);
  const proxies = findProxies(all, {
    usesWebPorts: ofCluster.some((one) => includesPort(one, 80) || includesPort(one, 443)),
  });
  // Without its entry, the next start of an app would not know the restrictions that its sites had.
  const hasSites = (app: string): boolean => cluster.stacks?.traefikSites?.includes(app) === true;
  const stillRestricts = ({ routes, serves }: OwnProxy): boolean =>
    serves.some(
      (app) =>
        ((routes?.first?.length ?? 0) > 0 || hasSites(app)) &&
        hasBegun(app) &&
        !proxies.some(({ served }) => served.some(({ name }) => name === app)),
    );
  const entries = [
    ...proxies.map((proxy) =>
      entryOf(
        proxy,
        before?.proxies.find(({ app }) => app === proxy.subject.name),
      ),
    ),
    ...(before?.proxies ?? []).filter(
      (one) =>
        (hasBegun(one.app) || stillRestricts(one)) &&
        proxies.every(({ subject }) => subject.name !== one.app),
    ),
  ];

  const isStaying = ({ name }: Subject): boolean =>
    proxies.some(({ subject, stays }) => subject.name === name && stays !== undefined);
  // One that is only stopped keeps what it had.
  const holdsPorts = (one: Subject): boolean =>
    !hasBegun(one.name) &&
    (isRunning(one) || isStaying(one) || before?.ports.some(({ app }) => app === one.name) === true);
  const earlier = (before?.ports ?? []).filter(({ app, publish }) => publish !== undefined && hasBegun(app));
  // Neither the engine nor orion knows the ports of a proxy in the host's network.
  const onHost = proxies
    .filter(({ programs }) => programs.some((one) => one.network === 'host' && !isTunnel(one)))
    .flatMap(({ subject }) => routePortsOf(subject.name));
  const candidates = all.filter((one) => !isStaying(one) && !hasBegun(one.name));
  const moves = movesOf(
    candidates.toSorted((a, b) => a.obstacles.length - b.obstacles.length),
    [
      ...ofCluster,
      ...onHost,
      ...keptPortsOf(hosts).filter((one) => one.node !== node),
      ...all.filter(holdsPorts).flatMap(portsOf),
      ...(all.some((one) => draftedOf(one).some(({ hasRoute }) => hasRoute)) ? routePortsOf('routes') : []),
    ],
    [
      ...(cluster.stacks?.peerPorts ?? []),
      ...(cluster.stacks?.proxyPorts ?? []),
      ...earlier.flatMap(({ publish }) => publish ?? []),
    ],
  );

  const entryWith = (left: readonly Subject[]): Host => ({
    proxies: entries,
    ports: [
      ...earlier,
      ...onHost,
      ...moves
        .filter(({ app, publish }) => publish !== undefined && left.every(({ name }) => name !== app))
        .map(({ owner: _owner, ...kept }) => kept),
      ...keptBy(
        all.filter((one) => left.some(({ name }) => name === one.name) && holdsPorts(one)),
        levelIn(cluster.stacks) >= rangeLevel,
      ),
    ],
  });
  const arranged = withStacks(setting, { hosts: textWith(hosts, node, entryWith([])) });
  return {
    hosts: arranged.cluster.stacks?.hosts,
    entryWith,
    gone: [
      ...new Set(
        [...(before?.proxies ?? []).filter((one) => !entries.includes(one)), ...(before?.ports ?? [])].map(
          ({ app }) => app,
        ),
      ),
    ].filter((app) => !hasBegun(app) && all.every(({ name }) => name !== app)),
    subjectOf(project) {
      const subject = subjectOf(project, arranged);
      return { ...subject, access: accessOf(subject, proxies, moves, hasBegun(subject.name)) };
    },
  };
}

const claimsIn = ({ stacks }: Cluster): readonly KeptPort[] => [
  ...(stacks?.ports ?? []).map(({ app, port, count, protocol, address }) => ({
    app,
    port,
    count,
    address,
    protocol: protocol === 'udp' ? protocol : undefined,
  })),
  ...(stacks?.routes.length ? routePortsOf('routes') : []),
];

function accessOf(
  subject: Subject,
  proxies: readonly Proxy[],
  moves: readonly Move[],
  hasBegun: boolean,
): Access {
  const own = proxies.find((one) => one.subject.name === subject.name);
  const fronts = proxies.filter(({ served }) => served.some(({ name }) => name === subject.name));
  const { routes, dropped = [] } = own?.traefik ?? {};
  const ownMoves = moves.filter(({ app }) => app === subject.name);
  const stays = [
    ...ownMoves.filter(({ publish }) => publish === undefined).map(noteOn),
    ...(own?.stays === undefined ? fronts.flatMap((one) => tieTo(one, subject) ?? []) : [own.stays]),
    ...(typeof routes === 'string'
      ? [`no routes replace it after a loss of this machine, because ${routes}`]
      : []),
    ...(typeof routes === 'object' && dropped.length > 0
      ? [`the routes on other nodes lack parts of its middlewares ${dropped.join(', ')}`]
      : []),
  ];
  return {
    stays: hasBegun ? [] : stays,
    proxies: fronts.map((one) => one.subject),
    notes: ownMoves.filter(({ publish }) => publish !== undefined).map(noteOn),
  };
}
