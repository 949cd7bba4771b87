// Describes the drain of a node: the remaining replicas, their obstacles and the deadline.

import type { Node } from '../../model/objects.ts';
import { drainedType, partsOfDrain } from '../../model/scheduling/node.ts';
import { untilText } from '../text.ts';

interface DrainText {
  /** `2 replicas are left` */
  readonly left: string;
  /** `web 0: no other node takes it` */
  readonly obstacles: readonly string[];
  /** `remaining replicas stop in 8m`; empty without a deadline. */
  readonly deadline: string;
}

/** Undefined while `node` is not drained. */
export function drainText({ spec, status }: Node, wallMs: number): DrainText | undefined {
  if (spec.drain === undefined) return undefined;
  const { deadline } = spec.drain;
  const drained = status.conditions.find(({ type }) => type === drainedType);
  const [left = 'starting', ...obstacles] = drained === undefined ? [] : partsOfDrain(drained.message);
  const isOver = drained?.status === 'True' || deadline === undefined;
  return {
    left,
    obstacles,
    deadline: isOver ? '' : `remaining replicas stop ${untilText(deadline, wallMs)}`,
  };
}
