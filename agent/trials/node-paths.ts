// Decides which of its read-only bind mounts an isolated service gets (I1 of ../runtimes/isolated.ts).
//
// A read-only mount does not keep a program from using a socket or a pipe in it, which may lead to the live app. And a file system
// that is mounted below it stays writable.

import { realpath } from 'node:fs/promises';
import { normalPath } from '../../src/model/services/binding.ts';
import type { Mount } from '../../src/model/services/container-schema.ts';
import { isSupplied } from '../../src/model/services/node-mounts.ts';
import { quickTool, tryRun } from '../../src/platform/process/run.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { findUnreachable, prepareMounts } from '../mounts/directories.ts';
import { findUnmounted } from '../mounts/expected-mounts.ts';
import { mountsWithin } from '../mounts/mount-points.ts';
import { isForgone } from '../mounts/supplied.ts';

/** They lead to the devices, processes or sockets of the whole node. */
const systemPath = /^\/(dev|proc)(\/|$)|^\/(run|tmp|var|var\/lib|var\/run)?$/;
/** A library may have millions of files further down. */
const socketDepthMax = 2;

/** Returns `assigned` with the mounts that it gets, and why the node cannot provide those that are missing. */
export async function withUsableMounts(
  directory: string,
  assigned: Assigned,
  signal: AbortSignal,
): Promise<{ readonly assigned: Assigned; readonly problems: readonly string[] }> {
  const { mounts: wanted, ...workload } = assigned.workload;
  const mounts: Mount[] = [];
  const problems: string[] = [];
  for (const mount of wanted ?? []) {
    if (isSupplied(mount)) mounts.push(mount);
    else if (!isForgone(mount) && !systemPath.test(normalPath(mount.source))) {
      const problem = await mountProblem(directory, {
        ...assigned,
        workload: { ...workload, mounts: [mount] },
      });
      if (problem !== undefined) problems.push(problem);
      else if (!(await hasInnerMounts(mount)) && !(await mayHaveSocket(mount, signal))) mounts.push(mount);
    }
  }
  return {
    assigned: { ...assigned, workload: { ...workload, ...(mounts.length > 0 && { mounts }) } },
    problems,
  };
}

/** Runs the checks that the mounts of a replica get. A read-only source is never created. */
const mountProblem = async (directory: string, assigned: Assigned): Promise<string | undefined> =>
  (await findUnreachable(assigned)) ??
  (await prepareMounts(assigned, { hasStarted: true, create: async () => {} })) ??
  (await findUnmounted(directory, assigned.workload));

async function hasInnerMounts({ source }: Mount): Promise<boolean> {
  const path = await realpath(source).catch(() => source);
  return mountsWithin(path).some((point) => point !== path);
}

/** A directory that the agent may not read does not end the search. */
async function mayHaveSocket({ source }: Mount, signal: AbortSignal): Promise<boolean> {
  const tests = ['-maxdepth', String(socketDepthMax), '(', '-type', 's', '-o', '-type', 'p', ')'];
  const find = ['find', '-H', source, ...tests, '-print', '-quit'];
  const { stdout, error } = await tryRun(find, { ...quickTool, signal });
  if (error !== undefined && error.kind !== 'exited')
    throw new Error(`${source} could not be searched for sockets: ${error.reason}`);
  return stdout !== '';
}
