// Outcomes of users' writes: one write, as after a 504 (`GET /api/operations/:id`), or all, newest first (`GET
// /api/audit`).

import { OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import type { OperationRow } from '../../../model/records.ts';
import { renderReason } from '../../../model/refusals/reason.ts';
import type { AuditResponse, OperationView } from '../../../protocol/api/operations.ts';
import { sendJson } from '../context.ts';
import { handle, type Handler } from '../handle.ts';
import { apiLimits } from '../limits.ts';
import { count } from '../request.ts';
import { operationSpec } from '../spec/objects.ts';
import { sendItems } from './list-text.ts';

export const operationRoutes: readonly Handler[] = [
  handle(operationSpec.get, async ({ reply, params, readView }) => {
    const view = await readView();
    const row = view.operation(params.id);
    if (row === undefined) {
      const known = `the last ${limits.operationsMax} writes are remembered`;
      throw new OrionError(
        'NOT_FOUND',
        `No operation with this id has been applied or rejected yet: ${known}.`,
      );
    }
    return sendJson(reply, 200, operationView(row));
  }),

  handle(operationSpec.audit, async ({ context, reply, readView, readQuery }) => {
    const query = readQuery();
    const limit = count(query, 'limit', apiLimits.auditPageMax, apiLimits.auditPage, 1);
    const below = query.continue === undefined ? Number.POSITIVE_INFINITY : indexOf(query.continue);
    const view = await readView();
    const items = view.operationsBefore(below, limit).map(operationView);
    const last = items.at(-1);
    const remaining = last === undefined ? 0 : view.operationCountBefore(last.index);
    const page: Omit<AuditResponse, 'items'> = {
      resourceVersion: String(view.appliedIndex),
      ...(last !== undefined && remaining > 0 && { continue: String(last.index), remaining }),
    };
    return sendItems({ context, reply }, items, page);
  }),
];

function operationView({ kind: _kind, reason, ...row }: OperationRow): OperationView {
  if (row.code === 'OK') return { ...row, state: 'applied' };
  return { ...row, message: row.message ?? renderReason(reason), state: 'refused' };
}

/** The `continue` of the previous page. Operations are never written in between: the log index is enough. */
function indexOf(token: string): number {
  if (/^\d{1,15}$/.test(token)) return Number(token);
  throw new OrionError('MALFORMED', '"continue" must be the value returned with the previous page.');
}
