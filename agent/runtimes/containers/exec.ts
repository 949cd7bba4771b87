// Runs extra programs in a container: health checks and `orion exec`.

import { type Duplex, PassThrough } from 'node:stream';
import { messageOf } from '../../../src/lib/errors.ts';
import { sleep } from '../../../src/lib/until.ts';
import { substituted } from '../../../src/model/services/substitution.ts';
import { type Engine, EngineGone } from '../../../src/platform/engine/engine.ts';
import { writeTo } from '../../../src/platform/tunnels/frame-socket.ts';
import type { TerminalSize } from '../../../src/protocol/agent/tunnel.ts';
import { outputBytesMax } from '../process/program.ts';
import type { Attached, AttachOptions, BesideEnd } from '../runtime.ts';
import { Frames } from './frames.ts';

/** Interval for polling the engine. */
const pollMs = 20;
/** The interval for a program that keeps running after its streams have closed. */
const pollMsMax = 1_000;
const resizesMax = 50;

interface ExecState {
  readonly Running: boolean;
  readonly ExitCode: number | null;
  /** On this machine. */
  readonly Pid: number;
}

export interface ExecOptions {
  readonly engine: Engine;
  readonly container: string;
  readonly argv: readonly string[];
  /** `container.substitute`. */
  readonly substitute?: readonly string[] | undefined;
}

/** The container has the values, which the agent has only in sealed form. */
async function substitutedWords({
  engine,
  container,
  argv,
  substitute,
}: ExecOptions): Promise<readonly string[]> {
  if (!substitute?.some((name) => argv.some((word) => word.includes(`\${${name}}`)))) return argv;
  const { Config } = await engine.ask<{ readonly Config: { readonly Env: readonly string[] } }>({
    path: `/containers/${container}/json`,
  });
  const variables = Object.fromEntries(
    Config.Env.map((entry) => entry.split(/=(.*)/s, 2) as [string, string]),
  );
  return argv.map((word) => substituted(word, substitute, variables));
}

/** Runs a program. `onEnd` is called once, unless the returned function cancels it first. */
export function runInContainer(options: ExecOptions, onEnd: (end: BesideEnd) => void): () => void {
  let isOver = false;
  let id: string | undefined;
  let stream: Duplex | undefined;
  const kill = (): void => {
    if (id !== undefined) void signalExec(options.engine, id, 'SIGKILL');
    stream?.destroy(); // A program of another user may survive the signal, so close its connection too.
  };
  const settle = (end: BesideEnd): void => {
    if (!isOver) onEnd(end);
    isOver = true;
  };
  const run = async (): Promise<BesideEnd> => {
    const { engine, container } = options;
    const made = await engine.ask<{ readonly Id: string }>({
      method: 'POST',
      path: `/containers/${container}/exec`,
      body: { Cmd: await substitutedWords(options), AttachStdout: true, AttachStderr: true },
    });
    id = made.Id;
    if (isOver) return failed('was ended');
    const body = { Detach: false, Tty: false };
    stream = await engine.upgrade({ path: `/exec/${id}/start`, body });
    if (isOver) kill();
    const output = await outputOf(stream);
    const code = await exitCodeOf(engine, id);
    return { words: `exited with code ${code}`, hasSucceeded: code === 0, output };
  };
  void run().then(settle, (error: unknown) =>
    settle({
      ...failed(`could not be started: ${messageOf(error)}`),
      ...(error instanceof EngineGone && { isInconclusive: true }),
    }),
  );
  return () => {
    isOver = true;
    kill();
  };
}

const failed = (words: string): BesideEnd => ({ words, hasSucceeded: false, output: '' });

/** The tail of its output. */
export async function outputOf(stream: AsyncIterable<unknown>): Promise<string> {
  const frames = new Frames();
  let written: Buffer = Buffer.alloc(0);
  for await (const piece of stream) {
    const data = frames.push(piece as Buffer).map((frame) => frame.data);
    written = Buffer.concat([written, ...data]).subarray(-outputBytesMax);
  }
  return written.toString().trimEnd();
}

