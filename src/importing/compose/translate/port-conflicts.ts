// Finds published ports that are already in use in the cluster. Every node serves them, so two stacks that Compose ran on two machines collide.

import { isLoopback } from '../../../lib/address.ts';
import { OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { keptPortsOf } from '../../../model/network/hosts.ts';
import {
  firstFree,
  includesPort,
  portsCollide,
  type Span,
  spanText,
} from '../../../model/network/port-ranges.ts';
import { schemeOf } from '../../../model/network/port-schemes.ts';
import { listeningOf, publishedNumbers, publishes } from '../../../model/network/published-ports.ts';
import type { StackFacts } from '../../../model/network/stack-facts.ts';
import { costOfSearch } from '../load/budget.ts';
import type { Field } from '../load/field.ts';
import { type App, hostsOf, type Member, type Port } from './app.ts';
import { itemOfPort, listeningAt } from './ports.ts';

interface Conflict {
  /** Such as `the service x uses it`. */
  readonly cause: string;
  /** How to free the port. */
  readonly release?: string;
  /** Apply would refuse it. Otherwise only some nodes cannot serve it. */
  readonly isRefused: boolean;
}

type Published = Port & { readonly publish: number };

/** The apps that one message names. */
const appsShownMax = 10;

/** A service of another app that uses port 80, or port 443 if `hasTls`. */
export function serviceOnRoutePorts(
  app: App,
  hasTls = true,
): Pick<StackFacts['ports'][number], 'port' | 'service' | 'app'> | undefined {
  const { ports: declared = [], webListeners = [] } = app.cluster?.stacks ?? {};
  const ports = [...declared.filter(({ protocol }) => protocol === 'tcp'), ...webListeners];
  app.project.model.spend(costOfSearch(ports.length));
  return ports.find(
    (one) => one.app !== app.name && (includesPort(one, 80) || (hasTls && includesPort(one, 443))),
  );
}

/** Call once all members have their ports. Throws INVALID with the file and line of each port that apply would refuse. */
export function checkPortConflicts(app: App): void {
  const facts = app.cluster?.stacks;
  if (facts === undefined) return;
  const members = [...app.members.values()];
  const taken: Span[] = [
    ...members.flatMap(({ ports }) => listeningOf(ports)),
    ...facts.ports,
    ...facts.held,
    ...keptPortsOf(hostsOf(app)),
    ...[...facts.peerPorts, ...facts.proxyPorts].map((port) => ({ port })),
  ];
  const refusals: string[] = [];
  for (const member of members) {
    for (const [item, ports] of byItem(member)) {
      item.spend(costOfSearch(ports.length * (facts.ports.length + facts.routes.length)));
      const [found] = ports.flatMap((port) => {
        const conflict = conflictOf(port, app, facts);
        return conflict === undefined ? [] : { port, ...conflict };
      });
      if (found === undefined) continue;
      const { port, cause, release, isRefused } = found;
      const hints = [replacementHint(ports, taken, app), routeHint(member, port, app), release];
      const number = `${publishedNumbers(port)}${port.protocol === undefined ? '' : '/udp'}`;
      const { message } = item.error(
        `port ${number} is taken: ${cause}. ${hints.filter(Boolean).join(', or ')}`,
      );
      if (isRefused) refusals.push(message);
      // A start that has worked so far needs no confirmation.
      else member.draft.add(isServed(port, app, facts) ? 'check' : 'todo', message, 'ports');
    }
  }
  if (refusals.length > 0) throw new OrionError('INVALID', refusals.slice(0, limits.issuesMax).join('\n'));
}

/** The published ports of each item of `ports`. */
function byItem({ ports }: Member): ReadonlyMap<Field, readonly Published[]> {
  const items = new Map<Field, Published[]>();
  for (const port of ports) {
    const item = itemOfPort.get(port);
    if (item !== undefined) items.set(item, [...(items.get(item) ?? []), port as Published]);
  }
  return items;
}

const isServed = ({ publish }: Published, { name }: App, { ports }: StackFacts): boolean =>
  ports.some(({ port, app }) => port === publish && app === name);

function conflictOf(port: Published, app: App, facts: StackFacts): Conflict | undefined {
  const { publish, address, protocol } = port;
  const wanted = listeningAt(port);
  const isTcp = protocol === undefined;
  const hasTcp = (number: number): boolean => isTcp && publishes(port, number);
  const users = facts.ports.filter((one) => portsCollide(one, { ...wanted, address: undefined }));
  const occupant = users.find((one) => one.app !== app.name && portsCollide(one, wanted));
  if (occupant !== undefined) {
    const cause = `the service ${occupant.service} of the app ${occupant.app} uses it`;
    return { cause, release: `free it with: orion delete service ${occupant.service}`, isRefused: true };
  }
  const isOfRoutes = hasTcp(80) || hasTcp(443);
  const routes = facts.routes.filter(
    (one) => isOfRoutes && one.app !== app.name && (hasTcp(80) || one.hasTls),
  );
  if (routes.length > 0) {
    const apps = [...new Set(routes.map((one) => one.app))].slice(0, appsShownMax).join(', ');
    const names = routes.map(({ name }) => name).join(' ');
    const release = `free it with: for route in ${names}; do orion delete route $route; done`;
    return {
      cause: `orion serves the routes of ${apps} there`,
      release: routes.length === 1 ? `free it with: orion delete route ${names}` : release,
      isRefused: true,
    };
  }
  if (facts.peerPorts.some(hasTcp) && !isLoopback(address ?? ''))
    return { cause: "orion's peers listen there", isRefused: false };
  const kept = keptPortsOf(hostsOf(app)).find((one) => one.app !== app.name && portsCollide(one, wanted));
  if (kept !== undefined) {
    const release = `if ${kept.app} is gone, run orion adopt on ${kept.node} again`;
    return { cause: `${kept.node} keeps it for ${kept.app}`, release, isRefused: false };
  }
  const held = facts.held.find((one) => publishes(port, one.port) && one.protocol === (protocol ?? 'tcp'));
  const isOrions =
    users.length > 0 || facts.proxyPorts.includes(publish) || (isOfRoutes && facts.routes.length > 0);
  const local = isTcp && address === undefined && !isOrions ? app.cluster?.listenerOn?.(publish) : undefined;
  const holder =
    held === undefined
      ? local && `${local} listens there on this machine`
      : `${held.holder} listens there on ${held.node}`;
  return holder
    ? { cause: holder, release: 'stop that program, such as with docker compose stop', isRefused: false }
    : undefined;
}

/** Where the search for a free port begins. Agents give ports from 20000 on to replicas. */
export const nextPortAfter = (taken: number): number =>
  taken < 1_024 ? taken + 8_000 : taken < 19_000 ? taken + 1 : 10_000;

/** Names the item in its short form, with the next free ports. Adds these to `taken`. */
function replacementHint(ports: readonly Published[], taken: Span[], { cluster }: App): string {
  const { publish = 0, target = 0, count = ports.length, address, protocol } = ports[0] ?? {};
  const isHeld = (port: number): boolean => cluster?.listenerOn?.(port) !== undefined;
  for (;;) {
    const first = firstFree({ port: nextPortAfter(publish), count }, taken);
    if (first === undefined) return 'Publish fewer ports';
    // Each question reads the tables of the kernel, so only the first port of a range is asked for.
    const held = ports.map((_, at) => first + at).find(isHeld);
    taken.push(held === undefined ? { port: first, count } : { port: held });
    if (held !== undefined) continue;
    const host = address === undefined ? '' : `${address.includes(':') ? `[${address}]` : address}:`;
    const [outer, inner] = [first, target].map((port) => spanText({ port, count }));
    return `Write "${host}${outer}:${inner}${protocol === undefined ? '' : '/udp'}"`;
  }
}

/** A route listens on all addresses, so it cannot replace a port that is bound to one. */
function routeHint({ draft, ports }: Member, port: Published, app: App): string | undefined {
  const isHttp = port.count === undefined && schemeOf({ protocol: 'tcp', ...port }) === 'http';
  const isProxy = ports.some((one) => publishes(one, 443));
  if (!isHttp || isProxy || port.address !== undefined) return undefined;
  if (app.cluster?.isSecure !== true || serviceOnRoutePorts(app) !== undefined) return undefined;
  return `replace it by a route: x-orion: { host: ${draft.name}.home.arpa, port: ${port.target} }`;
}
