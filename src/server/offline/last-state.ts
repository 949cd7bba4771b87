// Reads the state with which a recovery of a stopped peer would begin. A running peer without a leader cannot show it: after a
// restart, it does not know which of its entries were committed.

import { membersOf } from '../../../raft/membership.ts';
import { asPeerId } from '../../../raft/types.ts';
import { present } from '../../lib/assert.ts';
import type { LastState, StoppedPeer } from '../../protocol/recovery.ts';
import { readMarker } from '../storage/gave-way.ts';
import { withStorage } from '../storage/open.ts';
import { keepingOwner } from './owner.ts';
import { replayInMemory } from './replay.ts';
import { inspectSurvivor, newestConfiguration } from './survivor.ts';

/** Changes neither the log nor the state. Throws like {@link inspectSurvivor}. */
export const readLastState = ({ dataDir, id }: StoppedPeer): Promise<LastState> =>
  keepingOwner(dataDir, async () => {
    const found = await inspectSurvivor(dataDir, id);
    return withStorage({ directory: dataDir, peerId: asPeerId(id) }, async (storage) => {
      const { restored } = storage.log;
      const genesis = present(restored.genesis, 'a survivor has a genesis');
      const { view, time } = await replayInMemory(storage);
      const gaveWayTo = readMarker(dataDir, found.epoch)?.takeover;
      const members = membersOf(newestConfiguration(restored, genesis));
      const apis = new Map<string, string>(members.map(({ peerId, api }) => [peerId, api]));
      if (gaveWayTo !== undefined) apis.set(gaveWayTo.peer, gaveWayTo.api);
      return {
        found,
        timeMs: time,
        level: view.level,
        gaveWayTo,
        peers: [...apis].map(([name, api]) => ({ id: name, api })),
        nodes: [...view.nodes.values()],
        members: [...view.services.values(), ...view.table('job').values()],
        replicas: [...view.assignments.values()],
        volumes: [...view.table('volume').values()],
      };
    });
  });
