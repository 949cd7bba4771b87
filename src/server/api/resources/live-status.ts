// Reads of volumes and repositories include what only the leader's memory has, so followers forward them.

import type { FastifyRequest } from 'fastify';
import { type TableName, tableOf } from '../../../model/kinds.ts';
import type { ObjectRow } from '../../state/row.ts';
import type { ApiContext } from '../context.ts';
import { forwardedHeader } from '../pass-on.ts';

/** Whether the leader has more to say about the rows of `table`, and can be asked. A stale read is always served locally. */
export function needsLeader(
  { controlPlane, viewOf }: ApiContext,
  request: FastifyRequest,
  table: TableName,
): boolean {
  const { consistency } = request.query as { readonly consistency?: string };
  const mayForward = consistency === undefined && request.headers[forwardedHeader] === undefined;
  const isFollower = controlPlane.controlTerm() === undefined && controlPlane.leaderApi() !== undefined;
  return mayForward && isFollower && viewOf(request.raw).table(table).size > 0;
}

/** `row` itself, unless it is the current row of a volume or repository on the leader. */
export function withLive(
  { controlPlane, viewOf, ports }: ApiContext,
  request: FastifyRequest,
  row: ObjectRow,
): ObjectRow {
  if (row.kind !== 'Volume' && row.kind !== 'Repository') return row;
  const view = viewOf(request.raw);
  const { name } = row.metadata;
  if (row !== view.table(tableOf(row)).get(name) || controlPlane.controlTerm() === undefined) return row;
  const live =
    row.kind === 'Volume'
      ? ports.addVolumeReports(row, view)
      : { ...row, status: { ...row.status, poll: ports.lastPoll(name) } };
  // The ETag is the version of the row, which does not change with the live status.
  if (live !== row) delete request.headers['if-none-match'];
  return live;
}
