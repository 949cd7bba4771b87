// How routes are listed and described: with what is behind them.

import type { Route } from '../../model/objects.ts';
import { readyBehind, routeProblem, type ServiceOf, targetOfRoute } from '../../views/explain/route-state.ts';
import { ageOf, bytesOf } from '../../views/text.ts';
import type { Fact } from './facts.ts';
import type { Column } from './table.ts';

/** `serviceOf` undefined: nothing is known of services, and so nothing is said of them. */
export const routeColumns = (
  nowMs: () => number,
  serviceOf: ServiceOf | undefined,
): readonly Column<Route>[] => [
  { title: 'NAME', cell: (one) => one.metadata.name, leaves: 3 },
  { title: 'HOST', cell: (one) => one.spec.host ?? '*' },
  { title: 'PATH', cell: (one) => one.spec.path },
  { title: 'SERVICE', cell: (one) => targetOfRoute(one.spec) },
  { title: 'TLS', cell: (one) => one.spec.tls, leaves: 2 },
  ...(serviceOf === undefined ? [] : stateColumns(serviceOf)),
  { title: 'AGE', cell: (one) => ageOf(one.metadata.createdAt, nowMs()), isWide: true },
  { title: 'OWNER', cell: (one) => one.metadata.owner ?? '', isWide: true },
];

const stateColumns = (serviceOf: ServiceOf): readonly Column<Route>[] => [
  {
    title: 'READY',
    cell: (one) => String(readyBehind(one.spec, serviceOf) ?? ''),
    tone: (one) => (routeProblem(one.spec, serviceOf) === undefined ? 'good' : 'bad'),
    leaves: 1,
  },
  { title: 'REASON', cell: (one) => routeProblem(one.spec, serviceOf) ?? '', tone: () => 'bad', isCut: true },
];

export function routeFacts({ spec }: Route, serviceOf: ServiceOf): readonly Fact[] {
  const { headers, requestHeaders, allow, bodyMax, timeoutSeconds, canary, errorPage } = spec;
  const problem = routeProblem(spec, serviceOf);
  const options = (['strip', 'sticky', 'compress', 'maintenance'] as const).filter((one) => spec[one]);
  return [
    { title: 'Host', value: spec.host ?? 'every host without a route of its own' },
    { title: 'Path', value: spec.path },
    { title: 'Leads to', value: targetOfRoute(spec) },
    { title: 'Ready', value: String(readyBehind(spec, serviceOf) ?? '') },
    { title: 'Problem', value: problem ?? '', tone: 'bad' },
    { title: 'Canary', value: canary === undefined ? '' : `${canary.percent} % to ${canary.service}` },
    { title: 'TLS', value: spec.tls },
    { title: 'Options', value: options.join(', ') },
    { title: 'Headers', value: headerLines(headers) },
    { title: 'To service', value: headerLines(requestHeaders) },
    { title: 'Passwords', value: spec.auth === undefined ? '' : `secret ${spec.auth}` },
    { title: 'Allowed', value: allow?.join(', ') ?? '' },
    { title: 'Body', value: bodyMax === undefined ? '' : `at most ${bytesOf(bodyMax)}` },
    { title: 'Timeout', value: timeoutSeconds === undefined ? '' : `${timeoutSeconds} s` },
    { title: 'Error page', value: errorPage === undefined ? '' : `${errorPage.length} characters` },
  ];
}

const headerLines = (headers: Route['spec']['headers'] = {}): string =>
  Object.entries(headers)
    .map(([name, value]) => `${name}: ${value}`)
    .join('\n');
