// The leader, and how many voters the cluster can lose.

import type { VNode } from 'preact';
import { quorumSpan } from '../../src/views/pages/pulse.ts';
import { store } from '../live/store.ts';
import { Tile } from '../ui/parts.tsx';
import { spans } from '../ui/text.tsx';

export function QuorumTile(): VNode {
  const { world } = store;
  if (world.cluster === undefined)
    return (
      <Tile title="Quorum" value="–">
        not known yet
      </Tile>
    );
  return (
    <Tile title="Quorum" value={world.cluster.leader ?? 'No peer'} unit="leads">
      {spans([quorumSpan(world)])}
    </Tile>
  );
}
