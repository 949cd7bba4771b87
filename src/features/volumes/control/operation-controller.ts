// Drives moves, restores and imports on the leader. It asks operation-steps.ts for the next command of each
// operation, and proposes it. It also begins the moves of drains (evacuation.ts).
// Owns: the time of each step, the fetches of images, and the backoff of drains, within one term.
//
// C1. Each applied change and each report of an agent is evaluated at once, so the downtime has no polling
//     delay in it.
// C2. A new leader continues an operation whose users still run. It ends any other, because it cannot know
//     for how long they have been stopped.
// C3. A move ends if one of its users changes.
// C4. A draining node moves one group at a time. After a failure that group waits with backoff, and then
//     tries the next target.

import { backoffMs } from '../../../lib/backoff.ts';
import { isOrionError, OrionError, passingCodes } from '../../../lib/errors.ts';
import { verdictUnder } from '../../../model/holds/admission.ts';
import { holdOfVolume } from '../../../model/holds/hold.ts';
import type { Node, Service } from '../../../model/objects.ts';
import type { Evacuation, OperationStep } from '../../../model/volumes/operation-commands.ts';
import { usersOf } from '../../../model/volumes/operations.ts';
import type { Moving } from '../../../server/control/drains.ts';
import type { Controller, Propose } from '../../../server/control/leader-loop.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import type { RowChange, View } from '../../../server/state/view.ts';
import { operationLimits } from '../limits.ts';
import { failedMoveOf, groupsOn, planEvacuation, rankedTargets } from './evacuation.ts';
import {
  type OperationFacts,
  progressFingerprint,
  type ActiveOperation,
  nextOperationStep,
} from './operation-steps.ts';
import type { SpaceFacts } from './space.ts';
import { type FetchImage, VersionImages } from './version-images.ts';

export interface OperationControllerOptions extends SpaceFacts {
  readonly propose: Propose;
  readonly fetchImage: FetchImage;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  readonly onError: (error: unknown) => void;
}

/** What this leader has seen of an operation. */
interface Watch {
  /** The move ends if this changes (C3). */
  readonly users: string;
  readonly images: VersionImages;
  step: ActiveOperation['step'];
  stepSinceMs: number;
  progress: string;
  progressMs: number;
}

interface Backoff {
  /** Of the last failed move. */
  readonly id: string;
  readonly failures: number;
  readonly untilMs: number;
}

interface Run {
  readonly term: number;
  /** The operations that an earlier leader began (C2). */
  readonly inherited: ReadonlySet<string>;
  /** By the id of the operation. */
  readonly watches: Map<string, Watch>;
  /** By draining node, then by the uid of a group's first volume. */
  readonly backoffs: Map<string, Map<string, Backoff>>;
  /** Ids of operations, and names of draining nodes, with a command in flight. */
  readonly inFlight: Set<string>;
  isScheduled: boolean;
}

export class OperationController implements Controller {
  readonly #options: OperationControllerOptions;
  readonly #observed: OperationFacts;
  #run: Run | undefined;

