// Reads of volumes and repositories include what only the leader's memory has, so followers forward them.
// Any peer adds to a backup target whether the recovery sheet is current, which takes secrets that not every role may list.
// Likewise, it adds to the newest backup of the state whether that is enough for the later backups of volumes.

import type { FastifyRequest } from 'fastify';
import { type TableName, tableOf } from '../../../model/kinds.ts';
import type { Backup, BackupTarget } from '../../../model/objects.ts';
import { sheetProblem } from '../../../model/volumes/recovery-sheet.ts';
import type { ObjectRow } from '../../state/row.ts';
import type { View } from '../../state/view.ts';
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

/** `row` itself, unless it is a current row with a live status. */
export function withLive(context: ApiContext, request: FastifyRequest, row: ObjectRow): ObjectRow {
  const live =
    row.kind === 'BackupTarget'
      ? withSheetProblem(row, context.unredactedView)
      : row.kind === 'Backup'
        ? withCoverage(row, context)
        : withReports(context, request, row);
  // The ETag is the version of the row, which does not change with the live status.
  if (live !== row) delete request.headers['if-none-match'];
  return live;
}

function withReports(
  { controlPlane, viewOf, ports }: ApiContext,
  request: FastifyRequest,
  row: ObjectRow,
): ObjectRow {
  if (row.kind !== 'Volume' && row.kind !== 'Repository') return row;
  const view = viewOf(request.raw);
  const { name } = row.metadata;
  if (row !== view.table(tableOf(row)).get(name) || controlPlane.controlTerm() === undefined) return row;
  return row.kind === 'Volume'
    ? ports.addVolumeReports(row, view)
    : { ...row, status: { ...row.status, poll: ports.lastPoll(name) } };
}

function withCoverage(backup: Backup, { unredactedView: view, ports }: ApiContext): Backup {
  const isCurrent = backup.status.isNewest && backup === view.table('backup').get(backup.metadata.name);
  return isCurrent && ports.coversLaterVolumes(view)
    ? { ...backup, status: { ...backup.status, coversLaterVolumes: true } }
    : backup;
}

function withSheetProblem(target: BackupTarget, view: View): BackupTarget {
  const targets = [...view.table('backupTarget').values()];
  if (!targets.includes(target)) return target;
  const problem = sheetProblem({
    clusterId: view.clusterId,
    targets,
    secrets: view.table('secret').values(),
  });
  return problem === undefined ? target : { ...target, status: { ...target.status, sheetProblem: problem } };
}
