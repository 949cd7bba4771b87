// Finds the proxies and tunnels of a machine, the projects behind them, and which of both must stay under Compose.
//
// X1. A proxy stays if it has published ports, or would no longer see the containers that it forwards to.
// X2. A project stays if its proxy knows it by something that its app would not have.
//
// A tunnel, and a Caddy in the host's network, are adopted. nginx, HAProxy and Apache are reloaded after each conversion.

import { isLoopback } from '../../../../lib/address.ts';
import type { OwnProxy } from '../../../../model/network/hosts.ts';
import { hasSiteLabels, isPublic, isTraefik, proxyKindOf } from '../../../../model/network/own-proxies.ts';
import { isInCluster, type Subject } from '../relations.ts';
import { draftedOf, isRunning, type Program, programsOf } from './programs.ts';
import { readTraefik, type Traefik } from './traefik.ts';

export interface Proxy {
  readonly subject: Subject;
  readonly programs: readonly Program[];
  readonly served: readonly Subject[];
  readonly traefik: Traefik | undefined;
  /** Why the proxy is not converted, if it must stay (X1). */
  readonly stays: string | undefined;
}

interface Limits {
  /** The cluster has routes, or an app, at port 80 or 443. */
  readonly usesWebPorts: boolean;
}

/** These often serve just their own app. */
const webServers = /^(?:nginx(?:-unprivileged)?|openresty|httpd)$/;

const publishes = ({ ports }: Program, port: number): boolean =>
  ports.some((one) => isPublic(one) && one.publish === port && one.protocol !== 'udp');

export const isTunnel = ({ image }: Program): boolean => proxyKindOf(image) === 'tunnel';

const runsTraefik = ({ image, words, variables }: Program): boolean =>
  isTraefik(image, [...words, ...Object.keys(variables)]);

const networksOf = (programs: readonly Program[]): readonly string[] => [
  ...new Set(programs.flatMap(({ networks }) => networks)),
];

function serves(proxy: Program, program: Program): boolean {
  if (program.networks.some((name) => proxy.networks.includes(name))) return true;
  // It reads the labels of every container, and may reach one through the host.
  if (runsTraefik(proxy) && hasSiteLabels(program)) return true;
  if (proxy.network !== 'host') return false;
  return (
    hasSiteLabels(program) ||
    program.ports.some(({ address }) => address !== undefined && isLoopback(address))
  );
}

/** `others`: the programs of the other projects. */
function isProxy(program: Program, others: readonly Program[]): boolean {
  const { image, network, ports } = program;
  const kind = proxyKindOf(image);
  const servesOthers = others.some((one) => serves(program, one));
  const isOpen = network === 'host' || ports.some(isPublic);
  // Without a port, it is behind another proxy, and stands for its own app.
  if (kind === 'names') return isOpen;
  if (kind !== undefined || runsTraefik(program)) return true;
  if (!webServers.test(image)) return servesOthers && publishes(program, 443);
  const hasWebPort = network === 'host' || publishes(program, 80) || publishes(program, 443);
  return hasWebPort && servesOthers;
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
  const current = found.filter((one) => !isLeftover(one));
  const traefiks = current.flatMap((one) => one.programs).filter(({ image }) => image === 'traefik');
  return current.map((proxy): Proxy => {
    const program = proxy.programs.find((one) => traefiks.includes(one));
    const traefik = program && readTraefik(program, [...programs.values()].flat());
    const problem = traefiks.length > 1 ? 'another Traefik reads the same labels' : undefined;
    return Object.assign(proxy, {
      traefik: traefik && { ...traefik, routes: problem ?? traefik.routes },
      stays: reasonToStay(proxy.programs, proxy.served, limits),
    });
  });
}

