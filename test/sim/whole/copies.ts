// What may run at the same time, as the boxes of a simulation show it, whatever the cluster believes.
//
// C1. Of a recreated service one revision runs, and each replica once.
// C2. Of a service whose replicas are apart, a node runs one.
// C3. A replica that was left behind on a node that the cluster gave up may run, and start again, beside those of other nodes; unless
//     it has `onIsolation: stop`, or the cluster has taken it back. On its own node it always counts.
// C4. An attempt of a run starts once, and runs of the jobs `forbid` and `replace` never overlap.

import { present } from '../../../src/lib/assert.ts';
import { isLive } from '../../../src/model/services/replica.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { RowChange } from '../../../src/server/state/view.ts';
import { Violation } from '../observation.ts';
import type { Program, SimBox } from './box.ts';

export class Copies {
  readonly #boxes: readonly SimBox[];
  /** By node: the entry that gave it up last. */
  readonly #givenUp = new Map<string, number>();
  /** By assignment: the entry that placed it, or took it back. */
  readonly #placed = new Map<string, number>();
  /** By assignment, as the state has it: a revert takes over what runs the same. */
  readonly #revisions = new Map<string, number>();

  /** Run, task and number of each attempt that has started. */
  readonly #attempts = new Set<string>();

  constructor(boxes: readonly SimBox[]) {
    this.#boxes = boxes;
  }

  /** Entry `index` was applied somewhere. */
  changed(index: number, changes: readonly RowChange[]): void {
    for (const { before, after } of changes) {
      if (after?.kind === 'Assignment') {
        this.#revisions.set(after.metadata.name, after.spec.revision);
        const wasLost = before?.kind === 'Assignment' && before.status.state === 'lost';
        if (before === undefined || (wasLost && isLive(after))) this.#placed.set(after.metadata.name, index);
      }
      if (after?.kind !== 'Node' || after.status.state !== 'down') continue;
      if (before?.kind === 'Node' && before.status.state === 'down') continue;
      const { name } = after.metadata;
      this.#givenUp.set(name, Math.max(index, this.#givenUp.get(name) ?? 0));
    }
  }

  /** `program` has just been started. Throws a {@link Violation}. */
  started(box: SimBox, program: Program): void {
    const { service } = program.assigned;
    const others = this.#boxes.flatMap((other) =>
      [...other.programs.values()]
        .filter((one) => one !== program && one.assigned.service === service)
        .filter((one) => other === box || !(this.#isLeft(box, program) || this.#isLeft(other, one)))
        .map((one) => ({ box: other, assigned: one.assigned })),
    );
    const { index, assignmentId } = program.assigned;
    const revision = this.#revisionOf(program.assigned);
    const what = `${assignmentId} (${index}@${revision}) starts on ${box.name}`;
    const { run } = program.assigned.workload;
    if (run !== undefined) {
      const attempt = `${run.name} ${index} ${revision}`;
      if (this.#attempts.has(attempt)) throw new Violation(`attempts: ${what} a second time`);
      this.#attempts.add(attempt);
      if (service !== 'job/allow' && others.length > 0)
        throw new Violation(`overlap: ${what} beside ${others[0]?.assigned.assignmentId}`);
    }
    if (service === 'shard') {
      const beside = others.find((other) => other.box === box);
      if (beside !== undefined) throw new Violation(`apart: ${what} beside ${beside.assigned.assignmentId}`);
    }
    if (service === 'db') {
      const other = others.find(
        ({ assigned }) => assigned.index === index || this.#revisionOf(assigned) !== revision,
      );
      if (other === undefined) return;
      throw new Violation(`recreate: ${what} while ${other.assigned.assignmentId} runs on ${other.box.name}`);
    }
  }

  #revisionOf({ assignmentId, revision }: Assigned): number {
    return this.#revisions.get(assignmentId) ?? revision;
  }

  /** Whether the replica was left on a node that the cluster gave up, and so may run next to its successor (C3). */
  #isLeft({ name }: SimBox, { assigned }: Program): boolean {
    const placed = present(this.#placed.get(assigned.assignmentId), 'what runs was placed by an entry');
    return assigned.onIsolation !== 'stop' && placed < (this.#givenUp.get(name) ?? 0);
  }
}
