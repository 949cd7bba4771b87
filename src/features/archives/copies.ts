// Copies of an archive on a majority of the voters: before that, no apply may name it.
//
// C1. The peer that is asked has each voter copy it once some peer holds all of it, and counts those that do.
// C2. Peers that do not answer hold nobody up while the others are a majority.

import type { Clock } from '../../lib/clock.ts';
import type { ApiEndpoint } from '../../lib/endpoint.ts';
import { messageOf } from '../../lib/errors.ts';
import type { ArchiveCopies, ArchiveName, ArchiveStatus } from '../../protocol/api/archives.ts';

export interface CopiesOptions {
  readonly clock: Clock;
  /** Every member of the cluster; this one without an endpoint. */
  readonly members: () => readonly CopyingPeer[];
  /** What a peer has of it. With `isToCopy` it begins to copy it from others. */
  readonly ask: (
    peer: ApiEndpoint | undefined,
    archive: ArchiveName,
    isToCopy: boolean,
  ) => Promise<ArchiveStatus>;
}

interface CopyingPeer {
  readonly id: string;
  readonly isVoter: boolean;
  readonly endpoint: ApiEndpoint | undefined;
}

/** Between two questions to the same peer, in milliseconds. */
const askAgainMs = 100;

/** Resolves once a majority holds it, once it is clear that nobody does, or after `withinMs`. */
export async function copyToMajority(
  archive: ArchiveName,
  withinMs: number,
  { clock, members, ask }: CopiesOptions,
): Promise<ArchiveCopies> {
  const peers = members();
  const needed = Math.floor(peers.filter(({ isVoter }) => isVoter).length / 2) + 1;
  const found = new Map<string, ArchiveStatus>();
  const problems = new Map<string, string>();
  const holds = ({ id }: CopyingPeer): boolean => found.get(id)?.state === 'complete';
  const copies = (): number => peers.filter((peer) => peer.isVoter && holds(peer)).length;
  await new Promise<void>((resolve) => {
    const over = new AbortController();
    const end = (): void => {
      over.abort();
      cancel();
      resolve();
    };
    const cancel = clock.after(withinMs, end);
    const follow = async (peer: CopyingPeer): Promise<void> => {
      while (!over.signal.aborted && !holds(peer)) {
        try {
          found.set(peer.id, await ask(peer.endpoint, archive, peers.some(holds))); // C1
          problems.delete(peer.id);
        } catch (error) {
          problems.set(peer.id, `${peer.id}: ${messageOf(error)}`);
        }
        const isNowhere = found.size === peers.length && !peers.some(holds);
        if (copies() >= needed || isNowhere) return end();
        await new Promise<void>((wake) => void clock.after(askAgainMs, wake));
      }
    };
    for (const peer of peers) void follow(peer);
  });
  const isSilent = ({ id }: CopyingPeer): boolean => !found.has(id) && !problems.has(id);
  const silent = copies() < needed ? peers.filter(isSilent) : [];
  return {
    digest: archive.digest,
    copies: copies(),
    needed,
    received: [...found.values()].reduce((sum, { received }) => sum + received, 0),
    problems: [...problems.values(), ...silent.map(({ id }) => `${id}: it has not answered yet`)],
  };
}
