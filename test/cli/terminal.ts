// The command line in a test: run in this process, its streams caught.

import { Cli } from 'clipanion';
import { Readable, Writable } from 'node:stream';
import type { Programs } from '../../src/cli/context.ts';
import { run } from '../../src/cli/run.ts';

export interface Outcome {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

const noPrograms: Programs = {
  mainFile: '/nowhere/main.js',
  startPeer: () => Promise.reject(new Error('no test here starts a peer')),
  debugLog: () => Promise.reject(new Error('no test here reads a log')),
  restore: () => Promise.reject(new Error('no test here restores')),
  recover: () => Promise.reject(new Error('no test here recovers')),
  startAgent: () => Promise.reject(new Error('no test here starts an agent')),
  assertRecentData: () => Promise.resolve(),
  readLastState: () => Promise.reject(new Error('no test here reads a peer')),
  checkBackup: () => Promise.reject(new Error('no test here checks a backup')),
  stopAgent: () => Promise.reject(new Error('no test here stops an agent')),
  tui: () => Promise.reject(new Error('no test here draws')),
};

/** Runs `orion ARGS` with `env` as its whole environment, `input` on standard input, and a terminal or none. */
export async function orion(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
  programs: Partial<Programs> = {},
  {
    input = '',
    isTerminal = false,
    isInputTerminal = false,
    columns,
  }: {
    readonly isInputTerminal?: boolean;
    readonly input?: string | Uint8Array;
    readonly isTerminal?: boolean;
    readonly columns?: number;
  } = {},
): Promise<Outcome> {
  const stdout = new Collector(isTerminal, columns);
  const stderr = new Collector(isTerminal, columns);
  const exitCode = await run(args, {
    ...Cli.defaultContext,
    env,
    stdin: Object.assign(Readable.from([input]), { isTTY: isInputTerminal }),
    stdout,
    stderr,
    programs: { ...noPrograms, ...programs },
  });
  return { exitCode, stdout: stdout.text, stderr: stderr.text };
}

/** The command line, and what it leaves on the screen or in a pipe: both streams in their order, and a status other than 0. */
export async function transcript(
  args: readonly string[],
  {
    env = {},
    programs = {},
    isTerminal = false,
    columns,
  }: {
    readonly env?: Readonly<Record<string, string>>;
    readonly programs?: Partial<Programs>;
    readonly isTerminal?: boolean;
    readonly columns?: number;
  } = {},
): Promise<string> {
  const screen = new Collector(isTerminal, columns);
  const exitCode = await run(args, {
    ...Cli.defaultContext,
    env: { NO_COLOR: '1', ...env },
    stdin: Readable.from(['']),
    stdout: screen,
    stderr: screen,
    programs: { ...noPrograms, ...programs },
  });
  const status = exitCode === 0 ? [] : [`[exit status ${exitCode}]`];
  return [`$ orion ${args.join(' ')}`, ...visible(screen), ...status].join('\n');
}

/** The rows that a terminal shows after `text`. */
export function visible({ text }: { readonly text: string }): readonly string[] {
  const rows: string[] = [];
  for (const [, up, row] of text.replaceAll('\u001b', '^').matchAll(/\^\[(\d+)A\^\[J|(.*)\n/g)) {
    if (row === undefined) rows.length -= Number(up);
    else rows.push(row);
  }
  return rows;
}

class Collector extends Writable {
  readonly isTTY: boolean;
  readonly columns: number | undefined;
  text = '';

  constructor(isTTY: boolean, columns: number | undefined) {
    super();
    this.isTTY = isTTY;
    this.columns = columns;
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.text += chunk.toString();
    done();
  }
}
