// Responds to the leader's requests for the backups of a volume.

import { messageOf } from '../../../src/lib/errors.ts';
import type { AgentDown, AgentUp } from '../../../src/protocol/agent/agent.ts';
import { snapshotsMax } from '../../../src/protocol/agent/backup-orders.ts';
import { listSnapshots } from './repository.ts';
import { resticFor } from './restic.ts';

/** `directory`: the agent's. */
export async function listBackups(
  directory: string,
  { requestId, repository }: Extract<AgentDown, { type: 'backups.list' }>,
): Promise<AgentUp> {
  const response = { type: 'backups.listed', requestId } as const;
  try {
    const snapshots = await listSnapshots(resticFor(directory, repository), new AbortController().signal);
    return { ...response, snapshots: snapshots?.slice(0, snapshotsMax) ?? [] };
  } catch (error) {
    return { ...response, snapshots: [], error: messageOf(error).slice(0, 4_096) };
  }
}
