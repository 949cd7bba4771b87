// Reads the state of a stopped peer in the folder of home.ts, from a copy.

import { cpSync, rmSync } from 'node:fs';
import { asPeerId } from '../../raft/types.ts';
import { assert, present } from '../../src/lib/assert.ts';
import { openStorage } from '../../src/server/storage/open.ts';
import { home } from './home.ts';

/** The last entry in the state, and its hash. */
export async function stateIn(directory: string): Promise<{ readonly index: number; readonly hash: string }> {
  const copy = home.path('copy');
  cpSync(home.path(directory), copy, { recursive: true });
  const storage = await openStorage({ directory: copy, peerId: asPeerId(home.peerId) });
  assert(!(await storage.state.load()).discarded, 'the state is intact');
  const { index, hash } = present(storage.state.snapshot, 'it was flushed');
  await storage.close();
  rmSync(copy, { recursive: true });
  return { index, hash };
}
