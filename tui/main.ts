// `orion tui`: connects the model, the terminal and the feed.
//
// M1. The first screen is painted before any request, so an unresponsive peer delays nothing.
// M2. Keys repaint at once, data at most five times a second, and the clock once a second.
// M3. Every exit goes through `close`, which restores the terminal first. Node's warnings are held back until then, because they would
//     corrupt the screen.
// M4. A switch to another cluster replaces the model and the feed, and drops late inputs of the old feed.

import { spawn } from 'node:child_process';
import type { ReadStream, WriteStream } from 'node:tty';
import type { OrionClient } from '../src/client/index.ts';
import { unreachable } from '../src/lib/assert.ts';
import { namePattern } from '../src/model/names.ts';
import type { Feed } from '../src/views/live/feed.ts';
import type { Now } from '../src/views/model/messages.ts';
import { memoryPath, readMemory, writeMemory } from './memory-file.ts';
import { Model } from './model/model.ts';
import type { TuiEffect, TuiInput } from './model/reads.ts';
import { performRead } from './reading.ts';
import { Screen } from './screen.ts';
import { coloursOf, isAsciiOnly } from './theme.ts';

export interface TuiOptions {
  /** URLs of peers. */
  readonly peers: readonly string[];
  /** Creates a client for these peers, or for a member of their federation. */
  readonly openClient: (peers: readonly string[], member?: string) => OrionClient;
  /** The member to show first. */
  readonly member: string | undefined;
  /** Name of the context; undefined when peers were named by hand. */
  readonly context: string | undefined;
  readonly readOnly: boolean;
  /** Draw with ASCII alone, whatever the locale says. */
  readonly ascii: boolean;
  readonly stdin: ReadStream;
  readonly stdout: WriteStream;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The entry point of `orion`, which is started to edit or to open a shell. */
  readonly mainFile: string;
}

/** Bash where there is one. */
const shell = ['/bin/sh', '-c', 'command -v bash > /dev/null && exec bash; exec sh'];
/** The exit status of `orion exec` if it could not start the shell. */
const exitNotRun = 125;
/** Between two paints of data, in milliseconds. */
const dataPaintMs = 200;
/** The most warnings of Node that are printed on exit. */
const warningsMax = 10;
/** The interval at which ages are repainted. */
const clockPaintMs = 1_000;

/** Resolves when the user quits or a signal arrives. */
export async function runTui(options: TuiOptions): Promise<void> {
  const tui = new Tui(options);
  await tui.run();
}

const now = (): Now => ({ wallMs: Date.now(), monotonicMs: performance.now() });

class Tui {
  readonly #options: TuiOptions;
  readonly #memoryPath: string;
  readonly #screen: Screen;
  #member: string | undefined;
  /** With those that earlier feeds discovered. */
  #peers: readonly string[];
  #model: Model;
  #summaries: AbortController | undefined;
  #feed: Feed | undefined;
  #reads = new AbortController();
  #paintTimer: NodeJS.Timeout | undefined;
  #paintSoon = false;
  #isOver = false;
  /** A child process has the terminal. */
  #isSuspended = false;
  readonly #over: Promise<void>;
  #settle: () => void = () => undefined;

