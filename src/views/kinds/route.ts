// The view of routes, with the state of the services behind them.

import type { Route } from '../../model/objects.ts';
import { linkColumn, urlColumn, urlFact } from '../apps/url-columns.ts';
import { readyBehind, routeProblem, targetOfRoute } from '../explain/route-state.ts';
import { span } from '../model/cells.ts';
import { formatBytes } from '../text.ts';
import { nameColumn, ageColumn, ownerColumn } from './columns.ts';
import type { KindView, Fact, KindContext } from './kind-view.ts';

export const routeView: KindView<Route> = {
  page: {
    id: 'routes',
    title: 'Routes',
    aliases: ['route', 'rt'],
    description: 'hosts and paths, and the services behind them',
  },
  area: 'Network',
  empty: 'no routes',
  columns: [
    { ...nameColumn, leaves: 3, ui: false },
    { title: 'HOST', cell: (one) => one.spec.host ?? '*', ui: { max: 40 } },
    { title: 'PATH', cell: (one) => one.spec.path, ui: { max: 24 } },
    { title: 'SERVICE', cell: (one) => targetOfRoute(one.spec), ui: { max: 32 } },
    { title: 'TLS', cell: (one) => one.spec.tls, leaves: 2, ui: { from: 70 } },
    {
      title: 'READY',
      cell: ({ spec }, { serviceOf }) => String((serviceOf && readyBehind(spec, serviceOf)) ?? ''),
      tone: (one, context) => (problemOf(one, context) === undefined ? 'good' : 'bad'),
      leaves: 1,
      needs: 'serviceOf',
      ui: {
        sort: ({ spec }, { world }) => readyBehind(spec, (name) => world.services.get(name)) ?? -1,
        align: 'right',
      },
    },
    linkColumn,
    {
      title: 'REASON',
      cell: (one, context) => problemOf(one, context) ?? '',
      tone: () => 'bad',
      isMessage: true,
      needs: 'serviceOf',
    },
    { ...ageColumn(100), isWide: true },
    ownerColumn,
    { ...urlColumn, isWide: true },
  ],
  items: ({ world }) => [...world.objects.Route.values()].sort((a, b) => (placeOf(a) < placeOf(b) ? -1 : 1)),
  facts: (one, context) => [urlFact(one, context), ...routeFacts(one, context)],
  problem({ spec }, world) {
    const why = routeProblem(spec, (name) => world.services.get(name));
    return why === undefined ? undefined : { tone: 'warn', state: [span('unavailable')], why };
  },
  related: ({ spec: { service } }) =>
    service === undefined ? [] : [{ kind: 'Assignment', fieldSelector: `spec.service=${service}` }],
  services: ({ spec }) =>
    [spec.service, spec.canary?.service, spec.forwardAuth?.service].filter((name) => name !== undefined),
};

const placeOf = ({ spec }: Route): string => `${spec.host ?? '*'} ${spec.path}`;

const problemOf = ({ spec }: Route, { serviceOf }: KindContext): string | undefined =>
  serviceOf && routeProblem(spec, serviceOf);

function routeFacts({ spec }: Route, { serviceOf = () => undefined }: KindContext): readonly Fact[] {
  const { headers, requestHeaders, allow, bodyMax, timeoutSeconds, canary, errorPage } = spec;
  const problem = routeProblem(spec, serviceOf);
  const options = (['strip', 'sticky', 'compress', 'maintenance'] as const).filter((one) => spec[one]);
  return [
    { title: 'Host', value: spec.host ?? 'any host that no other route matches' },
    { title: 'Path', value: spec.path },
    { title: 'Target', value: targetOfRoute(spec) + verificationNote(spec) },
    { title: 'Ready', value: String(readyBehind(spec, serviceOf) ?? '') },
    { title: 'Problem', value: problem ?? '', tone: 'bad' },
    { title: 'Canary', value: canary === undefined ? '' : `${canary.percent} % to ${canary.service}` },
    { title: 'TLS', value: spec.tls },
    { title: 'Options', value: options.join(', ') },
    { title: 'Headers', value: headerLines(headers) },
    { title: 'To service', value: headerLines(requestHeaders) },
    { title: 'Passwords', value: spec.auth === undefined ? '' : `secret ${spec.auth}` },
    { title: 'Login', value: forwardAuthLines(spec) },
    { title: 'Allowed', value: allow?.join(', ') ?? '' },
    { title: 'Body', value: bodyMax === undefined ? '' : `at most ${formatBytes(bodyMax)}` },
    { title: 'Timeout', value: timeoutSeconds === undefined ? '' : `${timeoutSeconds} s` },
    { title: 'Error page', value: errorPage === undefined ? '' : `${errorPage.length} characters` },
  ];
}

function verificationNote({ verify, ca }: Pick<Route['spec'], 'verify' | 'ca'>): string {
  if (verify === false) return ' (certificate not verified)';
  return ca === undefined ? '' : ' (custom CA)';
}

function forwardAuthLines({ forwardAuth: auth }: Route['spec']): string {
  if (auth === undefined) return '';
  const server = `forwardAuth to ${targetOfRoute(auth)}${auth.path ?? ''}${verificationNote(auth)}`;
  return auth.copyHeaders === undefined ? server : `${server}\ncopies ${auth.copyHeaders.join(', ')}`;
}

const headerLines = (headers: Route['spec']['headers'] = {}): string =>
  Object.entries(headers)
    .map(([name, value]) => `${name}: ${value}`)
    .join('\n');
