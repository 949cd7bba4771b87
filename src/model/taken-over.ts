// The nodes that `orion cluster takeover` has given up. Loads without zod.

import type { Node } from './objects.ts';

/** Of the condition `Ready`. It lasts until the node registers again. */
export const takenOverReason = 'TakenOver';

/** Whether a user has confirmed that the machine of `node` is off. */
export const isTakenOver = ({ status }: Node): boolean =>
  status.conditions.some(({ type, reason }) => type === 'Ready' && reason === takenOverReason);

export const returnHint = (node: string): string =>
  `to bring it back or replace it, run the line of \`orion cluster invite\` there; \`orion node remove ${node} --force\` gives it up`;
