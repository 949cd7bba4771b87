// How clients reach the projects of this machine after the adoption: its entry in the setting `orion-hosts`, and what the plan says about it.

import { stringify } from 'yaml';
import type { Cluster } from '../../../../importing/compose/translate/app.ts';
import {
  type Host,
  type Hosts,
  hostsIn,
  type KeptPort,
  keptPortsOf,
} from '../../../../model/network/hosts.ts';
import { rangeLevel } from '../../../../model/network/port-ranges.ts';
import { levelIn } from '../../../../model/network/stack-facts.ts';
import type { HostProject } from '../host/projects.ts';
import type { Access, Subject } from '../relations.ts';
import { type Setting, subjectOf } from '../subjects.ts';
import {
  keptBy,
  type Move,
  movesOf,
  noteOn,
  peersOwner,
  portsOf,
  routePortsOf,
  routesName,
} from './ports.ts';
import { draftedOf, isRunning } from './programs.ts';
import { entryOf, findProxies, isOnHost, type Proxy, tieTo } from './proxies.ts';

export interface Arrangement {
  /** Imports a project as its start will, once the cluster has the entry. */
  readonly subjectOf: (project: HostProject) => Subject;
  /** The text of the setting that `subjectOf` assumes. */
  readonly hosts: string | undefined;
  /** The new entry, if these are the projects that stay under Compose. */
  readonly entryWith: (left: readonly Subject[]) => Host;
  /** The apps behind a proxy, also those from an earlier adoption. */
  readonly servedBy: (proxy: string) => readonly string[];
  /** The routes that give way to a proxy. */
  readonly imitationsOf: (proxy: string) => readonly string[];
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

/** `projects`: all of this machine. `inLabels`: the routes whose sites Traefik would serve by the labels of their apps. */
export function arrange(
  projects: readonly HostProject[],
  setting: Setting,
  inLabels: ReadonlySet<string> = new Set(),
): Arrangement {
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

  // Release 0.5.0 has left a Traefik under Compose, and made routes from its labels for the other nodes.
  const imitationsOf = (proxy: string): readonly string[] => {
    const entry = before?.proxies.find(({ app, routes }) => app === proxy && routes !== undefined);
    const isHere = all.some((one) => one.name === proxy) && entry !== undefined;
    return (isHere ? (cluster.stacks?.routes ?? []) : []).flatMap(({ name }) =>
      inLabels.has(name) ? name : [],
    );
  };
  const imitations = new Set(all.flatMap(({ name }) => imitationsOf(name)));
  const routes = (cluster.stacks?.routes ?? []).filter(({ name }) => !imitations.has(name));
  const ofCluster = [
    ...claimsIn(cluster),
    ...keptPortsOf(hosts).filter((one) => one.node !== node),
    ...routePortsOf(routesName).filter(({ port }) => routes.some(({ hasTls }) => port === 80 || hasTls)),
  ];
  const proxies = findProxies(all, { claims: ofCluster, level: levelIn(cluster.stacks) });
  const entries = [
    ...proxies.map((proxy) =>
      entryOf(
        proxy,
        before?.proxies.find(({ app }) => app === proxy.subject.name),
      ),
    ),
    ...(before?.proxies ?? []).filter(
      (one) => hasBegun(one.app) && proxies.every(({ subject }) => subject.name !== one.app),
    ),
  ];

  const isStaying = ({ name }: Subject): boolean =>
    proxies.some(({ subject, stays }) => subject.name === name && stays !== undefined);
  // One that is only stopped keeps what it had.
  const holdsPorts = (one: Subject): boolean =>
    !hasBegun(one.name) &&
    (isRunning(one) || isStaying(one) || before?.ports.some(({ app }) => app === one.name) === true);
  const earlier = (before?.ports ?? []).filter(({ app, publish }) => publish !== undefined && hasBegun(app));
  const onHost = proxies
    .filter(({ programs }) => programs.some(isOnHost))
    .flatMap(({ webPorts }) => webPorts);
  const hasWebPorts = ({ name }: Subject): boolean =>
    proxies.some(({ subject, webPorts }) => subject.name === name && webPorts.length > 0);
  const candidates = all.filter((one) => !isStaying(one) && !hasBegun(one.name));
  const getsRoutes =
    !all.some(hasWebPorts) && all.some((one) => draftedOf(one).some(({ hasRoute }) => hasRoute));
  const moves = movesOf(
    candidates.toSorted((a, b) => a.obstacles.length - b.obstacles.length),
    [
      ...ofCluster,
      ...peerClaimsOf(cluster),
      ...onHost,
      ...all.filter(holdsPorts).flatMap(portsOf),
      ...(getsRoutes || (routes.length > 0 && !all.some(hasWebPorts)) ? routePortsOf(routesName) : []),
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
      ...onHost.filter(({ app }) => !hasBegun(app) && left.some(({ name }) => name === app)),
      ...moves
        .filter(({ app, publish }) => publish !== undefined && left.every(({ name }) => name !== app))
        .map(({ owner: _owner, ...kept }) => kept),
      ...keptBy(
        all.filter((one) => left.some(({ name }) => name === one.name) && holdsPorts(one)),
        levelIn(cluster.stacks) >= rangeLevel,
      ),
    ],
  });
  const arranged = withStacks(setting, { routes, hosts: textWith(hosts, node, entryWith([])) });
  return {
    hosts: arranged.cluster.stacks?.hosts,
    entryWith,
    servedBy: (proxy) => entries.find(({ app }) => app === proxy)?.serves ?? [],
    imitationsOf,
    gone: [
      ...new Set(
        [...(before?.proxies ?? []).filter((one) => !entries.includes(one)), ...(before?.ports ?? [])].map(
          ({ app }) => app,
        ),
      ),
    ].filter((app) => !hasBegun(app) && all.every(({ name }) => name !== app)),
    subjectOf(project) {
      const subject = subjectOf(project, arranged);
      const access = accessOf(subject, proxies, moves, hasBegun(subject.name));
      const replaced = imitationsOf(subject.name).join(', ');
      const notes = [...access.notes, ...(replaced === '' ? [] : [`it replaces the routes ${replaced}`])];
      return { ...subject, access: { ...access, notes } };
    },
  };
}

const peerClaimsOf = ({ stacks }: Cluster): readonly KeptPort[] =>
  (stacks?.peerPorts ?? []).map((port) => ({ app: peersOwner, port }));

const claimsIn = ({ stacks }: Cluster): readonly KeptPort[] =>
  (stacks?.ports ?? []).map(({ app, port, count, protocol, address }) => ({
    app,
    port,
    count,
    address,
    protocol: protocol === 'udp' ? protocol : undefined,
  }));

function accessOf(
  subject: Subject,
  proxies: readonly Proxy[],
  moves: readonly Move[],
  hasBegun: boolean,
): Access {
  const own = proxies.find((one) => one.subject.name === subject.name);
  const fronts = proxies.filter(({ served }) => served.some(({ name }) => name === subject.name));
  const ownMoves = moves.filter(({ app }) => app === subject.name);
  const stays = [
    ...ownMoves.filter(({ publish }) => publish === undefined).map(noteOn),
    ...(own?.stays === undefined ? fronts.flatMap((one) => tieTo(one, subject) ?? []) : [own.stays]),
  ];
  return {
    stays: hasBegun ? [] : stays,
    proxies: fronts.map((one) => one.subject),
    notes: ownMoves.filter(({ publish }) => publish !== undefined).map(noteOn),
  };
}
