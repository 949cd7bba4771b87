// Explains why a URL fails: the route or service that it reaches, and the problems on the way. Computed from API objects, like why.ts.

import { addressesOverlap, canonicalAddress } from '../../model/network/listening-address.ts';
import { publishes, servicePorts } from '../../model/network/published-ports.ts';
import { routeFor } from '../../model/network/route-choice.ts';
import { coversHost } from '../../model/network/route-names.ts';
import type { Certificate, Node, Route, Service } from '../../model/objects.ts';
import { blockedPorts, proxyType } from '../../model/scheduling/node.ts';
import { isAsleep, sleepText } from '../../model/services/sleep.ts';
import { routeProblem, targetOfRoute, unreadyText } from './route-state.ts';

export interface WhyUrl {
  /** The route or service that handles the URL, in one sentence. */
  readonly answer: string;
  /** The service behind it. */
  readonly service?: string | undefined;
  /** One sentence for each problem. */
  readonly problems: readonly string[];
}

export interface UrlObjects {
  readonly routes: readonly Route[];
  readonly services: readonly Service[];
  readonly certificates: readonly Certificate[];
  readonly nodes: readonly Node[];
}

export function whyUrl(url: URL, objects: UrlObjects): WhyUrl {
  const isSecure = url.protocol === 'https:';
  const port = Number(url.port || (isSecure ? 443 : 80));
  const published = publishedAt(port, url.hostname, objects.services);
  if (published !== undefined) {
    const { name } = published.metadata;
    const unready = unreadyText(name, published);
    return {
      answer: `service ${name}, which publishes port ${port}${sleepNote(published)}`,
      service: name,
      problems: [
        ...(unready === undefined ? [] : [unready]),
        ...proxyProblems(objects.nodes, `service ${name} `),
        ...blockedRelays(objects.nodes),
      ],
    };
  }
  const host = url.hostname.toLowerCase();
  const route = routeFor(host, url.pathname, objects.routes);
  if (route === undefined) {
    const hosts = [...new Set(objects.routes.map(({ spec }) => spec.host ?? 'every host'))].toSorted();
    const known = hosts.length === 0 ? 'there are no routes' : `there are routes for ${hosts.join(', ')}`;
    return { answer: 'nothing', problems: [`no route matches ${host}${url.pathname}: ${known}`] };
  }
  const { metadata, spec } = route;
  const serviceOf = (name: string): Service | undefined =>
    objects.services.find((one) => one.metadata.name === name);
  const problem = routeProblem(spec, serviceOf);
  return {
    answer: `route ${metadata.name}, which leads to ${targetOfRoute(spec).replace(/^-> /, '')}${sleepNote(serviceOf(spec.service ?? ''))}`,
    service: spec.service,
    problems: [
      ...(problem === undefined ? [] : [problem]),
      ...(isSecure ? certificateProblems(spec, host, objects.certificates) : []),
      ...proxyProblems(objects.nodes, ''),
      ...blockedRelays(objects.nodes),
    ],
  };
}

const sleepNote = (service: Service | undefined): string =>
  service !== undefined && isAsleep(service.spec) ? `; ${sleepText(service.spec)}` : '';

/** A host name may stand for any address. */
function publishedAt(port: number, host: string, services: readonly Service[]): Service | undefined {
  const address = canonicalAddress(host.replaceAll(/[[\]]/g, ''));
  return services.find(({ spec }) =>
    servicePorts(spec).some(
      (one) => publishes(one, port) && one.protocol === 'tcp' && addressesOverlap(one.address, address),
    ),
  );
}

/** Why clients do not accept the connection. */
function certificateProblems(
  { tls }: Route['spec'],
  host: string,
  certificates: readonly Certificate[],
): readonly string[] {
  if (tls === 'off') return ['the route has no certificate: it has `tls: off`'];
  const certificate = certificates.find(({ metadata, spec }) =>
    tls === 'auto' ? spec.hosts.some((covered) => coversHost(covered, host)) : metadata.name === tls,
  );
  if (certificate === undefined) return [`there is no certificate for ${host} yet`];
  const ready = certificate.status.conditions.find(({ type }) => type === 'Ready');
  return ready === undefined || ready.status === 'True'
    ? []
    : [`certificate ${certificate.metadata.name}: ${ready.message}`];
}

/** The problems that proxies report, if they start with `beginning`. */
const proxyProblems = (nodes: readonly Node[], beginning: string): readonly string[] =>
  nodes
    .filter(({ status }) => status.conditions.some(({ type }) => type === proxyType))
    .flatMap(({ metadata, status }) =>
      (status.proxy?.problems ?? [])
        .filter((problem) => problem.startsWith(beginning))
        .map((problem) => `node ${metadata.name}: ${problem}`),
    );

const blockedRelays = (nodes: readonly Node[]): readonly string[] =>
  nodes.map(blockedPorts).flatMap((blocked) => (blocked?.reason === 'RelayBlocked' ? blocked.message : []));
