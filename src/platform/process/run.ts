// Runs a program to its end, within a deadline or a signal, and a limit on its output. Only supervisors, guards and programs that take
// over the terminal start processes otherwise (`spawners` in test/tidy.test.ts).
//
// R1. Only a program that exits with status 0 before it is stopped has succeeded. Its output is then complete.
// R2. A run always settles. A process that survives SIGKILL, as one that waits for a dead disk does, is abandoned. So are the processes
//     that a program leaves behind with its pipes.
// R3. Signals go to the program alone. It stays in this process group, so that Ctrl-C reaches it, and git can ask for a password.
// R4. An event loop that was stalled polls once before it acts on a timer, because the program may have finished long ago.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { assert } from '../../lib/assert.ts';
import { isErrno, messageOf } from '../../lib/errors.ts';

/** The program, and then its arguments. */
type Command = readonly string[];

interface Invocation {
  /** Default: the environment of this process. */
  readonly env?: NodeJS.ProcessEnv;
  readonly cwd?: string;
  /** Its standard input. Default: none. */
  readonly input?: string | Uint8Array;
  /** Open files that it inherits, as descriptors 3 and up. */
  readonly descriptors?: readonly number[];
}

type Bound =
  | { readonly timeoutMs: number; readonly signal?: AbortSignal | undefined }
  | { readonly timeoutMs?: number; readonly signal: AbortSignal };

export type StreamOptions = Invocation &
  Bound & {
    /** Follows `input`. If it fails, the caller must abort `signal`: the program sees no end of its input then. */
    readonly inputStream?: Readable;
    /** It runs without supplementary groups. */
    readonly user?: { readonly uid: number; readonly gid: number };
    /** Reads its output from descriptor 3, and discards what it prints. */
    readonly hasResultPipe?: boolean;
    /** The time from SIGTERM to SIGKILL when it is stopped. With 0, it gets only SIGKILL. Default: one second. */
    readonly graceMs?: number;
  };

interface OutputLimit {
  /** A program that writes more to its standard output is stopped, and has failed. */
  readonly outputBytesMax: number;
}

export type RunOptions = StreamOptions & OutputLimit & { readonly encoding?: 'utf8' | 'latin1' };
export type SyncOptions = Invocation & OutputLimit & { readonly timeoutMs: number };

/** The limits of a tool that needs a moment on a healthy machine. */
export const quickTool = { timeoutMs: 120_000, outputBytesMax: 1024 ** 2 } as const;
/** The limits of a tool whose time grows with the user's data, such as rm or sync. The deadline of a week must never end one that works. */
export const bulkTool = { timeoutMs: 7 * 86_400_000, outputBytesMax: 1024 ** 2 } as const;

const graceMsDefault = 1_000;
/** R2: how long a run waits for the exit after SIGKILL, and for the pipes after the exit. */
const lingerMs = 1_000;
/** A longer error output keeps this much of its beginning and of its end. */
const errorEdgeChars = 32_768;

type Failure =
  | { readonly kind: 'missing' | 'unstartable'; readonly cause: unknown }
  | { readonly kind: 'exited'; readonly status: number | null }
  | { readonly kind: 'killed'; readonly signal: NodeJS.Signals }
  | { readonly kind: 'timedOut' | 'overflowed' };

/** A program has not succeeded. */
export class RunError extends Error {
  override readonly name = 'RunError';
  /** `missing` also stands for a missing working directory, and `exited` is an exit with a status other than 0. */
  readonly kind: Failure['kind'];
  /** Null unless it has exited by itself. */
  readonly status: number | null;
  readonly stderr: string;
  /** The program's own explanation if it has exited with one, or else how it ended. Unlike `message`, it has no arguments. */
  readonly reason: string;

  constructor(command: Command, options: Partial<RunOptions>, failure: Failure, stderr = '') {
    const ending = describe(command[0] ?? '', options, failure);
    const hasExited = failure.kind === 'exited';
    super(
      hasExited ? `Command failed: ${command.join(' ')}\n${stderr}` : ending,
      'cause' in failure ? { cause: failure.cause } : {},
    );
    this.kind = failure.kind;
    this.status = hasExited ? failure.status : null;
    this.stderr = stderr;
    this.reason = (hasExited && stderr.trim()) || ending;
  }

  get hasStarted(): boolean {
    return this.kind !== 'missing' && this.kind !== 'unstartable';
  }
}

