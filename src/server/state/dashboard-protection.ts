// Administrators send their tokens to the host of a route with `dashboard: true`. So a developer may not change what serves that
// host: the route or its certificate. Other routes cannot have the host (T3 of apply/route.ts).

import { coversHost } from '../../model/network/route-names.ts';
import type { Rows } from './rows.ts';
import type { RowChange } from './view.ts';

/** Why `change` needs the role admin, or undefined. */
export function dashboardProtection(rows: Rows, { before, after }: RowChange): string | undefined {
  const subject = subjectOf(rows, before) ?? subjectOf(rows, after);
  return (
    subject &&
    `${subject} the dashboard, which receives the tokens of administrators. This needs the role admin.`
  );
}

function subjectOf(rows: Rows, row: RowChange['after']): string | undefined {
  switch (row?.kind) {
    case 'Route':
      return row.spec.dashboard && `The route "${row.metadata.name}" serves`;
    case 'Certificate': {
      const covers = dashboardHosts(rows).some((host) => row.spec.hosts.some((one) => coversHost(one, host)));
      return covers ? `The certificate "${row.metadata.name}" is valid for` : undefined;
    }
    default:
      return undefined;
  }
}

const dashboardHosts = (rows: Rows): readonly string[] =>
  rows.all('route').flatMap(({ spec }) => (spec.dashboard && spec.host) ?? []);