/** Why the proxy would stop working as an app (X1). */
function reasonToStay(
  programs: readonly Program[],
  served: readonly Subject[],
  { usesWebPorts }: Limits,
): string | undefined {
  if (programs.some((one) => !isTunnel(one) && one.ports.some(isPublic)))
    return 'it is a proxy with published ports';
  if (programs.some(({ image }) => proxyKindOf(image) === 'engine'))
    return 'it is a proxy that finds containers through the engine, and so only on one node';
  if (usesWebPorts && programs.some((one) => !isTunnel(one) && one.network === 'host'))
    return 'it is a proxy, and the cluster uses ports 80 and 443 on the other nodes';
  const networks = networksOf(programs);
  if (programs.some(({ fixedOn }) => fixedOn.length > 0))
    return 'it is a proxy with a fixed address, which other containers may trust';
  // Between apps, only known ports are open.
  const portless = served.find((other) => {
    const reached = programsOf(other).filter((one) => one.networks.some((name) => networks.includes(name)));
    return reached.length > 0 && reached.every((one) => one.exposed?.length === 0 && !isTunnel(one));
  });
  return (
    portless &&
    `it is a proxy, and would not reach ${portless.name}, which exposes no port: add one to \`expose\` there`
  );
}

/** Why the project must stay: its proxy finds it by something that an app would not have (X2). */
export function tieTo(
  { subject: { name: proxy }, programs, traefik }: Proxy,
  subject: Subject,
): string | undefined {
  for (const program of programsOf(subject).filter((one) => programs.some((own) => serves(own, one)))) {
    const { name, labels, fixedOn, variables, exposed = [] } = program;
    const network = fixedOn.find((one) => networksOf(programs).includes(one));
    if (network !== undefined && !hasSiteLabels(program))
      return `${proxy} may forward to the fixed address of ${name} on ${network}: use its name there, and remove the address`;
    // nginx-proxy takes a container's only port, or else 80. That of an app has each declared port for both protocols.
    const isImplied = 'VIRTUAL_HOST' in variables && !('VIRTUAL_PORT' in variables) && exposed.length === 1;
    if (
      isImplied &&
      exposed[0] !== 80 &&
      draftedOf(subject).some((one) => 'VIRTUAL_HOST' in one.variables && one.ports.length > 0)
    )
      return `${proxy} may no longer find the port of ${name}: set VIRTUAL_PORT=${exposed[0]} there`;
    if (traefik === undefined || labels['traefik.enable'] === 'false') continue;
    const keys = Object.keys(labels).map((key) => key.toLowerCase());
    const isExposed = keys.includes('traefik.enable') || !/exposedbydefault\W+false/.test(traefik.text);
    if (
      isExposed &&
      traefik.text.includes('defaultrule') &&
      !keys.some((key) => /^traefik\..*\.rule$/.test(key))
    )
      return `the defaultRule of ${proxy} would give ${name} another host name: add a label with its rule`;
    const implied = `${name}-${subject.project.name}`.toLowerCase();
    if (
      traefik.text.includes(`${implied}@docker`) &&
      !keys.some((key) => key.includes(`.services.${implied}.`))
    )
      return `${proxy} refers to ${implied}@docker, which is named after Compose's labels: define that service in a label`;
  }
  return undefined;
}

/** Its entry in the setting `orion-hosts`. `before`: the one from an earlier adoption. */
export function entryOf(
  { subject, programs, served, traefik }: Proxy,
  before: OwnProxy | undefined,
): OwnProxy {
  // Without a label for it, Traefik takes the lowest port, which only the image may name.
  const ports = served.flatMap((other) =>
    programsOf(other).flatMap((one) =>
      hasSiteLabels(one) && one.exposed?.length
        ? [[`${other.name}/${one.name}`, Math.min(...one.exposed)] as const]
        : [],
    ),
  );
  const routes = traefik?.routes;
  return {
    app: subject.name,
    serves: [...new Set([...(before?.serves ?? []), ...served.map(({ name }) => name)])].sort(),
    networks: [...networksOf(programs)],
    ...(typeof routes === 'object' && {
      routes: { ...routes, ports: { ...before?.routes?.ports, ...Object.fromEntries(ports) } },
    }),
  };
}