export interface Outcome {
  /** It may be incomplete, unless the program has exited by itself. */
  readonly stdout: string;
  readonly stderr: string;
  /** Undefined if it has succeeded. */
  readonly error: RunError | undefined;
}

/** Resolves with the standard output. Rejects with a {@link RunError}, or with the reason of the signal. */
export const run = async (command: Command, options: RunOptions): Promise<string> =>
  requireSuccess(await tryRun(command, options)).stdout;

/** Returns a failure instead of throwing it. Rejects with the reason of the signal. */
export async function tryRun(command: Command, options: RunOptions): Promise<Outcome> {
  const chunks: Buffer[] = [];
  const output = execute(command, options);
  for (;;) {
    const next = await output.next();
    if (next.done === true)
      return { ...next.value, stdout: Buffer.concat(chunks).toString(options.encoding) };
    chunks.push(next.value);
  }
}

/**
 * Yields an output of any size, at the pace of the consumer, and then returns the error output or throws as {@link run} does. A consumer
 * that leaves early stops the program.
 */
export async function* streamOutput(
  command: Command,
  options: StreamOptions,
): AsyncGenerator<Buffer, string> {
  return requireSuccess(yield* execute(command, { ...options, outputBytesMax: Infinity })).stderr;
}

/** Like {@link run}, for callers that must be synchronous. */
export const runSync = (command: Command, options: SyncOptions): string =>
  requireSuccess(tryRunSync(command, options)).stdout;

