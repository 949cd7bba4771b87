// orion never stops the last ready replica of a service, unless a rule of stop-rules.ts requires that.
//
// S1. A stop is the first signal to a program that passes its check, whatever the state says about it.
// S2. It is the last one unless another program of its service passes its check on a reachable node, and was not given up before it.
// S3. The leader's rules apply to the entry that took the replica from its node. A lost replica is taken when its row is dropped.

import { present } from '../../../../src/lib/assert.ts';
import { limits } from '../../../../src/lib/limits.ts';
import type { Assignment } from '../../../../src/model/objects.ts';
import { isReady } from '../../../../src/model/services/replica.ts';
import type { RowChange, View } from '../../../../src/server/state/view.ts';
import { Violation } from '../../observation.ts';
import type { Program, SimBox } from '../box.ts';
import type { WholeCluster } from '../cluster.ts';
import type { AppNemesis } from './nemesis.ts';
import type { Project } from './projects.ts';
import { type Decision, type RuleName, ruleOfLeader, ruleOfNode } from './stop-rules.ts';

/** A plan may be this much older than the entry that holds it. */
const planMs = 500;
/** The leader learns of a fault within this time, even if it has to be elected first. */
const detectionMs = 2 * limits.nodeDownMs;

interface Verdict {
  readonly order: number;
  readonly rule: RuleName | undefined;
  /** For the message of a violation. */
  readonly author: string;
}

export class Stops {
  readonly #cluster: WholeCluster;
  readonly #nemesis: AppNemesis;
  readonly #projects: readonly Project[];
  /** By assignment (S3). */
  readonly #verdicts = new Map<string, Verdict>();
  /** By assignment: until when the state showed it as ready, and until when it really served. */
  readonly #shownMs = new Map<string, number>();
  readonly #servedMs = new Map<string, number>();
  /** Images of steps. */
  readonly #succeeded = new Set<string | undefined>();
  #decisions = 0;

  constructor(cluster: WholeCluster, nemesis: AppNemesis, projects: readonly Project[]) {
    this.#cluster = cluster;
    this.#nemesis = nemesis;
    this.#projects = projects;
  }

  /** Each entry once, in order. */
  changed(changes: readonly RowChange[], view: View, entry: number): void {
    const { time, situations } = this.#cluster;
    for (const { assigned } of this.#serving()) this.#servedMs.set(assigned.assignmentId, time.now);
    for (const { before } of changes)
      if (before?.kind === 'Assignment' && isReady(before)) this.#shownMs.set(before.metadata.name, time.now);
    for (const { before, after } of changes) {
      if (
        after?.kind === 'Node' &&
        before?.kind === 'Node' &&
        after.status.returnedAt !== before.status.returnedAt
      ) {
        const programs = [...this.#boxOf(after.metadata.name).programs.values()];
        if (programs.some((one) => one.isReady && this.#isLast(one)))
          situations.add('nodes that returned with the last ready replica');
      }
      if (before?.kind !== 'Assignment') continue;
      const { name } = before.metadata;
      if (after?.kind === 'Assignment' && isWanted(after)) this.#verdicts.delete(name);
      else if (!this.#verdicts.has(name)) {
        const cause = after?.kind === 'Assignment' ? after.spec.stopCause : undefined;
        const rule = ruleOfLeader(this.#decisionOn(before, view), cause);
        this.#decisions += 1;
        this.#verdicts.set(name, {
          order: this.#decisions,
          rule,
          author: `entry ${entry} (${cause ?? 'no cause'})`,
        });
      }
    }
  }

  ended({ assigned, isStopping }: Program, code: number): void {
    if (code === 0 && !isStopping) this.#succeeded.add(assigned.workload.image);
  }

  /** S1. Throws a {@link Violation}. */
  stopped(box: SimBox, program: Program): void {
    if (!program.isReady) return;
    const { time, situations } = this.#cluster;
    if (!this.#isLast(program)) return situations.add('ready replicas stopped while another served');
    const { assignmentId, service, workload } = program.assigned;
    const signal = {
      box,
      program,
      nowMs: time.now,
      isShutDown: this.#nemesis.shutDown.has(program),
      failsOver: this.#projects.some(({ name, failsOver }) => failsOver && name === workload.app),
    };
    const verdict = this.#verdicts.get(assignmentId);
    const rule = ruleOfNode(signal) ?? verdict?.rule;
    if (rule !== undefined) return situations.add(`last ready replica: ${rule}`);

    throw new Violation(
      `last ready replica: ${verdict?.author ?? 'its agent'} stops ${assignmentId} of ${service} on ${box.name}, and no rule requires that`,
    );
  }

  /** Whether no other program of its service still serves (S2). */
  #isLast(program: Program): boolean {
    const orderOf = ({ assigned }: Program): number =>
      this.#verdicts.get(assigned.assignmentId)?.order ?? Infinity;
    return !this.#serving().some(
      (one) =>
        one !== program &&
        one.assigned.service === program.assigned.service &&
        orderOf(one) >= orderOf(program),
    );
  }

  #serving(): readonly Program[] {
    return this.#cluster.agents
      .filter(({ box }) => !this.#nemesis.unreachable.has(box.name))
      .flatMap(({ box }) => Array.from(box.programs.values()))
      .filter((program) => program.isReady && !program.isStopping);
  }

  #decisionOn(row: Assignment, view: View): Decision {
    const nowMs = this.#cluster.time.now;
    const service = view.services.get(row.spec.service);
    const isCover = (other: Assignment): boolean => {
      const { name } = other.metadata;
      const isShown = isReady(other) || nowMs - (this.#shownMs.get(name) ?? -Infinity) < planMs;
      const hasServed = nowMs - (this.#servedMs.get(name) ?? -Infinity) < detectionMs;
      return name !== row.metadata.name && isWanted(other) && isShown && hasServed;
    };
    return {
      row,
      service: service?.metadata.uid === row.spec.serviceUid ? service : undefined,
      view,
      nowMs,
      boxOf: (node) => this.#boxOf(node),
      hasSucceeded: ({ image }) => this.#succeeded.has(image),
      hasCover: view.assignmentsOfService(row.spec.service).some(isCover),
    };
  }

  #boxOf(node: string): SimBox {
    return present(
      this.#cluster.agents.find(({ box }) => box.name === node),
      'the node exists',
    ).box;
  }
}

const isWanted = ({ spec }: Assignment): boolean => spec.desired === 'running' && spec.evicted !== true;
