// Administrators send their tokens to the host of a route with `dashboard: true`. So a developer may not change what serves that
// host: the route or its certificate. Other routes cannot have the host (T3 of apply/route.ts).

import { coversHost } from '../../model/network/route-names.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import type { Rows } from './rows.ts';
import type { RowChange } from './view.ts';

/** Why `change` needs the role admin, or undefined. */
export function dashboardProtection(rows: Rows, { before, after }: RowChange): Reason | undefined {
  const row = [before, after].find((one) => servesDashboard(rows, one));
  return row && ['serves-dashboard', row.kind, row.metadata.name];
}

function servesDashboard(rows: Rows, row: RowChange['after']): boolean {
  if (row?.kind !== 'Certificate') return row?.kind === 'Route' && row.spec.dashboard === true;
  return dashboardHosts(rows).some((host) => row.spec.hosts.some((one) => coversHost(one, host)));
}

export const dashboardHosts = (rows: Rows): readonly string[] =>
  rows.all('route').flatMap(({ spec }) => (spec.dashboard && spec.host) ?? []);
