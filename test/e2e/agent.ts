// One agent of a test cluster: a process with its arguments.

import { join } from 'node:path';
import { Program } from './program.ts';

export function makeAgent(options: {
  /** Has a folder `logs`. */
  readonly directory: string;
  /** Of its node. */
  readonly id: string;
  /** URLs. */
  readonly peers: readonly string[];
  readonly labels?: Readonly<Record<string, string>>;
  /** Peers on other machines are allowed. */
  readonly insecure?: boolean;
  /** Further arguments of `orion agent start`. */
  readonly more?: readonly string[];
  /** Of the command that starts it ({@link Program}). */
  readonly prefix?: readonly string[];
}): Program {
  const { directory, id, peers, labels = {}, insecure = false, more = [], prefix = [] } = options;
  const dataDir = join(directory, id);
  const args = ['agent', 'start', '--peers', peers.join(','), '--node-id', id, '--data-dir', dataDir];
  for (const [key, value] of Object.entries(labels)) args.push('--label', `${key}=${value}`);
  if (insecure) args.push('--insecure');
  args.push(...more);
  return new Program({ id, args, dataDir, logFile: join(directory, 'logs', `${id}.log`), prefix });
}
