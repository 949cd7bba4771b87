// The parent's side of a call to a one-shot helper program (serve-helper.ts). The request is one line of JSON on standard input, so
// its secrets reach neither arguments nor variables. The result is on standard output, and the reason of a failure on standard error.

import { Readable } from 'node:stream';
import { helperPath, type HelperProgram } from '../helper-programs.ts';
import { run, RunError, type RunOptions, type StreamOptions, streamOutput } from './run.ts';

interface HelperOptions {
  /** The command that precedes Node, such as one that changes the user. */
  readonly prefix?: readonly string[];
  /** Creates the error that a failed call throws. Default: one with the helper's reason as its message. */
  readonly toError?: (failure: RunError) => Error;
}

/** Resolves with the helper's output. Rejects with the result of `toError`, or with the reason of the signal. */
export function callHelper(
  name: HelperProgram,
  request: unknown,
  options: HelperOptions & RunOptions,
): Promise<string> {
  return run(buildCommand(name, options), { ...options, ...passRequest(request) }).catch((error: unknown) => {
    throw translate(error, options);
  });
}

/** Streams an output of any size, and fails as {@link callHelper} does. The helper starts with the first read. */
export function streamHelper(
  name: HelperProgram,
  request: unknown,
  options: HelperOptions & StreamOptions,
): Readable {
  async function* read(): AsyncGenerator<Buffer, void> {
    try {
      yield* streamOutput(buildCommand(name, options), { ...options, ...passRequest(request) });
    } catch (error) {
      throw translate(error, options);
    }
  }
  return Readable.from(read(), { objectMode: false });
}

const buildCommand = (name: HelperProgram, { prefix = [] }: HelperOptions): readonly string[] => [
  ...prefix,
  process.execPath,
  helperPath(name),
];

/** A helper has nothing to clean up, so it needs no grace. */
const passRequest = (request: unknown): Pick<RunOptions, 'input' | 'graceMs'> => ({
  input: `${JSON.stringify(request)}\n`,
  graceMs: 0,
});

function translate(error: unknown, { toError }: HelperOptions): unknown {
  if (!(error instanceof RunError)) return error;
  return toError?.(error) ?? new Error(error.reason, { cause: error });
}