const stateOf = (engine: Engine, id: string): Promise<ExecState> =>
  engine.ask<ExecState>({ path: `/exec/${id}/json` });

/** Call after its streams have closed. The engine may notice the exit slightly later. */
async function exitCodeOf(engine: Engine, id: string): Promise<number> {
  for (let waitMs = pollMs; ; waitMs = Math.min(2 * waitMs, pollMsMax)) {
    const { Running, ExitCode } = await stateOf(engine, id);
    if (!Running) return ExitCode ?? 0;
    await sleep(waitMs);
  }
}

/** Signals the program and its process group. */
async function signalExec(engine: Engine, id: string, name: NodeJS.Signals): Promise<void> {
  try {
    const { Running, Pid } = await stateOf(engine, id);
    if (Running && Pid > 0) process.kill(-Pid, name);
  } catch {
    // It has exited, or runs as another user and ends with its container.
  }
}

/** Connects a program in a container to streams. Throws EngineError or EngineGone. */
export async function attachInContainer(
  { engine, container, argv }: ExecOptions,
  terminal: AttachOptions['terminal'],
): Promise<Attached> {
  const isTerminal = terminal !== undefined;
  const { Id: id } = await engine.ask<{ readonly Id: string }>({
    method: 'POST',
    path: `/containers/${container}/exec`,
    body: {
      Cmd: argv,
      AttachStdin: true,
      AttachStdout: true,
      AttachStderr: true,
      Tty: isTerminal,
      ...(isTerminal && { Env: [`TERM=${terminal.term}`], ConsoleSize: [terminal.rows, terminal.columns] }),
    },
  });
  const connection = await engine.upgrade({
    path: `/exec/${id}/start`,
    body: { Detach: false, Tty: isTerminal },
  });
  connection.on('error', () => {}); // The exit is reported separately.
  const resize = async ({ columns, rows }: TerminalSize): Promise<void> => {
    const path = `/exec/${id}/resize?w=${columns}&h=${rows}`;
    // Its terminal may appear slightly later than its streams.
    for (let tries = 0; tries < resizesMax && !connection.destroyed; tries += 1) {
      try {
        return await engine.perform({ method: 'POST', path });
      } catch {
        await sleep(pollMs);
      }
    }
  };
  if (isTerminal) void resize(terminal);
  const output = new PassThrough();
  const errorOutput = new PassThrough();
  const passed = passOn(connection, isTerminal ? output : { output, errorOutput });
  return {
    input: connection,
    output,
    ...(!isTerminal && { errorOutput }),
    resize: (size) => void (isTerminal && resize(size)),
    signal: (name) => void signalExec(engine, id, name),
    close: () => {
      void signalExec(engine, id, 'SIGKILL');
      connection.destroy();
    },
    ended: passed
      .then(() => exitCodeOf(engine, id))
      .then(
        (code) => ({ code }),
        (error: unknown) => ({ failure: messageOf(error) }),
      ),
  };
}

/** Copies with backpressure, and ends `to` when the connection closes. */
async function passOn(
  connection: Duplex,
  to: PassThrough | { readonly output: PassThrough; readonly errorOutput: PassThrough },
): Promise<void> {
  const frames = new Frames();
  try {
    for await (const piece of connection as AsyncIterable<Buffer>) {
      if (to instanceof PassThrough) await writeTo(to, piece);
      else {
        for (const { isError, data } of frames.push(piece)) {
          await writeTo(isError ? to.errorOutput : to.output, data);
        }
      }
    }
  } catch {
    // The engine or the client has disconnected. The exit code is fetched next.
  }
  for (const stream of to instanceof PassThrough ? [to] : [to.output, to.errorOutput]) stream.end();
}
