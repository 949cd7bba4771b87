// Runs the peer and the agent in one terminal, for containers and machines without systemd.
//
// T1. Ctrl-C, or killing this process, stops both. Services keep running, and the next start adopts them.
// T2. During setup, the exit of either is a failure. Later it is restarted, unless it was stopped
//     deliberately.
// T3. Another command may pause the peer, also while the setup waits for a leader (peer-pause.ts).

import type { Server } from 'node:net';
import { join } from 'node:path';
import { limits } from '../../lib/limits.ts';
import { boundLog } from '../../platform/fs/bound-log.ts';
import { makeDirectories } from '../../platform/fs/directories.ts';
import { Child } from '../dev/child.ts';
import {
  agentArguments,
  type InstalledMachine,
  logDirectory,
  peerArguments,
  readMachine,
} from './machine.ts';
import { servePauses } from './peer-pause.ts';
import type { Runner } from './runner.ts';

const restartMs = 2_000;
const logBytesMax = 16 * 1024 ** 2;
const logCheckMs = 10_000;
const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** These save memory, as they do in the systemd units. The user's own variables override them. */
export function daemonVariables(
  id: 'peer' | 'agent',
  { MALLOC_ARENA_MAX = '1', NODE_OPTIONS = '' }: NodeJS.ProcessEnv,
): Record<string, string> {
  const flags = id === 'peer' ? '--v8-pool-size=1' : '--v8-pool-size=1 --max-semi-space-size=1';
  return { MALLOC_ARENA_MAX, NODE_OPTIONS: `${flags} ${NODE_OPTIONS}`.trim() };
}

export interface TerminalOptions {
  readonly directory: string;
  /** The file that node runs as `orion`. */
  readonly mainFile: string;
  readonly say: (text: string) => void;
}

export class Terminal implements Runner {
  readonly #options: TerminalOptions;
  readonly #restarts = new Map<Child, NodeJS.Timeout>();
  #children: readonly Child[] = [];
  #paused: Child | undefined;
  #pauses: Server | undefined;
  #failure: string | undefined;
  #state: 'beginning' | 'running' | 'stopping' = 'beginning';
  readonly #interrupted: Promise<void>;

  constructor(options: TerminalOptions) {
    this.#options = options;
    this.#interrupted = new Promise((resolve) => {
      for (const signal of signals) {
        process.once(signal, () => {
          this.#failure = 'interrupted';
          resolve();
        });
      }
    });
  }

  get logs(): string {
    return `its logs are in ${logDirectory(this.#options.directory)}`;
  }

  async start(machine: InstalledMachine): Promise<void> {
    const { directory } = this.#options;
    makeDirectories(logDirectory(directory), 0o700);
    // A founder that rejoins while its peer is paused becomes a member.
    const peer =
      machine.role === 'agent'
        ? undefined
        : this.#child('peer', () => peerArguments(readMachine(directory) ?? machine, directory));
    this.#children = [
      ...(peer === undefined ? [] : [peer]),
      this.#child('agent', () => agentArguments(machine, directory)),
    ];
    for (const child of this.#children) child.start();
    this.#pauses = peer && this.#servePauses(peer);
  }

  /** Lets other commands pause and resume the peer (T3). */
  #servePauses(peer: Child): Server {
    return servePauses(this.#options.directory, {
      pause: () => {
        this.#paused = peer;
        clearTimeout(this.#restarts.get(peer));
        return peer.stopWithin(limits.stopMs);
      },
      resume: () => {
        this.#paused = undefined;
        if (this.#state !== 'stopping') peer.start();
      },
    });
  }

  failure(): string | undefined {
    return this.#failure;
  }

  /** T1. Resolves when both have exited. */
  async untilInterrupted(): Promise<void> {
    this.#state = 'running';
    const logChecks = setInterval(() => {
      for (const { logFile } of this.#children) boundLog(logFile, logBytesMax);
    }, logCheckMs);
    await this.#interrupted;
    clearInterval(logChecks);
    await this.remove();
  }

  async remove(): Promise<void> {
    this.#state = 'stopping';
    this.#pauses?.close();
    for (const timer of this.#restarts.values()) clearTimeout(timer);
    await Promise.all(this.#children.map((child) => child.stopWithin(limits.stopMs)));
  }

  #child(id: 'peer' | 'agent', args: () => readonly string[]): Child {
    const { directory, mainFile } = this.#options;
    const logFile = join(logDirectory(directory), `${id}.log`);
    const child: Child = new Child({
      id,
      mainFile,
      get args() {
        return args();
      },
      env: daemonVariables(id, process.env),
      dataDir: join(directory, id),
      logFile,
      onExit: (how) => this.#onExit(child, how),
    });
    return child;
  }

  /** An exit fails the setup. After the setup, the child is restarted unless it was stopped deliberately (T2). */
  #onExit(child: Child, how: string): void {
    if (this.#state === 'stopping' || child === this.#paused) return;
    if (this.#state === 'beginning') {
      this.#failure ??= `the ${child.id} ended (${how}). The end of its log:\n${child.logTail()}`;
      return;
    }
    const isMeant = how === 'exit code 0';
    this.#options.say(
      `the ${child.id} ended (${how})${isMeant ? '' : ', and is started again'}: see ${child.logFile}`,
    );
    if (isMeant) return;
    const timer = setTimeout(() => child.start(), restartMs);
    this.#restarts.set(child, timer);
  }
}
