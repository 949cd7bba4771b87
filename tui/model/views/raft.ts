// The peers, below the state of their log.

import { span, wrapWords } from '../../../src/views/model/cells.ts';
import type { View } from '../../../src/views/model/view.ts';
import { duration, grouped } from '../../../src/views/model/wording.ts';
import { listView } from '../../../src/views/pages/kind-list.ts';
import { quorumSpan } from '../../../src/views/pages/pulse.ts';

const peers = listView('Peer');

export const raftView: View = {
  ...peers,
  body(context) {
    const { world, glyphs, width } = context;
    const { cluster, stats } = world;
    const body = peers.body(context);
    if (cluster === undefined || body.kind !== 'table') return body;
    const parts = [
      ` term ${grouped(cluster.term)}`,
      `index ${grouped(cluster.commitIndex)}`,
      `fsync p99 ${duration(stats?.disk.fsyncP99Ms)}`,
    ];
    const line = [span(parts.map((part) => `${part} ${glyphs.separator} `).join('')), quorumSpan(world)];
    return { ...body, above: wrapWords(line, width, 1) };
  },
};
