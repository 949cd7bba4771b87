// Plans a commit for an agent: `plan-main.js DIRECTORY`, with a PlanRequest as JSON on standard input. It writes plan.json and a
// HEX.tar for each archive to the directory, or exits with status 1 or `machineFaultStatus`, and the reason on standard error.

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { present } from '../lib/assert.ts';
import { messageOf } from '../lib/errors.ts';
import { machineFaultStatus } from '../model/commit-plan.ts';
import { serveHelper } from '../platform/process/serve-helper.ts';
import { planCommit, type PlanRequest } from './plan.ts';

await serveHelper(writePlan, (error) => ({
  stderr: `${messageOf(error)}\n`,
  status: isFaultOfMachine(error) ? machineFaultStatus : 1,
}));

async function writePlan(request: PlanRequest): Promise<string> {
  const directory = present(process.argv[2], 'the argument is a directory');
  const { plan, files, archives } = await planCommit(request);
  try {
    for (const { source, read } of archives)
      await writeFile(join(directory, `${source.digest.replace('sha256:', '')}.tar`), read(0));
    await writeFile(join(directory, 'plan.json'), JSON.stringify(plan), { mode: 0o600 });
    return '';
  } finally {
    files.release();
  }
}

/** Only the code decides, because the message may quote the commit. */
function isFaultOfMachine(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return (
    ('code' in error && /^(ENOSPC|ENOMEM|EAGAIN|EIO)$/.test(String(error.code))) ||
    isFaultOfMachine(error.cause)
  );
}
