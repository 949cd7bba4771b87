// The machine of a simulated node: the programs that run on it, whether or not an agent does. Owns: their lives, and the guards that end
// them with the lease of the node. Does not own: which ones shall run (SimSupervisor).
//
// B1. A program does what its version says: `good` serves soon, `slow` after seconds, `deaf` never, `crashing` ends soon after each
//     start, and `unpullable` has no image. An attempt of a job and a `good` step succeed soon.
// B2. A guard ends a program with `onIsolation: stop` once the lease is over, also while no agent runs (agent/replicas/lease.ts).

import { type LeaseStage, leaseStageOf } from '../../../agent/replicas/lease-stages.ts';
import type { Status } from '../../../agent/replicas/status.ts';
import type { Handle } from '../../../agent/runtimes/runtime.ts';
import { defaultTiming } from '../../../agent/timing.ts';
import { present } from '../../../src/lib/assert.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import type { Workload } from '../../../src/model/objects.ts';
import { isStep } from '../../../src/model/services/dependencies.ts';
import { startSecondsDefault } from '../../../src/model/services/health.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { drawFrom } from '../faults.ts';
import type { VirtualTime } from '../virtual-time.ts';
import { type Version, versionOf } from './workload.ts';

const serveMs = { from: 50, to: 900 };
const slowServeMs = { from: 4_000, to: 9_000 };
const pullMs = { from: 100, to: 2_000 };
const crashMs = { from: 20, to: 1_500 };
/** From a signal to the end. */
const endMs = { from: 5, to: 600 };
/** Between two looks of a guard. */
const guardMs = 250;

export interface Program {
  readonly handle: Handle;
  assigned: Assigned;
  /** Passes its check. */
  isReady: boolean;
  /** Has passed it once. */
  wasReady: boolean;
  /** A container that has used up its start period. */
  isOverdue: boolean;
  /** When it last began to pass. */
  readyMs: number;
  /** An agent or a guard has signalled it. */
  isStopping: boolean;
}

/** Sees what really happens on a machine, also while no agent runs. */
export interface BoxWitness {
  onStart(box: SimBox, program: Program): void;
  /** Before its first signal takes effect. */
  onStop?(box: SimBox, program: Program): void;
  onEnd?(program: Program, code: number): void;
}

/** Hears of what happens to programs. */
export interface ProgramWatch {
  onEnd(program: Program): void;
  onHealth(program: Program): void;
}

export class SimBox {
  readonly name: string;
  /** By assignment. */
  readonly programs = new Map<string, Program>();
  /** The agent that runs; none hears while it does not. */
  watch: ProgramWatch | undefined;
  /** The leader has what the agent sent at this moment. */
  heardMs = 0;
  /** By assignment: `heardMs` when it left the set (I5 of agent/replicas/lease.ts). */
  readonly lastRenewals = new Map<string, number>();
  /** Its programs end only by SIGKILL. */
  ignoresSignals = false;
  /** How wrong its date is. */
  clockAheadMs = 0;
  readonly #time: VirtualTime;
  readonly #prng: Prng;
  readonly #witness: BoxWitness;
  /** Assignments that have had a program. */
  readonly everStarted = new Set<string>();
  /** By image: when its pull ends. */
  readonly #pulls = new Map<string, number>();
  /** How programs ended, as far as it was recorded. */
  readonly #codes = new Map<string, number>();
  #started = 0;
  #boots = 1;

  constructor(options: {
    readonly name: string;
    readonly time: VirtualTime;
    readonly prng: Prng;
    readonly witness: BoxWitness;
  }) {
    this.name = options.name;
    this.#time = options.time;
    this.#prng = options.prng;
    this.#witness = options.witness;
  }