  constructor(options: TuiOptions) {
    this.#options = options;
    const { stdin, stdout, env } = options;
    this.#memoryPath = memoryPath(env);
    this.#over = new Promise((resolve) => {
      this.#settle = resolve;
    });
    this.#screen = new Screen({
      stdin,
      stdout,
      colours: coloursOf(env),
      onInput: (input) => this.#take(input),
    });
    this.#member = options.member;
    this.#peers = options.peers;
    this.#model = this.#newModel();
  }

  #newModel(): Model {
    const { context, readOnly, ascii, env } = this.#options;
    const memory = readMemory(this.#memoryPath);
    return new Model(
      {
        ...this.#screen.size,
        context,
        member: this.#member,
        readOnly,
        ascii: ascii || isAsciiOnly(env),
        memory,
      },
      now(),
    );
  }

  async run(): Promise<void> {
    const quit = (): void => this.#close();
    const interrupt = (): void => {
      if (!this.#isSuspended) this.#close(); // Ctrl-C in an editor is the editor's
    };
    const again = (): void => {
      this.#screen.refresh();
      this.#paint();
    };
    const signals = ['SIGTERM', 'SIGHUP'] as const;
    for (const signal of signals) process.on(signal, quit);
    process.on('SIGINT', interrupt);
    process.on('SIGCONT', again);
    process.on('uncaughtExceptionMonitor', quit); // M3
    const warnings = new Warnings();
    this.#options.stdin.on('end', quit);
    this.#paint(); // M1
    const clock = setInterval(() => this.#paint(), clockPaintMs);
    try {
      await this.#connect();
      await this.#over;
    } finally {
      this.#disconnect();
      clearInterval(clock);
      clearTimeout(this.#paintTimer);
      for (const signal of signals) process.off(signal, quit);
      process.off('SIGINT', interrupt);
      process.off('SIGCONT', again);
      process.off('uncaughtExceptionMonitor', quit);
      this.#close();
      warnings.end();
    }
  }

  async #connect(): Promise<void> {
    const [model, member] = [this.#model, this.#member];
    const { Feed } = await import('../src/views/live/feed.ts');
    if (this.#isOver || model !== this.#model) return;
    this.#feed = new Feed({
      peers: this.#peers,
      openClient: (peers) => this.#options.openClient(peers, member),
      onInput: (input) => {
        if (model === this.#model) this.#take(input); // M4
      },
    });
    void this.#feed.run();
  }

  #disconnect(): void {
    this.#summaries?.abort();
    this.#reads.abort();
    this.#reads = new AbortController();
    this.#peers = this.#feed?.peers ?? this.#peers;
    this.#feed?.stop();
    this.#feed = undefined;
  }

  #switchTo(member: string | undefined): void {
    if (member === this.#member) return;
    this.#disconnect();
    this.#member = member;
    this.#model = this.#newModel();
    void this.#connect();
  }

  async #pollSummaries(): Promise<void> {
    this.#summaries = new AbortController();
    const { signal } = this.#summaries;
    const { pollSummaries } = await import('../src/views/federation/summary-feed.ts');
    pollSummaries(
      (member) => this.#options.openClient(this.#feed?.peers ?? this.#peers, member),
      (response) => this.#take({ kind: 'summaries', response }),
      signal,
    );
  }

  #close(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#screen.close();
    this.#settle();
  }

  #take(input: TuiInput): void {
    if (this.#isOver) return;
    if (input.kind === 'key' && input.key === 'ctrl-l') this.#screen.refresh();
    for (const effect of this.#model.step(input, now())) this.#perform(effect);
    const isUserInput = input.kind === 'key' || input.kind === 'mouse' || input.kind === 'resize';
    if (isUserInput || input.kind === 'prepared') this.#paintNow();
    else this.#paintTimer ??= setTimeout(() => this.#paint(), dataPaintMs);
  }

  /** Paints after all pending keys. */
  #paintNow(): void {
    if (this.#paintSoon) return;
    this.#paintSoon = true;
    setImmediate(() => this.#paint());
  }

  #paint(): void {
    if (this.#isOver) return;
    clearTimeout(this.#paintTimer);
    this.#paintTimer = undefined;
    this.#paintSoon = false;
    this.#screen.draw(this.#model.screen(now()));
  }

  #perform(effect: TuiEffect): void {
    const feed = this.#feed;
    // A member chooses its names, and one such as `--cluster=x` must not become an option of `orion`.
    if ((effect.kind === 'edit' || effect.kind === 'shell') && !namePattern.test(effect.service)) return;
    switch (effect.kind) {
      case 'quit':
        return this.#close();
      case 'remember':
        return writeMemory(this.#memoryPath, effect.memory);
      case 'edit':
        return void this.#run(['edit', 'service', effect.service, '--no-wait'], (code) => code !== 0);
      case 'shell':
        return void this.#run(
          ['exec', `${effect.service}/${effect.replica}`, '-it', '--', ...shell],
          (code) => code === exitNotRun,
        );
      case 'switch':
        return this.#switchTo(effect.member);
      case 'summaries':
        return effect.isShown ? void this.#pollSummaries() : this.#summaries?.abort();
      case 'write':
        return feed?.write(effect.write);
      case 'revisions':
        return feed?.loadRevisions(effect.service);
      case 'loss':
        return feed?.loadLoss(effect.node);
      case 'read':
        return void this.#read(effect);
      case 'usage':
        return feed?.usage.query(effect.query);
      case 'logs.open':
        return feed?.openLogs(effect);
      case 'logs.close':
        return feed?.closeLogs(effect.stream);
      default:
        return unreachable(effect);
    }
  }

  async #read({ read }: Extract<TuiEffect, { kind: 'read' }>): Promise<void> {
    if (this.#feed === undefined) return;
    const { signal } = this.#reads;
    const result = await performRead(read, this.#feed.client, signal);
    if (!signal.aborted) this.#take(result); // M4
  }

  /** Runs `orion` on this terminal. After a failure, its output stays until the user presses Enter. */
  async #run(args: readonly string[], hasFailed: (code: number | null) => boolean): Promise<void> {
    const { mainFile, peers, context, stdin, stdout } = this.#options;
    this.#isSuspended = true;
    this.#screen.suspend();
    const [command = '', ...rest] = args;
    const where = context === undefined ? ['--peers', peers.join(',')] : ['--context', context];
    if (this.#member !== undefined) where.push('--cluster', this.#member);
    const code = await new Promise<number | null>((resolve) => {
      const child = spawn(process.execPath, [mainFile, command, ...where, ...rest], { stdio: 'inherit' });
      child.once('exit', resolve);
      child.once('error', () => resolve(null));
    });
    if (hasFailed(code)) {
      stdout.write('\nPress Enter to return. ');
      await new Promise<void>((resolve) => {
        stdin.resume();
        stdin.once('data', () => resolve());
      });
    }
    this.#isSuspended = false;
    if (this.#isOver) return;
    this.#screen.resume();
    this.#paint();
  }
}

/** Holds back Node's warnings while the screen is shown (M3). */
class Warnings {
  readonly #before = process.rawListeners('warning');
  readonly #kept = new Set<string>();
  readonly #keep = (warning: Error): void => {
    if (this.#kept.size < warningsMax) this.#kept.add(`${warning.name}: ${warning.message}`);
  };

  constructor() {
    process.removeAllListeners('warning');
    process.on('warning', this.#keep);
  }

  end(): void {
    process.off('warning', this.#keep);
    for (const listener of this.#before) process.on('warning', listener as (warning: Error) => void);
    for (const text of this.#kept) process.stderr.write(`${text}\n`);
  }
}
