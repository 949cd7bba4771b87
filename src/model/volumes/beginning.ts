// Checks whether a move, a restore or an import (operations.ts) can begin. Apply refuses an operation with
// this result, and the planners ask first, so that they suggest only what would be accepted.

import { obstacleInHolds } from '../holds/admission.ts';
import { scopeOfVolumes } from '../holds/scope.ts';
import {
  type OperationIntent,
  obstacleAtSource,
  obstacleOnNode,
  obstacleToOperation,
  type OperationRows,
} from './operations.ts';

/** Why the operation cannot begin. `own`: its id if its volumes have it already, or that of the undo for which it restores. */
export function obstacleToBegin(
  intent: OperationIntent,
  rows: OperationRows,
  own?: string,
): string | undefined {
  const isMove = intent.kind === 'move';
  return (
    obstacleInHolds(isMove ? 'move' : 'restore', scopeOfVolumes(intent.volumes, rows), own) ??
    (isMove ? obstacleAtSource(intent.volumes, rows) : undefined) ??
    obstacleOnNode(intent.to, rows) ??
    obstacleToOperation(intent, rows)
  );
}