  /** Begins to pull the image, if there is one, and says how far that is. */
  pull(workload: Pick<Workload, 'image' | 'args'>): 'pulling' | 'done' | 'failed' {
    const { image } = workload;
    if (image === undefined) return 'done';
    const endMs = this.#pulls.get(image) ?? this.#time.now + drawFrom(this.#prng, pullMs);
    this.#pulls.set(image, endMs);
    if (this.#time.now < endMs) return 'pulling';
    return versionOf(workload) === 'unpullable' ? 'failed' : 'done';
  }

  /** As `pull`, for a replica that is about to start. */
  obtain(assigned: Assigned): 'pulling' | 'done' | 'failed' {
    return this.pull(assigned.workload);
  }

  /** What the runtime adds to the status of a replica. */
  reportOf({ assignmentId, workload }: Assigned): Partial<Status> {
    const hasContainer = workload.image !== undefined && this.everStarted.has(assignmentId);
    return hasContainer ? { data: { mounts: [], imageVolumes: [] } } : {};
  }

  hasImage(workload: Pick<Workload, 'image' | 'args'>): boolean {
    return this.#pulls.has(workload.image ?? '') && this.pull(workload) === 'done';
  }

  start(assigned: Assigned): Program {
    this.#started += 1;
    this.everStarted.add(assigned.assignmentId);
    const handle = { pid: this.#started, startTime: String(this.#time.now), bootId: String(this.#boots) };
    const program: Program = {
      handle,
      assigned,
      isReady: false,
      wasReady: false,
      isOverdue: false,
      readyMs: 0,
      isStopping: false,
    };
    this.programs.set(assigned.assignmentId, program);
    this.#codes.delete(assigned.assignmentId);
    const version = this.begin(assigned);
    if (version === 'crashing')
      this.#after(program, drawFrom(this.#prng, crashMs), () => this.#end(program, 1));
    if (assigned.workload.run !== undefined || (isStep(assigned.workload) && version === 'good')) {
      this.#after(program, drawFrom(this.#prng, crashMs), () => this.#end(program, 0));
    } else if (version === 'good' || version === 'slow') {
      const ms = drawFrom(this.#prng, version === 'slow' ? slowServeMs : serveMs);
      this.#after(program, ms, () => this.#setReady(program, true));
    }
    if (assigned.workload.image !== undefined && version === 'deaf') {
      this.#after(program, startSecondsDefault * 1_000, () => {
        program.isOverdue = true;
        this.watch?.onHealth(program);
      });
    }
    if (assigned.onIsolation === 'stop') this.#guard(program);
    this.#witness.onStart(this, program);
    return program;
  }

  /** A program that runs gets or loses `onIsolation: stop`, or gets another lease. */
  isolate({ assignmentId, onIsolation, leaseSeconds }: Assigned): void {
    const program = this.programs.get(assignmentId);
    if (program === undefined) return;
    if (program.assigned.onIsolation !== onIsolation) this.#guard(program);
    program.assigned = { ...program.assigned, onIsolation, leaseSeconds };
  }

  stageOf(assigned: Assigned): LeaseStage {
    const silentMs = this.#time.now - (this.lastRenewals.get(assigned.assignmentId) ?? this.heardMs);
    return leaseStageOf(assigned, silentMs, defaultTiming.lease);
  }

  signal({ assignmentId }: Assigned, { pid }: Handle, signal: NodeJS.Signals): void {
    const program = this.programs.get(assignmentId);
    if (program?.handle.pid !== pid) return;
    this.#onSignal(program);
    if (signal === 'SIGKILL') return this.#end(program, 137);
    if (this.ignoresSignals) return;
    this.#after(program, drawFrom(this.#prng, endMs), () => this.#end(program, 0));
  }

  /** The last recorded end. */
  codeOf(assignmentId: string): number | undefined {
    return this.#codes.get(assignmentId);
  }

  /** One of its programs fails its check for so long; false if none serves. */
  failCheck(ms: number): boolean {
    const serving = [...this.programs.values()].filter(({ isReady }) => isReady);
    if (serving.length === 0) return false;
    const program = present(serving[this.#prng.int({ from: 0, to: serving.length })], 'one of them');
    this.#setReady(program, false);
    this.#after(program, ms, () => this.#setReady(program, true));
    return true;
  }

  losePower(): void {
    this.programs.clear();
    this.#codes.clear();
    this.#boots += 1;
    this.heardMs = -Infinity;
  }

  /** Does what a program does first, and returns how it goes on (B1). */
  protected begin({ workload }: Assigned): Version {
    return versionOf(workload);
  }

  /** Ends a program with `onIsolation: stop` once its lease is over (B2). */
  #guard(program: Program): void {
    this.#after(program, guardMs, () => {
      if (program.assigned.onIsolation !== 'stop') return;
      if (this.stageOf(program.assigned) !== 'ended') return this.#guard(program);
      this.#onSignal(program);
      this.#end(program, 137);
    });
  }

  #onSignal(program: Program): void {
    if (!program.isStopping) this.#witness.onStop?.(this, program);
    program.isStopping = true;
  }

  #setReady(program: Program, isReady: boolean): void {
    program.isReady = isReady;
    program.wasReady ||= isReady;
    if (isReady) program.readyMs = this.#time.now;
    this.watch?.onHealth(program);
  }

  #end(program: Program, code: number): void {
    const { assignmentId } = program.assigned;
    this.programs.delete(assignmentId);
    this.#codes.set(assignmentId, code);
    this.#witness.onEnd?.(program, code);
    this.watch?.onEnd(program);
  }

  /** Unless it has ended by then. */
  #after(program: Program, ms: number, act: () => void): void {
    this.#time.after(ms, () => {
      if (this.programs.get(program.assigned.assignmentId) === program) act();
    });
  }
}
