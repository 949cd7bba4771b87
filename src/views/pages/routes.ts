// Routes: which hosts and paths lead where, and whether anything answers there.

import type { Route } from '../../model/objects.ts';
import { readyBehind, routeProblem, type ServiceOf, targetOfRoute } from '../explain/route-state.ts';
import { span } from '../model/cells.ts';
import { refOf } from '../model/refs.ts';
import { type Column, rowsOf } from '../model/table.ts';
import type { View, ViewContext } from '../model/view.ts';
import { age, ageSeconds } from '../model/wording.ts';

export const routesView: View = {
  id: 'routes',
  title: 'Routes',
  aliases: ['route', 'rt'],
  description: 'hosts and paths, and the services that answer there',
  body: (context) => {
    const columns = columnsFor(context);
    const items = [...context.world.objects.Route.values()].sort((a, b) =>
      placeOf(a) < placeOf(b) ? -1 : 1,
    );
    const rows = rowsOf(columns, items, (one) => ({
      key: one.metadata.name,
      ref: refOf(one),
      labels: one.metadata.labels,
    }));
    return { kind: 'table', columns, rows, empty: 'no routes: list them in orion.yaml' };
  },
};

const placeOf = ({ spec }: Route): string => `${spec.host ?? '*'} ${spec.path}`;

function columnsFor({ world, now }: ViewContext): readonly Column<Route>[] {
  const serviceOf: ServiceOf = (name) => world.services.get(name);
  return [
    { title: 'HOST', cell: (one) => one.spec.host ?? '*', max: 40 },
    { title: 'PATH', cell: (one) => one.spec.path, max: 24 },
    { title: 'SERVICE', cell: (one) => targetOfRoute(one.spec), max: 32 },
    { title: 'TLS', cell: (one) => one.spec.tls, from: 70 },
    {
      title: 'READY',
      cell: (one) => String(readyBehind(one.spec, serviceOf) ?? '-'),
      sort: (one) => readyBehind(one.spec, serviceOf) ?? -1,
      align: 'right',
    },
    {
      title: 'AGE',
      cell: (one) => age(one.metadata.createdAt, now.wallMs),
      sort: (one) => ageSeconds(one.metadata.createdAt, now.wallMs),
      align: 'right',
      from: 100,
    },
    { title: 'WHY', cell: (one) => [span(routeProblem(one.spec, serviceOf) ?? '', 'bad')] },
  ];
}
