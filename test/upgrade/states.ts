// Whether the peers of a running cluster hold the same state: a backup of each names the hash of its rows.

import { type BackupHeader, readBackup } from '../../src/protocol/backup.ts';
import type { Cluster } from '../e2e/cluster.ts';
import type { Peer } from '../e2e/peer.ts';

/** Headers of backups of all peers at one index. Waits until they have applied the same entries, so nobody may write for long. */
export function statesAtOneIndex(cluster: Cluster): Promise<readonly BackupHeader[]> {
  return cluster.until('all peers have applied the same entries', async () => {
    const headers = await Promise.all(cluster.peers.map(headerOf));
    if (new Set(headers.map(({ index }) => index)).size === 1) return headers;
    throw new Error(headers.map(({ index }) => index).join(', '));
  });
}

async function headerOf(peer: Peer): Promise<BackupHeader> {
  const enough = new AbortController();
  try {
    const url = `${peer.api}/api/backup?consistency=stale`;
    const answer = await fetch(url, { signal: enough.signal });
    if (!answer.ok || answer.body === null) throw new Error(`${peer.id} returned ${answer.status}`);
    return await headerIn(answer.body);
  } finally {
    enough.abort(); // A peer writes one backup at a time: the next one waits for the end of this.
  }
}

export async function headerIn(backup: AsyncIterable<Uint8Array>): Promise<BackupHeader> {
  for await (const part of readBackup(backup)) if (part.kind === 'header') return part.header;
  throw new Error('a backup begins with its header');
}
