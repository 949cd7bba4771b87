// Runs the programs that set up block devices and file systems.

import { bulkTool, tryRun } from '../../../src/platform/process/run.ts';
import { systemPath } from './support.ts';

type Words = readonly (string | number)[];

/** Returns its output. Rejects with a message for the user. */
export async function tool(...words: Words): Promise<string> {
  const { stdout, error } = await tryRun(words.map(String), { ...bulkTool, env: { PATH: systemPath() } });
  if (error !== undefined) throw new Error(error.reason.replaceAll('\n', ' '));
  return stdout.trim();
}

/** Several programs in one call, since each start blocks the agent for a moment. `words` are $1 and up. */
export const script = (lines: string, ...words: Words): Promise<string> =>
  tool('sh', '-ec', lines, 'sh', ...words);