/** A blocked thread can neither escalate nor abandon. So a limit sends SIGKILL, and leftover processes with the pipes cause a timeout. */
export function tryRunSync(command: Command, options: SyncOptions): Outcome {
  const [program = '', ...args] = command;
  const { env, cwd, input, descriptors = [], timeoutMs, outputBytesMax } = options;
  const { status, signal, stdout, stderr, error } = spawnSync(program, args, {
    env,
    cwd,
    input,
    stdio: [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe', ...descriptors],
    encoding: 'utf8',
    timeout: timeoutMs,
    maxBuffer: outputBytesMax,
    killSignal: 'SIGKILL',
  });
  if (status === null && signal === null)
    return { stdout: '', stderr: '', error: startError(command, error) };
  let failure = classifyExit(status, signal);
  if (isErrno(error, 'ETIMEDOUT')) failure = { kind: 'timedOut' };
  if (isErrno(error, 'ENOBUFS')) failure = { kind: 'overflowed' };
  return { stdout, stderr, error: failure && new RunError(command, options, failure, stderr) };
}

async function* execute(
  command: Command,
  options: RunOptions,
): AsyncGenerator<Buffer, Omit<Outcome, 'stdout'>> {
  options.signal?.throwIfAborted();
  let child: ChildProcess;
  try {
    child = start(command, options);
    await once(child, 'spawn');
  } catch (error) {
    return { stderr: '', error: startError(command, error) };
  }
  const running = new Running(child, options);
  yield* running.read(options.outputBytesMax);
  options.signal?.throwIfAborted();
  const { failure, stderr } = running;
  return { stderr, error: failure && new RunError(command, options, failure, stderr) };
}

function start([program = '', ...args]: Command, options: StreamOptions): ChildProcess {
  const { env, cwd, user, input, inputStream, descriptors = [] } = options;
  const stdin = (input ?? inputStream) === undefined ? 'ignore' : 'pipe';
  const outputs =
    options.hasResultPipe === true ? (['ignore', 'pipe', 'pipe'] as const) : (['pipe', 'pipe'] as const);
  return spawn(program, args, { env, cwd, ...user, stdio: [stdin, ...outputs, ...descriptors] });
}

/** A process from its start until it has ended or is abandoned. */
class Running {
  stderr = '';
  readonly #child: ChildProcess;
  readonly #output: Socket;
  readonly #graceMs: number;
  readonly #ended: Promise<void>;
  #end: () => void = () => {};
  #isOver = false;
  #isStopped = false;
  #exceeded: Failure | undefined;

  constructor(child: ChildProcess, options: StreamOptions) {
    const { timeoutMs, signal, input, inputStream, hasResultPipe, graceMs = graceMsDefault } = options;
    const output = child.stdio[hasResultPipe === true ? 3 : 1];
    assert(output instanceof Socket, 'the output of a program is a pipe');
    this.#child = child;
    this.#output = output;
    this.#graceMs = graceMs;
    const stop = (): void => this.#stop();
    const deadline = timeoutMs === undefined ? undefined : this.#after(timeoutMs, () => this.#onDeadline());
    this.#ended = new Promise((resolve) => {
      this.#end = () => {
        this.#isOver = true;
        clearTimeout(deadline);
        signal?.removeEventListener('abort', stop);
        for (const pipe of child.stdio) pipe?.destroy();
        child.unref();
        resolve();
      };
    });
    // The exit status explains a broken pipe, and R2 covers a signal that cannot be sent.
    for (const emitter of [child, child.stdin, child.stderr]) emitter?.on('error', () => {});
    child.once('exit', () => this.#linger()).once('close', this.#end);
    child.stderr?.setEncoding('utf8').on('data', (text: string) => this.#onErrorOutput(text));
    if (input !== undefined) child.stdin?.write(input);
    if (inputStream !== undefined && child.stdin !== null) inputStream.pipe(child.stdin);
    else child.stdin?.end();
    signal?.addEventListener('abort', stop);
    if (signal?.aborted === true) stop();
  }

  get failure(): Failure | undefined {
    return this.#exceeded ?? classifyExit(this.#child.exitCode, this.#child.signalCode);
  }

  /** Yields the output, and returns when the run is over. */
  async *read(bytesMax: number): AsyncGenerator<Buffer, void> {
    try {
      for await (const chunk of this.#output as AsyncIterable<Buffer>) {
        if (this.#output.bytesRead > bytesMax) {
          this.#stop({ kind: 'overflowed' });
          return;
        }
        yield chunk;
      }
      await this.#ended;
    } catch (error) {
      if (!this.#isOver) throw error; // Otherwise the pipe was closed here.
    } finally {
      this.#stop();
      await this.#ended;
    }
  }

  #onErrorOutput(text: string): void {
    const all = this.stderr + text;
    this.stderr =
      all.length > 2 * errorEdgeChars ? all.slice(0, errorEdgeChars) + all.slice(-errorEdgeChars) : all;
  }

  #onDeadline(): void {
    if (this.#child.exitCode === null && this.#child.signalCode === null) this.#stop({ kind: 'timedOut' });
  }

  #stop(exceeded?: Failure): void {
    this.#exceeded ??= exceeded;
    if (this.#isStopped || this.#isOver) return;
    this.#isStopped = true;
    this.#child.kill(this.#graceMs === 0 ? 'SIGKILL' : 'SIGTERM');
    this.#after(this.#graceMs, () => this.#child.kill('SIGKILL'));
    this.#after(this.#graceMs + lingerMs, this.#end); // R2
  }

  /** R1, R2. The pipe has none of the program's output any more if it was being read, and a poll has found nothing in it. */
  #linger(): void {
    setTimeout(() => {
      const { readableLength, bytesRead } = this.#output;
      setImmediate(() => {
        if (this.#isOver) return;
        if (readableLength === 0 && this.#output.bytesRead === bytesRead) this.#end();
        else this.#linger();
      });
    }, lingerMs).unref();
  }

  /** R4. The timer needs no reference: the process and its pipes keep the event loop alive. */
  #after(delayMs: number, action: () => void): NodeJS.Timeout {
    return setTimeout(() => setImmediate(() => this.#isOver || action()), delayMs).unref();
  }
}

function requireSuccess<Result extends Pick<Outcome, 'error'>>(result: Result): Result {
  if (result.error !== undefined) throw result.error;
  return result;
}

function classifyExit(status: number | null, signal: NodeJS.Signals | null): Failure | undefined {
  if (signal !== null) return { kind: 'killed', signal };
  return status === 0 ? undefined : { kind: 'exited', status };
}

const startError = (command: Command, cause: unknown): RunError =>
  new RunError(command, {}, { kind: isErrno(cause, 'ENOENT') ? 'missing' : 'unstartable', cause });

function describe(program: string, options: Partial<RunOptions>, failure: Failure): string {
  switch (failure.kind) {
    case 'exited':
      return `${program} exited with status ${failure.status}`;
    case 'killed':
      return `${program} was ended by ${failure.signal}`;
    case 'timedOut':
      return `${program} did not end within ${(options.timeoutMs ?? 0) / 1_000} s`;
    case 'overflowed':
      return `${program} wrote more than ${options.outputBytesMax} bytes`;
    default:
      return messageOf(failure.cause);
  }
}
