// Runs a function in a short process (apart-main.ts) if it accesses a share (H1 of shares.ts).

import { callHelper } from '../../src/platform/process/call-helper.ts';
import { quickTool } from '../../src/platform/process/run.ts';
import { isOnShare, silenceOf } from './shares.ts';

export type CallName =
  | 'createDirectoryHere'
  | 'diskProblem'
  | 'mountProblem'
  | 'testWrite'
  | 'verifiedMounts';

/** `work` is the function `name`, and accesses `paths`. Its arguments and its result are JSON. */
export async function callApart<Args extends unknown[], Result>(
  paths: readonly string[],
  name: CallName,
  work: (...args: Args) => Result | Promise<Result>,
  ...args: Args
): Promise<Result> {
  const shared = paths.find(isOnShare);
  if (shared === undefined) return work(...args);
  const output = await callHelper(
    'shareCall',
    { name, args },
    {
      ...quickTool,
      toError: ({ kind, reason }) => new Error(kind === 'timedOut' ? silenceOf(shared) : reason),
    },
  );
  return (JSON.parse(output) as { readonly result: Result }).result;
}
