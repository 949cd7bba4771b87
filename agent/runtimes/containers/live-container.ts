// Watches a container from start to exit: copies its output to the replica's log, and records its exit in the run file.
//
// It polls the process. Only Docker is also asked to wait, because Podman 4.3 spends a thirtieth of a core on each such request.

import { unrefClock } from '../../../src/lib/clock.ts';
import { isErrno } from '../../../src/lib/errors.ts';
import { sleep } from '../../../src/lib/until.ts';
import { isFinalCrash } from '../../../src/model/services/replica.ts';
import { type Engine, isStatus } from '../../../src/platform/engine/engine.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { agentLimits } from '../../limits.ts';
import { wasKilledByMachine } from '../oom-log.ts';
import { isAlive } from '../process/process-table.ts';
import type { Handle } from '../runtime.ts';
import { type ContainerEnd, type ContainerRun, memoryKills, writeRun } from './container-run.ts';
import { ExitPoll } from './exit-poll.ts';
import { wasInterrupted } from './interruption.ts';
import type { LogCopy } from './log-copy.ts';

/** Interval for polling the engine. */
const pollMs = 50;
/** How long an OOM-killed process may linger. */
const dyingMs = 2_000;

/** The engine's description of a container. */
export interface ContainerState {
  readonly Id: string;
  readonly LogPath?: string;
  /** Its id. */
  readonly Image: string;
  readonly Config?: { readonly Image?: string; readonly Labels?: Readonly<Record<string, string>> | null };
  readonly HostConfig?: {
    readonly ExtraHosts?: readonly string[] | null;
    readonly LogConfig?: { readonly Config?: { readonly compress?: string } | null };
  };
  readonly Mounts?: readonly {
    readonly Type: string;
    readonly Name?: string;
    readonly Destination: string;
  }[];
  readonly State: {
    readonly Status: string;
    readonly Running: boolean;
    readonly Pid: number;
    readonly ExitCode: number;
    readonly OOMKilled: boolean;
    readonly StartedAt?: string;
    readonly FinishedAt?: string;
  };
}

export interface LiveOptions {
  readonly assigned: Assigned;
  readonly engine: Engine;
  readonly container: string;
  readonly handle: Handle;
  readonly run: ContainerRun;
  readonly runFile: string;
  readonly logs: LogCopy;
  /** It has a limit. */
  readonly isMemoryLimited: boolean;
}

export class LiveContainer {
  readonly container: string;
  readonly assigned: Assigned;
  readonly run: ContainerRun;
  readonly handle: Handle;
  readonly #options: LiveOptions;
  /** Resolves when its exit status and all its output are known, or cannot be found out. */
  readonly over: Promise<void>;
  readonly #poll = new ExitPoll();
  readonly #dropping = new AbortController();
  #isStopping = false;
  #isOver = false;
  #end: ContainerEnd | undefined;
  /** The machine's count, as of a few seconds ago. */
  #memoryKills: number;

  constructor(options: LiveOptions) {
    this.container = options.container;
    this.assigned = options.assigned;
    this.run = options.run;
    this.handle = options.handle;
    this.#options = options;
    this.#memoryKills = options.run.memoryKills ?? 0;
    options.logs.follow();
    this.#hurryAtExit().catch(() => {}); // The poll notices the exit anyway.
    this.over = this.#watch();
  }

  /** It was asked to stop. */
  get isStopping(): boolean {
    return this.#isStopping;
  }

  onSignal(): void {
    this.#isStopping = true;
    this.#poll.hurry();
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** How it ended, if that is known. */
  get end(): ContainerEnd | undefined {
    return this.#end;
  }

  /** Its replica was removed, so no more files are written for it. */
  drop(): void {
    this.#dropping.abort();
    this.#options.logs.stop();
  }

  async #hurryAtExit(): Promise<void> {
    const { engine, container } = this.#options;
    if (await engine.isPodman()) return;
    const { signal } = this.#dropping;
    await engine.perform({
      method: 'POST',
      path: `/containers/${container}/wait`,
      isBackground: true,
      signal,
    });
    this.#poll.hurry();
  }

  async #watch(): Promise<void> {
    const { handle, isMemoryLimited, run, runFile, logs } = this.#options;
    let latest = { atMs: performance.now(), kills: this.#memoryKills };
    while (isAlive(handle)) {
      if (isMemoryLimited && performance.now() - latest.atMs > dyingMs) {
        this.#memoryKills = latest.kills;
        latest = { atMs: performance.now(), kills: memoryKills() };
      }
      await this.#poll.next();
    }
    const exit = await this.#retry(() => this.#askEnd());
    await this.#retry(async () => {
      await logs.complete();
      return true;
    });
    const end = exit !== undefined && (await this.#isCutShort(exit)) ? undefined : exit;
    this.#end = end;
    try {
      if (end !== undefined && !this.#dropping.signal.aborted)
        writeRun(runFile, { ...run, process: handle, end });
    } catch {
      // The disk is full. This agent still knows the exit status.
    }
    this.#isOver = true;
  }

  /** Whether its exit status would leave it ended, although it did not exit by itself. */
  async #isCutShort({ code }: ContainerEnd): Promise<boolean> {
    const { engine, container, assigned } = this.#options;
    if (this.isStopping || assigned.workload.restart !== 'on-failure') return false;
    if (code !== 0 && !isFinalCrash(assigned.workload, { reason: 'CRASHED', exitCode: code })) return false;
    return (await this.#retry(() => wasInterrupted(engine, container))) ?? true;
  }

  /** Undefined while the engine does not know. */
  async #askEnd(): Promise<ContainerEnd | undefined> {
    const { engine, container, handle, isMemoryLimited } = this.#options;
    const { State } = await engine.ask<ContainerState>({ path: `/containers/${container}/json` });
    const { Status, Running, ExitCode, OOMKilled } = State;
    if (Running || Status === 'running' || Status === 'stopping') return undefined;
    if ((OOMKilled || ExitCode === 137) && wasKilledByMachine({ pid: handle.pid, group: container }))
      return { code: ExitCode, wasOutOfMemory: true, wasMachineFull: true };
    const wasKilled = isMemoryLimited && ExitCode === 137 && memoryKills() > this.#memoryKills;
    return { code: ExitCode, wasOutOfMemory: OOMKilled || wasKilled };
  }

  /** Retries until the engine responds, the container is gone, or the timeout passes. */
  async #retry<T>(ask: () => Promise<T | undefined>): Promise<T | undefined> {
    const endMs = performance.now() + agentLimits.containerEndMs;
    while (performance.now() < endMs && !this.#dropping.signal.aborted) {
      try {
        const response = await ask();
        if (response !== undefined) return response;
      } catch (error) {
        if (isStatus(error, 404) || isErrno(error, 'ENOENT')) return undefined; // The container was removed externally.
      }
      await sleep(pollMs, { clock: unrefClock });
    }
    return undefined;
  }
}
