// Supervises the copier (replication/program.ts), the child process that reads, sends and stores data.
// Callers use `configure` to say what it should do, and `call` for single requests; both start it if needed.
//
// P1. It runs while it is wanted or a call is in flight, and for `idleMs` after that.
// P2. At most one copier works in a directory. It exits with its agent, and the next agent kills one that has
//     not.
// P3. One that dies or cannot start is replaced, with back-off. Its calls reject.
// P4. A killed copier that has a file on a share that hangs cannot exit. It runs no code any more, so the
//     next one does not wait for it.

import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { backoffMs } from '../../../src/lib/backoff.ts';
import { unrefClock } from '../../../src/lib/clock.ts';
import { messageOf } from '../../../src/lib/errors.ts';
import { sleep } from '../../../src/lib/until.ts';
import { replaceFile } from '../../../src/platform/fs/durable-file.ts';
import { helperPath } from '../../../src/platform/helper-programs.ts';
import { trySignal } from '../../../src/platform/process/signals.ts';
import { readLock } from '../../lock.ts';
import { identify, isAlive } from '../../runtimes/process/process-table.ts';
import type { SharedParts } from '../../shared-parts.ts';
import { isAnyShareLate } from '../../shares/shares.ts';
import type { NamedDisks } from '../places/named-disks.ts';
import type { Place } from '../places/place.ts';
import type { AgentCalls, CopierCalls, CopierConfig } from '../replication/calls.ts';
import type { Work } from '../replication/jobs.ts';
import { CopierRestarted, type InputOf, Link, type LinkMessage, type OutputOf } from '../replication/link.ts';

const idleMs = 10_000;
const restartBackoff = { baseMs: 200, maxMs: 30_000 };
/** A copier that has run for this long resets the back-off. */
const stableMs = 60_000;
const exitPollMs = 20;
/**
 * How long to wait for a killed copier while a share hangs (P4). Its calls to other disks have ended by then.
 */
const exitMs = 3_000;
/** The end of its standard error that is logged when it dies. */
const errorCharsMax = 2_000;

export interface CopierProcessOptions extends Pick<SharedParts, 'directory' | 'nodeId' | 'log'> {
  readonly place: Pick<Place, 'lend'>;
  readonly disks?: NamedDisks;
  readonly handlers: AgentCalls;
  /** `problem`: undefined if it was not needed any more. */
  readonly onExit: (problem: string | undefined) => void;
}

interface Running {
  readonly child: ChildProcess;
  readonly link: Link<AgentCalls, CopierCalls>;
}

