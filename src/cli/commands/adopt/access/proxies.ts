// Finds the proxies and tunnels of a machine, the projects behind them, and which of both must stay under Compose.
//
// X1. A proxy stays if the cluster uses its ports 80 or 443 otherwise, or cannot show it the containers of other nodes.
// X2. A project stays if its proxy knows it by something that its app would not have.

import { isLoopback } from '../../../../lib/address.ts';
import { ambassadorLevel } from '../../../../model/network/ambassador-schema.ts';
import type { KeptPort, OwnProxy } from '../../../../model/network/hosts.ts';
import {
  hasSiteLabels,
  isTraefik,
  type ProxyKind,
  proxyKindOf,
  proxyKindOfProgram,
} from '../../../../model/network/own-proxies.ts';
import { includesPort, portsCollide } from '../../../../model/network/port-ranges.ts';
import { isInCluster, type Subject } from '../relations.ts';
import { mountedFilesOf } from './mounted-files.ts';
import { portsOf, routePortsOf, routesName } from './ports.ts';
import { draftedOf, isRunning, type Program, programsOf } from './programs.ts';

export interface Proxy {
  readonly subject: Subject;
  readonly programs: readonly Program[];
  readonly served: readonly Subject[];
  /** Its ports 80 and 443. Neither the engine nor orion knows those of a proxy in the host's network, so it has those that are left. */
  readonly webPorts: readonly KeptPort[];
  /** Why the proxy is not converted, if it must stay (X1). */
  readonly stays: string | undefined;
}

interface Limits {
  /** The ports that the cluster and the other hosts use. */
  readonly claims: readonly KeptPort[];
  readonly level: number;
}

const wordsOf = ({ words, variables }: Program): readonly string[] => [...words, ...Object.keys(variables)];

const kindOf = (program: Program): ProxyKind | undefined =>
  proxyKindOfProgram({ ...program, words: wordsOf(program) });

export const isOnHost = (program: Program): boolean =>
  program.network === 'host' && kindOf(program) !== 'tunnel';

const networksOf = (programs: readonly Program[]): readonly string[] => [
  ...new Set(programs.flatMap(({ networks }) => networks)),
];

function serves(proxy: Program, program: Program): boolean {
  if (program.networks.some((name) => proxy.networks.includes(name))) return true;
  // It reads the labels of every container, and may reach one through the host.
  if (kindOf(proxy) === 'engine' && hasSiteLabels(program)) return true;
  if (proxy.network !== 'host') return false;
  return (
    hasSiteLabels(program) ||
    program.ports.some(({ address }) => address !== undefined && isLoopback(address))
  );
}

/** `others`: the programs of the other projects. A web server, or any other program at port 443, may serve just its own app. */
function isProxy(program: Program, others: readonly Program[]): boolean {
  const kind = kindOf(program);
  const isKnown = kind === 'engine' || proxyKindOf(program.image) !== undefined;
  return kind !== undefined && (isKnown || others.some((one) => serves(program, one)));
}

export function findProxies(all: readonly Subject[], limits: Limits): readonly Proxy[] {
  const programs = new Map(all.map((one) => [one, programsOf(one)]));
  const found = all.flatMap((subject) => {
    const others = all.filter((one) => one !== subject);
    const foreign = others.flatMap((one) => programs.get(one) ?? []);
    const own = (programs.get(subject) ?? []).filter((one) => isProxy(one, foreign));
    const served = others.filter((other) =>
      programs.get(other)?.some((one) => own.some((proxy) => serves(proxy, one))),
    );
    return own.length === 0 ? [] : { subject, programs: own, served };
  });
  // A stopped proxy is a leftover if another one runs, and otherwise only down.
  const isLeftover = ({ subject }: (typeof found)[number]): boolean =>
    subject.project.containers.length > 0 &&
    !isRunning(subject) &&
    !subject.isBegun &&
    !isInCluster(subject) &&
    found.some((other) => isRunning(other.subject));
  const published = all.filter(isRunning).flatMap(portsOf);
  return found
    .filter((one) => !isLeftover(one))
    .map((proxy): Proxy => {
      const { subject, programs: own } = proxy;
      const webPorts = own.some(isOnHost)
        ? routePortsOf(subject.name).filter((one) => !published.some((other) => portsCollide(one, other)))
        : portsOf(subject).filter(
            (one) => one.protocol === undefined && [80, 443].some((port) => includesPort(one, port)),
          );
      const stays = own.every((one) => kindOf(one) === 'tunnel')
        ? undefined
        : reasonToStay(subject, webPorts, limits);
      return Object.assign(proxy, { webPorts, stays });
    });
}

