// Stops an agent from another process, by signalling the holder of its directory's lock.

import { join } from 'node:path';
import { messageOf, OrionError } from '../src/lib/errors.ts';
import { shutdownSignal } from '../src/lib/shutdown-signal.ts';
import { until } from '../src/lib/until.ts';
import { readLock } from './lock.ts';
import { isAlive } from './runtimes/process/process-table.ts';

/**
 * Resolves with the agent's pid once it has exited, or undefined if none runs. With `services`, they stop too and the cluster
 * replaces them. Throws FORBIDDEN for another user's agent.
 */
export async function stopAgent(
  directory: string,
  { services }: { readonly services: boolean },
): Promise<number | undefined> {
  const agent = readLock(join(directory, 'LOCK'));
  if (agent === undefined || !isAlive(agent)) return undefined;
  try {
    process.kill(agent.pid, services ? shutdownSignal : 'SIGTERM');
  } catch (error) {
    if (!isAlive(agent)) return agent.pid;
    const message = `process ${agent.pid} cannot be stopped (${messageOf(error)}): run this as its user`;
    throw new OrionError('FORBIDDEN', message, { cause: error });
  }
  await until(() => !isAlive(agent));
  return agent.pid;
}