export class CopierProcess {
  readonly #options: CopierProcessOptions;
  readonly #identityFile: string;
  /** Resolves when the next copier may start. */
  #mayStart: Promise<unknown>;
  #starting: Promise<Running> | undefined;
  #running: Running | undefined;
  #config: CopierConfig | undefined;
  #isWanted = false;
  #calls = 0;
  #failures = 0;
  #idle: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(options: CopierProcessOptions) {
    this.#options = options;
    this.#identityFile = join(options.directory, 'copier.json');
    this.#mayStart = this.#killPrevious();
  }

  configure(config: CopierConfig, isWanted: boolean): void {
    const isChanged = JSON.stringify(config) !== JSON.stringify(this.#config);
    this.#config = config;
    this.#isWanted = isWanted;
    if (isChanged) this.#sendConfig();
    this.#review();
  }

  async call<Name extends keyof CopierCalls>(
    name: Name,
    input: InputOf<CopierCalls[Name]>,
    work?: Work,
  ): Promise<OutputOf<CopierCalls[Name]>> {
    this.#calls += 1;
    this.#review();
    try {
      const { link } = await (this.#starting ??= this.#start());
      return await link.call(name, input, work);
    } finally {
      this.#calls -= 1;
      this.#review();
    }
  }

  /** Ends the copier. The next one reads its directory again. */
  restart(): void {
    this.#running?.link.close(new CopierRestarted('a disk for volumes has changed meanwhile'));
    this.#end(undefined);
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#idle);
    this.#end(undefined);
  }

  /** Starts the copier if it is needed, and stops it once it has been idle for `idleMs` (P1). */
  #review(): void {
    if (this.#isClosed) return;
    if (this.#isWanted || this.#calls > 0) {
      clearTimeout(this.#idle);
      this.#idle = undefined;
      (this.#starting ??= this.#start()).catch(() => {}); // #end has reported it.
    } else if (this.#starting !== undefined) {
      this.#idle ??= setTimeout(() => {
        this.#idle = undefined;
        this.#end(undefined);
      }, idleMs);
    }
  }

  async #start(): Promise<Running> {
    await this.#mayStart;
    if (this.#isClosed) throw new Error('the agent is stopping');
    const child = this.#fork();
    const link = new Link<AgentCalls, CopierCalls>(
      (message) => child.connected && child.send(message, () => {}),
      this.#options.handlers,
    );
    const running = (this.#running = { child, link });
    const startMs = performance.now();
    let errors = '';
    child.stderr?.on('data', (text: Buffer) => (errors = `${errors}${String(text)}`.slice(-errorCharsMax)));
    child.on('message', (message) => link.onMessage(message as LinkMessage));
    this.#mayStart = new Promise<string>((resolve) => {
      child.once('exit', (code, signal) => resolve(signal ?? `status ${code}`));
      child.on('error', (error) => resolve(messageOf(error)));
    }).then(async (cause) => {
      if (running !== this.#running) return;
      if (performance.now() - startMs > stableMs) this.#failures = 0;
      await this.#replace(cause, errors);
    });
    this.#record(child);
    this.#sendConfig();
    return running;
  }

  /** Throws some errors, such as ENOMEM. The child emits the others. */
  #fork(): ChildProcess {
    const { directory, nodeId, place, disks } = this.#options;
    try {
      return fork(
        helperPath('copier'),
        [directory, nodeId, place.lend() ?? '', JSON.stringify(disks?.lend() ?? [])],
        {
          stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
          env: { ...process.env, MALLOC_ARENA_MAX: '1' },
          // Frees buffers early: a third less memory during a transfer.
          execArgv: ['--max-semi-space-size=1'],
        },
      );
    } catch (error) {
      this.#mayStart = this.#mayStart.then(() => this.#replace(messageOf(error), ''));
      throw error;
    }
  }

  /** Logs the death of a copier, and waits out the back-off before the next one may start (P3). */
  async #replace(cause: string, errors: string): Promise<void> {
    const { nodeId, log } = this.#options;
    log({ cause, errors }, 'the copier has exited');
    this.#end(`the copier of ${nodeId} has exited (${cause}): see the log of its agent`);
    this.#failures += 1;
    await sleep(backoffMs(this.#failures - 1, 1, restartBackoff), { clock: unrefClock });
  }

  #sendConfig(): void {
    if (this.#config !== undefined) this.#running?.link.call('configure', this.#config).catch(() => {});
  }

  /** The copier is crash-safe, so it needs no orderly stop. */
  #end(problem: string | undefined): void {
    const running = this.#running;
    if (running === undefined && problem === undefined) return this.#review();
    this.#running = undefined;
    this.#starting = undefined;
    if (running?.child.kill('SIGKILL') === true && problem === undefined) {
      const { child } = running;
      this.#mayStart = Promise.race([
        this.#mayStart,
        untilEnded(() => child.exitCode === null && child.signalCode === null),
      ]);
    }
    running?.link.close(new Error(problem ?? 'the copier was stopped'));
    this.#options.onExit(problem);
    this.#review();
  }

  /** Records the copier's process, so that the next agent can kill it (P2). */
  #record({ pid }: ChildProcess): void {
    try {
      if (pid !== undefined) replaceFile(this.#identityFile, JSON.stringify(identify(pid) ?? {}));
    } catch {
      // The disk is full, and only the copier can free it. It still exits with this agent.
    }
  }

  /** Kills a copier that has outlived its agent (P2). */
  async #killPrevious(): Promise<void> {
    const previous = readLock(this.#identityFile);
    if (previous === undefined || !isAlive(previous)) return;
    trySignal(previous.pid, 'SIGKILL');
    await untilEnded(() => isAlive(previous));
  }
}

/** Waits for a copier that was killed (P2, P4). */
async function untilEnded(exists: () => boolean): Promise<void> {
  const untilMs = performance.now() + exitMs;
  while (exists() && (performance.now() < untilMs || !isAnyShareLate())) await sleep(exitPollMs);
}