/** X1. On other ports, it would serve no client after a failover. */
function reasonToStay(
  { name, project }: Subject,
  webPorts: Proxy['webPorts'],
  { claims, level }: Limits,
): string | undefined {
  if (level < ambassadorLevel) return 'it is a proxy: upgrade all machines first';
  if (project.isRootless === true)
    return 'it is a proxy in a rootless engine, where it would see only the containers of its own node';
  const rival = claims.find((one) => one.app !== name && webPorts.some((own) => portsCollide(one, own)));
  if (rival === undefined) return undefined;
  return rival.app === routesName
    ? "it is a proxy, and the cluster's routes have ports 80 and 443: move the sites of `orion get routes` to it, and delete those routes"
    : `it is a proxy, and ${rival.app} has port ${rival.port} in the cluster: let one of the two serve all sites`;
}

/** Its arguments, variables and mounted configuration, in lower case. */
function configurationOf(program: Program): string {
  const files = program.mounts
    .filter(({ target }) => !target.endsWith('.sock'))
    .flatMap(({ target }) =>
      Array.from(mountedFilesOf(program, target, /\.(?:ya?ml|toml)$/)?.values() ?? []),
    );
  const variables = Object.entries(program.variables).map((pair) => pair.join('='));
  return [...program.words, ...variables, ...files].join('\n').toLowerCase();
}

/** Why the project must stay: its proxy finds it by something that an app would not have (X2). */
export function tieTo({ subject: { name: proxy }, programs }: Proxy, subject: Subject): string | undefined {
  const traefik = programs
    .filter((one) => isTraefik(one.image, wordsOf(one)))
    .map(configurationOf)
    .join('\n');
  for (const program of programsOf(subject).filter((one) => programs.some((own) => serves(own, one)))) {
    const { name, labels, variables, exposed = [] } = program;
    // nginx-proxy takes a container's only port, or else 80. That of an app has each declared port for both protocols.
    const isImplied = 'VIRTUAL_HOST' in variables && !('VIRTUAL_PORT' in variables) && exposed.length === 1;
    if (
      isImplied &&
      exposed[0] !== 80 &&
      draftedOf(subject).some((one) => 'VIRTUAL_HOST' in one.variables && one.ports.length > 0)
    )
      return `${proxy} may no longer find the port of ${name}: set VIRTUAL_PORT=${exposed[0]} there`;
    if (traefik === '' || labels['traefik.enable'] === 'false') continue;
    const keys = Object.keys(labels).map((key) => key.toLowerCase());
    const isExposed = keys.includes('traefik.enable') || !/exposedbydefault\W+false/.test(traefik);
    if (isExposed && traefik.includes('defaultrule') && !keys.some((key) => /^traefik\..*\.rule$/.test(key)))
      return `the defaultRule of ${proxy} would give ${name} another host name: add a label with its rule`;
    const implied = `${name}-${subject.project.name}`.toLowerCase();
    if (traefik.includes(`${implied}@docker`) && !keys.some((key) => key.includes(`.services.${implied}.`)))
      return `${proxy} refers to ${implied}@docker, which is named after Compose's labels: define that service in a label`;
  }
  return undefined;
}

/** Its entry in the setting `orion-hosts`. `before`: the one from an earlier adoption. */
export const entryOf = ({ subject, programs, served }: Proxy, before: OwnProxy | undefined): OwnProxy => ({
  app: subject.name,
  serves: [...new Set([...(before?.serves ?? []), ...served.map(({ name }) => name)])].sort(),
  networks: [...networksOf(programs)],
  ...(before?.routes !== undefined && { routes: {} }),
});
