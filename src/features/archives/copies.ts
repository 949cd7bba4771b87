// Replicates an archive to a majority of the voters. No manifest may refer to it before that.
//
// C1. Once any peer has the whole archive, the peer that got the request makes each voter copy it, and counts the copies.
// C2. Unresponsive peers cause no delay while the others are a majority.
// C3. A witness holds nothing, and counts only in place of a voter that is away. So as many peers as a majority hold the archive
//     while that many are there, and writes go on as long as there is a quorum.

import type { Clock } from '../../lib/clock.ts';
import type { ApiEndpoint } from '../../lib/endpoint.ts';
import { messageOf } from '../../lib/errors.ts';
import { sleep } from '../../lib/until.ts';
import { storingPeers } from '../../model/scheduling/witness.ts';
import type { ArchiveCopies, ArchiveName, ArchiveStatus } from '../../protocol/api/archives.ts';

export interface CopiesOptions {
  readonly clock: Clock;
  /** Every member of the cluster; this one without an endpoint. */
  readonly members: () => readonly CopyingPeer[];
  /** The status of the archive on a peer. With `isToCopy`, that peer also starts to copy it. */
  readonly ask: (
    peer: ApiEndpoint | undefined,
    archive: ArchiveName,
    isToCopy: boolean,
  ) => Promise<ArchiveStatus>;
}

interface CopyingPeer {
  readonly id: string;
  readonly voter: boolean;
  readonly witness: true | undefined;
  /** This peer has no connection to it. */
  readonly isAway: boolean;
  readonly endpoint: ApiEndpoint | undefined;
}

/** Polling interval per peer. */
const askAgainMs = 100;

/** How many peers must store an archive (C3). */
function copiesNeeded(members: readonly CopyingPeer[]): number {
  const voters = members.filter(({ voter }) => voter);
  const majority = Math.floor(voters.length / 2) + 1;
  const witnesses = voters.filter(({ witness }) => witness).length;
  const present = storingPeers(members).filter(({ isAway }) => !isAway).length;
  return Math.max(1, majority - witnesses, Math.min(majority, present));
}

/** Resolves once a majority has the archive, once it is clear that no peer has it, or after `withinMs`. */
export async function copyToMajority(
  archive: ArchiveName,
  withinMs: number,
  { clock, members, ask }: CopiesOptions,
): Promise<ArchiveCopies> {
  const peers = members().filter(({ witness }) => !witness);
  const storing = storingPeers(members());
  const found = new Map<string, ArchiveStatus>();
  const problems = new Map<string, string>();
  const holds = ({ id }: CopyingPeer): boolean => found.get(id)?.state === 'complete';
  const copies = (): number => storing.filter(holds).length;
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
        if (copies() >= copiesNeeded(members()) || isNowhere) return end();
        await sleep(askAgainMs, { clock });
      }
    };
    for (const peer of peers) void follow(peer);
  });
  const needed = copiesNeeded(members());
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
