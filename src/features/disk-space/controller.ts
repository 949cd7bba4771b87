// Compares the free space that agents report with the conditions of their nodes. Only a change enters the log, and a node without a
// report keeps its condition.

import type { Node } from '../../model/objects.ts';
import { mebibytes } from '../../model/quantity.ts';
import { diskProblem } from '../../model/scheduling/node.ts';
import type { Disk } from '../../protocol/agent/usage.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { View } from '../../server/state/view.ts';
import { diskLimits } from './limits.ts';
import type { DiskCommand } from './schema.ts';

interface DiskControllerOptions {
  readonly view: Pick<View, 'nodes'>;
  readonly diskOf: (node: string) => Disk | undefined;
  readonly propose: (term: number, command: DiskCommand) => Promise<unknown>;
  readonly onError: (error: unknown) => void;
}

export class DiskController extends LeaderLoop {
  readonly #options: DiskControllerOptions;

  constructor(options: DiskControllerOptions) {
    super(options.onError);
    this.#options = options;
  }

  protected next(term: number): (() => Promise<unknown>) | undefined {
    const { view, diskOf, propose } = this.#options;
    for (const node of view.nodes.values()) {
      const { name } = node.metadata;
      const disk = diskOf(name);
      const change = disk && changeOf(node, disk);
      if (change !== undefined)
        return () => propose(term, { kind: 'node.disk', fence: { term }, node: name, ...change });
    }
    return undefined;
  }
}

function changeOf(
  node: Node,
  { size, used, free = size - used }: Disk,
): Pick<DiskCommand, 'problem'> | undefined {
  const fullBytes = Math.min(diskLimits.fullBytes, size * diskLimits.fullShare);
  const neededBytes = Math.ceil(fullBytes * diskLimits.recoveryFactor);
  if (diskProblem(node) !== undefined) return free >= neededBytes ? {} : undefined;
  if (free >= fullBytes) return undefined;
  return {
    problem: `its disk is full: it gets no new work until ${mebibytes(neededBytes)} are free in its data directory`,
  };
}
