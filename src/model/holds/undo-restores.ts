// The ids of the restores that an undo begins: UNDO_ID.ATTEMPT. Each attempt needs an id of its own, and this
// form is stored, so it never changes.

export const restoreIdOf = (undoId: string, attempt: number): string => `${undoId}.${attempt}`;

/** The number of the attempt, from 1. Undefined unless the undo has begun that restore. */
export const restoreAttemptNumber = (undoId: string, restoreId: string): number | undefined =>
  restoreId.startsWith(`${undoId}.`) ? Number(restoreId.slice(undoId.length + 1)) : undefined;
