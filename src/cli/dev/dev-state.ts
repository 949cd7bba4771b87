// dev.json lists the processes of an `orion dev` for other programs (docs/reference/cli.md, "Files of orion
// dev"). It is replaced atomically whenever a pid changes.
//
// An exited process keeps its last pid, with `running: false`. A process restarted by hand does not belong to
// `dev`: it is not listed, and does not stop with it.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { OrionError } from '../../lib/errors.ts';
import { parseJson } from '../../lib/json.ts';
import { replaceFile } from '../../platform/fs/durable-file.ts';
import type { ProcessIdentity } from './process-identity.ts';

export interface DevProcess {
  readonly id: string;
  /** Of the process that runs, or ran last. */
  readonly pid: number;
  readonly dataDir: string;
  readonly running: boolean;
}

interface DevPeer extends DevProcess {
  readonly api: string;
  readonly raft: string;
}

export interface DevState {
  /** The `orion dev` that wrote this. */
  readonly dev: ProcessIdentity;
  /** Path of cluster.toml. */
  readonly config: string;
  readonly peers: readonly DevPeer[];
  readonly agents: readonly DevProcess[];
}

const fileOf = (directory: string): string => join(directory, 'dev.json');

/** Undefined if there is no dev.json. Throws `CONFIG_INVALID` for a file that dev did not write. */
export function readDevState(directory: string): DevState | undefined {
  let text: string;
  try {
    text = readFileSync(fileOf(directory), 'utf8');
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
  const state = parse(text);
  if (state !== undefined) return state;
  throw new OrionError(
    'CONFIG_INVALID',
    `${fileOf(directory)} is damaged: remove it, or name the peers with --peers`,
  );
}

function parse(text: string): DevState | undefined {
  const state = parseJson(text) as Partial<DevState> | null | undefined;
  const isWhole =
    typeof state?.dev?.pid === 'number' &&
    Array.isArray(state.agents) &&
    Array.isArray(state.peers) &&
    state.peers.length > 0 &&
    state.peers.every((peer: Partial<DevPeer> | null) => typeof peer?.api === 'string');
  return isWhole ? (state as DevState) : undefined;
}

export function writeDevState(directory: string, state: DevState): void {
  replaceFile(fileOf(directory), `${JSON.stringify(state, undefined, 2)}\n`);
}
