// One pause. `begin` freezes the processes that a search finds, and `resume` or `interrupt` thaws them.
// pausing.ts creates one for each pause.
//
// F1. A process outside the cgroup of a replica or container gets SIGSTOP. Parents stop before their children
//     and continue after them, so a shell never sees its job stop.
// F2. The search is repeated until it finds nothing new, since a process may fork before it stops.
// F3. A target that was frozen before, as by `docker pause`, stays frozen.
// F4. A pause is *whole*, and so usable for a copy, if it ends before its deadline with every target still
//     frozen.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { sleep } from '../../../src/lib/until.ts';
import type { Cgroups } from '../../runtimes/process/cgroups.ts';
import type { Pause } from '../copier/writers.ts';
import { Guard } from './guard.ts';
import type { ProcessSearch, WriterProcess } from './processes.ts';
import { cgroupTarget, processTarget, type Target } from './targets.ts';

type Outcome = Awaited<ReturnType<Pause['resume']>>;

export interface FreezeOptions {
  readonly search: ProcessSearch;
  readonly cgroups: Cgroups;
  /** For the guard's record. */
  readonly directory: string;
  readonly maxMs: number;
  /**
   * Do not wait until the processes have stopped. One that waits for a frozen device stops only once that
   * thaws.
   */
  readonly mayBeBlocked?: boolean;
  /** Called once, after the thaw. */
  readonly onEnd: (outcome: Outcome) => void;
}

export class Freeze {
  readonly #options: FreezeOptions;
  /** By record. */
  readonly #targets = new Map<string, Target>();
  /** Those that this pause has to thaw (F3), in that order (F1). */
  readonly #own: Target[] = [];
  #guard: Guard | undefined;
  #deadline: NodeJS.Timeout | undefined;
  /** The guard does not thaw before this time. */
  #endsAtMs = 0;
  #frozenAtMs: number | undefined;
  #isComplete = false;
  #outcome: Outcome | undefined;

  constructor(options: FreezeOptions) {
    this.#options = options;
  }

  /** How long the first target has been frozen. */
  get milliseconds(): number {
    return this.#frozenAtMs === undefined ? 0 : performance.now() - this.#frozenAtMs;
  }

  /** The frozen processes. Undefined until all have stopped. */
  get pids(): readonly number[] | undefined {
    return this.#isComplete ? [...this.#targets.values()].flatMap((target) => target.pids()) : undefined;
  }

  /** Resolves once all processes have stopped. If it rejects, nothing is frozen. */
  async begin(): Promise<void> {
    const { search, directory, maxMs } = this.#options;
    try {
      let found = search.next();
      this.#endsAtMs = performance.now() + maxMs;
      if (found.length > 0) {
        this.#guard = new Guard(directory, maxMs);
        void this.#guard.ended.then(() => this.interrupt());
        await this.#guard.ready();
      }
      this.#checkNotEnded();
      this.#deadline = setTimeout(() => this.interrupt(), this.#endsAtMs - performance.now());
      for (; found.length > 0; found = search.next()) await this.#freeze(found); // F2
      this.#isComplete = true;
    } catch (error) {
      this.interrupt();
      throw error;
    }
  }

  /** Ends the pause, and returns whether it was whole (F4). A repeated call has the same result. */
  resume(): Outcome {
    if (this.#outcome !== undefined) return this.#outcome;
    const isFrozen = [...this.#targets.values()].every((target) => target.isFrozen());
    return this.#end(isFrozen && performance.now() < this.#endsAtMs);
  }

  /** Ends the pause as not whole, unless it has ended. */
  interrupt(): void {
    if (this.#outcome === undefined) this.#end(false);
  }

  /** Orders the targets for freezing: single processes by their depth, then the cgroups (F1). */
  #roundsOf(found: readonly WriterProcess[]): readonly (readonly Target[])[] {
    const singles: Target[][] = [];
    const groups = new Map<string, Target>();
    const depths = new Map<number, number>();
    for (const { pid, parent, startTime } of found) {
      const freezer = this.#options.cgroups.freezerOf(pid);
      const group = freezer && (groups.get(freezer.path) ?? cgroupTarget(freezer));
      if (freezer !== undefined && group !== undefined) {
        groups.set(freezer.path, group);
        continue;
      }
      const depth = (depths.get(parent) ?? -1) + 1;
      depths.set(pid, depth);
      (singles[depth] ??= []).push(processTarget(pid, startTime));
    }
    return [...singles, [...groups.values()]];
  }

  async #freeze(found: readonly WriterProcess[]): Promise<void> {
    const rounds = this.#roundsOf(found).map((round) => {
      const fresh = round.filter(({ record }) => !this.#targets.has(record));
      for (const target of fresh) this.#targets.set(target.record, target);
      return fresh.filter((target) => !target.isFrozen()); // F3
    });
    this.#own.unshift(...rounds.flat().toReversed());
    this.#guard?.protect(this.#own);
    this.#frozenAtMs ??= performance.now();
    for (let running of rounds) {
      for (let tries = 0; running.length > 0; tries += 1) {
        for (const target of running) target.freeze(); // The v1 freezer may need several requests.
        if (this.#options.mayBeBlocked === true) break;
        await (tries === 0 ? nextTurn() : sleep(1));
        this.#checkNotEnded();
        running = running.filter((target) => !target.isFrozen());
      }
    }
  }

  #checkNotEnded(): void {
    if (this.#outcome === undefined) return;
    throw new Error(
      'the pause ended before all programs stood still: if that keeps happening, raise pauseSeconds',
    );
  }

  #end(isWhole: boolean): Outcome {
    for (const target of this.#own) target.thaw();
    this.#outcome = { isWhole, milliseconds: this.milliseconds };
    clearTimeout(this.#deadline);
    this.#guard?.dismiss();
    this.#options.onEnd(this.#outcome);
    return this.#outcome;
  }
}
