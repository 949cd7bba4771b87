// A peer or agent process of `orion dev`, with its log file and IPC channel.
//
// H1. It has its own process group, so Ctrl-C reaches only `dev`, which stops the children in order.
// H2. It exits when `dev` dies and the channel closes; only services remain.

import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { relative, sep } from 'node:path';
import { assert, present } from '../../lib/assert.ts';
import type { StopMessage } from '../commands/cluster/stop-request.ts';

const tailLines = 8;

export interface ChildOptions {
  readonly id: string;
  /** The file that node runs as `orion`. */
  readonly mainFile: string;
  /** Arguments after it. */
  readonly args: readonly string[];
  /** Variables besides those of `dev`. */
  readonly env?: Readonly<Record<string, string>>;
  readonly dataDir: string;
  readonly logFile: string;
  /** Called with each exit: `SIGKILL`, `exit code 1`. */
  readonly onExit: (how: string) => void;
}

export class Child {
  readonly id: string;
  readonly dataDir: string;
  readonly logFile: string;
  readonly #options: ChildOptions;
  #process: ChildProcess | undefined;
  #pid = 0;
  #exited: Promise<void> = Promise.resolve();

  constructor(options: ChildOptions) {
    this.id = options.id;
    this.dataDir = options.dataDir;
    this.logFile = options.logFile;
    this.#options = options;
  }

  get running(): boolean {
    return this.#process !== undefined;
  }

  /** Of the process that runs, or ran last; 0 before the first start. */
  get pid(): number {
    return this.#pid;
  }

  start(): void {
    assert(!this.running, 'a child is started once at a time');
    const { mainFile, args, env, logFile, onExit } = this.#options;
    const log = openSync(logFile, 'a');
    const child = spawn(process.execPath, [...process.execArgv, mainFile, ...args], {
      stdio: ['ignore', log, log, 'ipc'],
      env: { ...process.env, ...env },
      detached: true, // H1
    });
    closeSync(log);
    this.#process = child;
    this.#pid = present(child.pid, 'node starts: it is what runs this');
    this.#exited = new Promise((resolve) => {
      child.once('exit', (code, signal) => {
        this.#process = undefined;
        onExit(signal ?? `exit code ${code}`);
        resolve();
      });
    });
  }

  /** Requests a stop and resolves on exit. `services`: an agent also stops its services. */
  async stop(services: boolean): Promise<void> {
    const message: StopMessage = { kind: 'stop', services };
    this.#process?.kill('SIGCONT'); // a paused process would never get the message
    if (this.#process?.connected === true) this.#process.send(message, () => {});
    await this.#exited;
  }

  /** Stops it without its services, and kills it if that takes longer than `ms`. */
  async stopWithin(ms: number): Promise<void> {
    const timer = setTimeout(() => this.kill(), ms);
    await this.stop(false);
    clearTimeout(timer);
  }

  kill(): void {
    this.#process?.kill('SIGKILL');
  }

  /** The command that restarts it from a shell in the current directory. */
  command(): string {
    const { mainFile, args, env = {} } = this.#options;
    const isInstalled = /(^|\/)orion$/.test(process.argv[1] ?? '');
    const program = isInstalled ? ['orion'] : ['node', ...process.execArgv, mainFile];
    const variables = Object.entries(env).map(([name, value]) => `${name}=${quote(value)}`);
    return [...variables, ...[...program, ...args].map(shorten).map(quote)].join(' ');
  }

  /** The last lines of its log. */
  logTail(): string {
    const text = existsSync(this.logFile) ? readFileSync(this.logFile, 'utf8') : '';
    return text.trimEnd().split('\n').slice(-tailLines).join('\n');
  }
}

/** Paths below the working directory are shown relative to it. */
function shorten(argument: string): string {
  return argument.startsWith(process.cwd() + sep) ? relative(process.cwd(), argument) : argument;
}

function quote(argument: string): string {
  return /^[A-Za-z0-9_@%+=:,./-]+$/.test(argument) ? argument : `'${argument.replaceAll("'", `'\\''`)}'`;
}
