// Prepares a commit: fetches it, plans its deployment, and uploads its archives.
//
// P1. The planner may run code of the repository, such as a PM2 file. It gets a new sandbox, without credentials or network.
// P2. The agent reads the planner's files after its processes have ended, and only if they are regular files.
// P3. A planner that fails or dies has failed its commit, unless the node is known to be at fault. Otherwise a commit that exhausts
//     memory would do so on node after node, with each poll.

import { createReadStream } from 'node:fs';
import { lstat, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ArchiveClient } from '../../src/client/archives.ts';
import { isOrionError, OrionError } from '../../src/lib/errors.ts';
import { type CommitPlan, commitPlanSchema, machineFaultStatus } from '../../src/model/commit-plan.ts';
import type { Commit } from '../../src/model/commit.ts';
import { helperPath } from '../../src/platform/helper-programs.ts';
import type { GitCall, Preparation } from '../../src/protocol/agent/git.ts';
import { within } from '../deadline.ts';
import { commandAs } from '../users/users.ts';
import { gitLimits } from './limits.ts';
import { askRemote, type CallContext, type RemoteResult } from './remote.ts';
import { withWorkDirectory } from './work-directory.ts';

/** P3. The others are those of mount(8), and of a shell that cannot start the planner. */
const nodeFaultStatuses: ReadonlySet<number> = new Set([machineFaultStatus, 32, 126, 127]);

export async function prepareCommit(
  call: Extract<GitCall, { type: 'git.prepare' }>,
  context: CallContext & { readonly archives: Pick<ArchiveClient, 'upload'> },
): Promise<RemoteResult> {
  let commit: Commit | undefined;
  try {
    return await withWorkDirectory(context, async (work, signal) => {
      const fetched = await askRemote(call, { ...context, signal }, work);
      if (fetched.kind !== 'fetched') return fetched;
      ({ commit } = fetched);
      await runPlanner(work, { ...call.preparation, commit }, { ...context, signal });
      const plan = await readPlan(work);
      const prepared = { kind: 'prepared', commit, plan } as const;
      if (Buffer.byteLength(JSON.stringify(prepared)) > gitLimits.resultBytesMax)
        throw new OrionError(
          'TOO_LARGE',
          `the plan of the commit has more than ${gitLimits.resultBytesMax} bytes`,
        );
      for (const { digest, bytes } of plan.archives) {
        const file = await plannedFile(work, `${digest.replace('sha256:', '')}.tar`, bytes);
        await context.archives.upload({
          digest,
          bytes,
          read: (start) => createReadStream(file, { start }),
          signal,
        });
      }
      return prepared;
    });
  } catch (error) {
    if (!isOrionError(error, 'INVALID', 'TOO_LARGE')) throw error;
    return { kind: 'rejected', commit, message: error.message };
  }
}

/** Runs the planner in a new sandbox, without credentials or network (P1). */
async function runPlanner(
  work: string,
  request: Omit<Preparation, 'commit'> & { readonly commit: Commit },
  { sandbox, signal }: CallContext,
): Promise<void> {
  const { planMs, plannerHeapMiB } = gitLimits;
  const inside = sandbox.pathOf(work);
  const node = [process.execPath, `--max-old-space-size=${plannerHeapMiB}`];
  const argv = commandAs(sandbox.user, [...node, helperPath('commitPlanner'), join(inside, 'plan')]);
  const input = { ...request, root: join(inside, 'checkout') };
  const problem = new OrionError('INVALID', `evaluating the commit took more than ${planMs / 1_000} s`);
  const { status, stderr } = await within(signal, planMs, problem, (bounded) =>
    sandbox.run({ argv, input, directory: work, hasNetwork: false, signal: bounded }),
  );
  if (status === 0) return;
  if (status !== null && nodeFaultStatuses.has(status))
    throw new Error(`cannot evaluate the commit: ${stderr.trim()}`);
  const death = `the process that evaluates the commit died; it may use ${plannerHeapMiB} MiB of memory`;
  throw new OrionError('INVALID', status === 1 ? stderr.trim() : death); // P3
}

async function readPlan(work: string): Promise<CommitPlan> {
  const text = await readFile(await plannedFile(work, 'plan.json', gitLimits.resultBytesMax), 'utf8');
  try {
    return commitPlanSchema.parse(JSON.parse(text));
  } catch (error) {
    throw new OrionError('INVALID', 'the plan of the commit is invalid, or too large', { cause: error });
  }
}

/** Returns the path of a file from the planner, and throws unless it is a regular file (P2). */
async function plannedFile(work: string, name: string, bytesMax: number): Promise<string> {
  const file = join(work, 'plan', name);
  const stats = await lstat(file).catch(() => undefined);
  if (stats?.isFile() === true && stats.nlink === 1 && stats.size <= bytesMax) return file;
  throw new OrionError('INVALID', `the commit's ${name} is not a regular file of at most ${bytesMax} bytes`);
}
