// Runs the tools that make a release.

import { bulkTool, run } from '../../platform/process/run.ts';

/** Runs a program in `cwd` and returns its output. Throws with its error output if it fails. */
export async function runIn(cwd: string, ...command: readonly string[]): Promise<string> {
  return (await run(command, { ...bulkTool, cwd })).trim();
}
