// The ids of the restores that an undo begins. Each attempt needs an id of its own, which the log has had in this form since level 4.

export const restoreIdOf = (undoId: string, attempt: number): string => `${undoId}.${attempt}`;

/** The number of the attempt, from 1. Undefined unless the undo has begun that restore. */
export const attemptOf = (undoId: string, restoreId: string): number | undefined =>
  restoreId.startsWith(`${undoId}.`) ? Number(restoreId.slice(undoId.length + 1)) : undefined;
