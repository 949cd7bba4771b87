// Responds to the leader's requests about repositories. They change no backup, and take no lock.

import { messageOf } from '../../src/lib/errors.ts';
import { boundedSummaries } from '../../src/model/volumes/versions.ts';
import {
  type checkBackups,
  checkMs,
  type listBackups,
  snapshotsMax,
} from '../../src/protocol/agent/backup-orders.ts';
import type { BodyOf, ResultOf } from '../../src/protocol/agent/declare.ts';
import type { readBackupVersion } from '../../src/protocol/agent/versions.ts';
import { within } from '../deadline.ts';
import { listSnapshots, openRepository } from './repository.ts';
import { openMs } from './restic.ts';
import { inResticSlot } from './slots.ts';
import { dumpVersion, summaryIn } from './versions.ts';

type Node = Parameters<typeof openRepository>[0];

const describeError = (error: unknown): string => messageOf(error).slice(0, 4_096);

export async function listRepository(
  node: Node,
  { repository }: BodyOf<typeof listBackups>,
  session: AbortSignal,
): Promise<ResultOf<typeof listBackups>> {
  try {
    const listed = await inResticSlot('query', { signal: session }, async () =>
      listSnapshots(await openRepository(node, repository, session), session),
    );
    const newest = (listed ?? []).slice(0, snapshotsMax);
    const tagsByVersion = new Map(
      newest.flatMap(({ version, tags }) => (version === undefined ? [] : [[version, tags] as const])),
    );
    return {
      snapshots: newest.map(({ snapshot, time, uid, isSuccessor, version, lossTime, isOfOtherSide }) => ({
        snapshot,
        time,
        uid,
        isSuccessor,
        version,
        lossTime,
        isOfOtherSide,
      })),
      versions: boundedSummaries(Array.from(tagsByVersion, ([id, tags]) => [id, summaryIn(tags)])),
    };
  } catch (error) {
    return { snapshots: [], error: describeError(error) };
  }
}

export async function readVersionInRepository(
  node: Node,
  { repository, snapshot }: BodyOf<typeof readBackupVersion>,
  session: AbortSignal,
): Promise<ResultOf<typeof readBackupVersion>> {
  try {
    const text = await inResticSlot('query', { signal: session }, () =>
      within(session, openMs, 'the repository could not be read in time', async (signal) =>
        dumpVersion((await openRepository(node, repository, signal)).restic, snapshot, signal),
      ),
    );
    return { text };
  } catch (error) {
    return { error: describeError(error) };
  }
}

/**
 * Backups go on meanwhile, and the leader holds back their retention. The check ends with the session, because the next leader knows
 * nothing of it, and might remove what it reads.
 */
export async function checkRepository(
  node: Node,
  { repository, subset }: BodyOf<typeof checkBackups>,
  session: AbortSignal,
): Promise<ResultOf<typeof checkBackups>> {
  const data = subset === undefined ? '--read-data' : `--read-data-subset=${subset.part}/${subset.parts}`;
  try {
    await inResticSlot('background', { signal: session }, () =>
      within(session, checkMs, 'it did not end in time', async (signal) => {
        const open = await openRepository(node, repository, signal);
        await listSnapshots(open, signal);
        await open.restic(['check', '--quiet', '--no-lock', data], { signal });
      }),
    );
    return {};
  } catch (error) {
    return { error: describeError(error) };
  }
}
