// Refuses a data directory that this build cannot run on (src/model/level.ts, L5).
// D1. A state below `oldestLevel` is refused, and so is a log without a state if it begins below that level: its entries would give
//     other rows under today's rules.
// D2. The refusal comes before the first write, so the release that wrote the directory finds it as it left it. LevelDB writes
//     whenever it opens, so it gets a temporary directory of links to the files of the state.
// D3. The superblock records that a directory was accepted, which spares later starts that work.

import { mkdtemp, readdir, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Genesis } from '../../../raft/types.ts';
import { OrionError } from '../../lib/errors.ts';
import { beginsTooOld, oldestLevel, oldestRelease } from '../../model/level.ts';
import { version } from '../../model/version.ts';
import { removeTree } from '../../platform/fs/remove-tree.ts';
import { crashesReader } from './crash-probe.ts';
import { inspectLog } from './inspect.ts';
import { nodeDisk } from './node-disk.ts';
import { levelOnDisk, StateDatabase } from './state-database.ts';
import { findCurrentState } from './state-layout.ts';
import { readSuperblock } from './superblock.ts';

/** Throws FORMAT_TOO_OLD (D1). It writes nothing in `directory`. */
export async function refuseOlderDirectory(directory: string): Promise<void> {
  const copies = await readSuperblock(nodeDisk, directory);
  if (!copies.some((copy) => copy.kind === 'sound' && (copy.content.floor ?? 0) < oldestLevel)) return; // D3
  const level = await peekAtLevel(directory);
  if (level === 'empty') refuseOlderLog(directory, await peekAtLog(directory));
  else if (level !== 'unknown') refuseOlderState(directory, level);
}

export function refuseOlderState(directory: string, level: number): void {
  if (level >= oldestLevel) return;
  throw new OrionError(
    'FORMAT_TOO_OLD',
    `${directory} has data of feature level ${level}, and orion ${version} runs only from level ${oldestLevel} on. Nothing was changed. ` +
      `Upgrade the cluster to orion ${oldestRelease} first. Or stop all peers, and migrate one of them with ` +
      '`orion cluster recover --yes`, after which the others join again.',
  );
}

interface LogExtent {
  readonly genesis: Genesis | undefined;
  readonly baseIndex: number;
  readonly lastIndex: number;
}

/** For a directory without a state. */
export function refuseOlderLog(directory: string, { genesis, baseIndex, lastIndex }: LogExtent): void {
  if (genesis === undefined || !beginsTooOld(genesis) || baseIndex > 0 || lastIndex <= 1) return;
  throw new OrionError(
    'FORMAT_TOO_OLD',
    `${directory} has no state, and orion ${version} cannot rebuild it from the log of an earlier release. Start this peer once with ` +
      `orion ${oldestRelease}, which can. Or, if the other peers have a quorum, let it join them again with an empty data directory.`,
  );
}

/** D2. `unknown`: the state cannot be read this way. The regular open then finds out why, and applies D1 itself. */
export async function peekAtLevel(directory: string): Promise<number | 'empty' | 'unknown'> {
  const state = await findCurrentState(nodeDisk, join(directory, 'state'));
  if (state === undefined) return 'empty';
  return readThroughLinks(resolve(state)).catch(() => 'unknown' as const);
}

async function readThroughLinks(state: string): Promise<number | 'empty' | 'unknown'> {
  const path = await mkdtemp(join(tmpdir(), 'orion-state-'));
  try {
    // LevelDB replaces or deletes its other files, and never writes through their links.
    const names = (await readdir(state)).filter((name) =>
      /^(CURRENT|MANIFEST-\d+|\d+\.(log|ldb))$/.test(name),
    );
    for (const name of names) await symlink(join(state, name), join(path, name));
    if (await crashesReader(path)) return 'unknown';
    const database = await StateDatabase.open({ path, disk: nodeDisk, levelAt: levelOnDisk });
    try {
      return (await database.record()) === undefined ? 'empty' : database.activeLevel;
    } finally {
      await database.close();
    }
  } finally {
    await removeTree(path);
  }
}

async function peekAtLog(directory: string): Promise<LogExtent> {
  let genesis: Genesis | undefined;
  for await (const item of inspectLog({ disk: nodeDisk, directory })) {
    if (item.kind === 'base') genesis ??= item.genesis;
    if (item.kind === 'entry' && item.payload.kind === 'genesis') ({ genesis } = item.payload);
    if (item.kind === 'end') return { ...item, genesis };
  }
  return { genesis, baseIndex: 0, lastIndex: 0 };
}