  constructor(options: OperationControllerOptions) {
    this.#options = options;
    this.#observed = { rows: rowsOf(options.view), stateOf: (node) => options.states.current.get(node) };
    options.states.onChange(() => this.#maybeWake());
  }

  start(term: number): void {
    this.stop();
    const stopped = operationsIn(this.#options.view).filter(({ step }) => step !== 'preparing');
    this.#run = {
      term,
      inherited: new Set(stopped.map(({ id }) => id)),
      watches: new Map(),
      backoffs: new Map(),
      inFlight: new Set(),
      isScheduled: false,
    };
  }

  stop(): void {
    for (const { images } of this.#run?.watches.values() ?? []) images.close();
    this.#run = undefined;
  }

  onChanges(changes: readonly RowChange[]): void {
    if (changes.some(({ after }) => after?.kind === 'Volume')) this.#wake();
    else this.#maybeWake();
  }

  tick(): void {
    const run = this.#run;
    if (run === undefined) return;
    this.#continueOperations(run);
    for (const node of this.#options.view.nodes.values()) {
      if (node.spec.drain === undefined) run.backoffs.delete(node.metadata.name);
      else this.#maybeEvacuate(run, node);
    }
  }

  #maybeWake(): void {
    if (this.#run !== undefined && this.#run.watches.size > 0) this.#wake();
  }

  /** Evaluates the operations without waiting for the next tick (C1). */
  #wake(): void {
    const run = this.#run;
    if (run === undefined || run.isScheduled) return;
    run.isScheduled = true;
    queueMicrotask(() => {
      run.isScheduled = false;
      if (this.#run === run) this.#continueOperations(run);
    });
  }

  #continueOperations(run: Run): void {
    const operations = operationsIn(this.#options.view);
    for (const [id, { images }] of run.watches) {
      if (operations.some((one) => one.id === id)) continue;
      images.close();
      run.watches.delete(id);
    }
    for (const running of operations) {
      const step = run.inFlight.has(running.id) ? undefined : this.#nextStep(run, running);
      if (step !== undefined) void this.#propose(run, running.id, step);
    }
  }

  #nextStep(run: Run, running: ActiveOperation): OperationStep | undefined {
    const { id, step, volumes } = running;
    const abort = { kind: 'volume.abort', name: volumes[0].metadata.name, id } as const;
    if (run.inherited.has(id)) return { ...abort, error: 'the leader changed' }; // C2
    const nowMs = this.#options.nowMs();
    const users = JSON.stringify(usersOf(volumes, this.#observed.rows).map(userFingerprint));
    const progress = progressFingerprint(running, this.#observed);
    const watch = run.watches.get(id) ?? {
      users,
      images: new VersionImages(running, this.#options, () => this.#wake()),
      step,
      stepSinceMs: nowMs,
      progress,
      progressMs: nowMs,
    };
    run.watches.set(id, watch);
    if (users !== watch.users && verdictUnder(holdOfVolume(volumes[0]), 'edit') === 'preempt')
      return { ...abort, error: 'a service or job that uses it was changed meanwhile' }; // C3
    if (step !== watch.step) watch.stepSinceMs = nowMs;
    const images = watch.images.advance();
    // The agent ends a pull that makes no progress.
    if (step !== watch.step || progress !== watch.progress || images === 'fetching') watch.progressMs = nowMs;
    Object.assign(watch, { step, progress });
    const elapsed = { inStepMs: nowMs - watch.stepSinceMs, sinceProgressMs: nowMs - watch.progressMs };
    return nextOperationStep(running, this.#observed, { ...elapsed, images });
  }

  /** Begins the next move of a draining node, unless one is running (C4). */
  #maybeEvacuate(run: Run, node: Node): void {
    const { view, states, nowMs } = this.#options;
    const { name } = node.metadata;
    if (run.inFlight.has(name) || !states.current.has(name)) return;
    const groups = groupsOn(node, view);
    if (groups.flat().some(({ status }) => status.operation?.isForDrain === true)) return;
    for (const volumes of groups) {
      const { failures = 0, untilMs = -Infinity } = this.#backoffOf(run, volumes, node) ?? {};
      const outlook = untilMs > nowMs() ? undefined : planEvacuation(volumes, node, view);
      if (outlook?.kind !== 'movable') continue;
      const to = rankedTargets(outlook.targets, volumes, this.#options)[failures % outlook.targets.length];
      if (to === undefined) continue;
      return void this.#propose(run, name, { kind: 'volume.evacuate', name: volumes[0].metadata.name, to });
    }
  }

  #backoffOf(run: Run, volumes: Moving, node: Node): Backoff | undefined {
    const failed = failedMoveOf(volumes, node);
    if (failed === undefined) return undefined;
    const backoffs = run.backoffs.get(node.metadata.name) ?? new Map<string, Backoff>();
    run.backoffs.set(node.metadata.name, backoffs);
    const { uid } = volumes[0].metadata;
    const { id, failures = 0 } = backoffs.get(uid) ?? {};
    if (id !== failed.id) {
      const untilMs = this.#options.nowMs() + backoffMs(failures, 1, operationLimits.drainBackoff);
      backoffs.set(uid, { id: failed.id, failures: failures + 1, untilMs });
    }
    return backoffs.get(uid);
  }

  /** A command that is refused or lost is planned again at the next tick. */
  async #propose(run: Run, key: string, command: OperationStep | Evacuation): Promise<void> {
    const { propose, onError } = this.#options;
    run.inFlight.add(key);
    try {
      const { result } = await propose(run.term, { ...command, fence: { term: run.term } });
      if (result.kind !== 'refused') this.#wake();
      else if (result.code !== 'STALE') onError(new OrionError(result.code, result.message));
    } catch (error) {
      if (!isOrionError(error, ...passingCodes)) onError(error);
    } finally {
      run.inFlight.delete(key);
    }
  }
}

function operationsIn(view: View): readonly ActiveOperation[] {
  const operations = new Map<string, ActiveOperation>();
  for (const volume of view.table('volume').values()) {
    const { operation } = volume.status;
    if (operation === undefined) continue;
    const others = operations.get(operation.id)?.volumes;
    operations.set(operation.id, {
      ...operation,
      volumes: others === undefined ? [volume] : [...others, volume],
    });
  }
  return [...operations.values()];
}

/** Differs from an earlier value if the service was changed since (C3). Autoscaling does not count. */
const userFingerprint = ({ metadata, spec, status }: Service): readonly unknown[] => [
  metadata.uid,
  status.revision,
  spec.scale === undefined ? metadata.generation : spec.stopped,
];
