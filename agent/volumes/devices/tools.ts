// Runs the programs that set up block devices and file systems.

import { bulkTool, tryRun } from '../../../src/platform/process/run.ts';
import { systemPath } from './support.ts';

/** Returns its output. Rejects with a message for the user. */
export async function tool(...words: readonly (string | number)[]): Promise<string> {
  const { stdout, error } = await tryRun(words.map(String), { ...bulkTool, env: { PATH: systemPath() } });
  if (error !== undefined)
    throw new Error(`${words.slice(0, 2).join(' ')} failed: ${error.reason.replaceAll('\n', ' ')}`);
  return stdout.trim();
}

export const succeeds = (...words: readonly (string | number)[]): Promise<boolean> =>
  tool(...words).then(
    () => true,
    () => false,
  );
