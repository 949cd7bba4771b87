// Reads of volumes include what only the leader's memory has, so followers forward them.

import type { FastifyRequest } from 'fastify';
import { withLiveStatus } from '../../control/volumes/live-status.ts';
import type { ObjectRow } from '../../state/row.ts';
import type { ApiContext } from '../context.ts';
import { forwardedHeader } from '../pass-on.ts';

/** Whether the leader has more to say about volumes, and can be asked. A stale read is always served locally. */
export function needsLeader({ controlPlane }: ApiContext, request: FastifyRequest): boolean {
  const { consistency } = request.query as { readonly consistency?: string };
  const mayForward = consistency === undefined && request.headers[forwardedHeader] === undefined;
  const isFollower = controlPlane.controlTerm() === undefined && controlPlane.leaderApi() !== undefined;
  return mayForward && isFollower && controlPlane.view.table('volume').size > 0;
}

/** `row` itself, unless it is the current row of a volume on the leader. */
export function withLive(
  { controlPlane, volumes: states }: ApiContext,
  request: FastifyRequest,
  row: ObjectRow,
): ObjectRow {
  const { view } = controlPlane;
  const isCurrent = row.kind === 'Volume' && row === view.table('volume').get(row.metadata.name);
  if (!isCurrent || controlPlane.controlTerm() === undefined) return row;
  const live = withLiveStatus(row, { view, states });
  // The ETag is the version of the row, which does not change with the live status.
  if (live !== row) delete request.headers['if-none-match'];
  return live;
}
