// Finds nodes and peers whose clock differs from the leader's.

import { secondsText } from '../../model/volumes/ages.ts';
import type { Facts, Finding } from './finding.ts';
import { alertLimits, builtInDelayMs } from './limits.ts';

const alert = 'clock-skew';

/** A node and a peer of one name are one machine. */
export function findClocks({ view, states, cluster, peerAheadMs }: Facts): readonly Finding[] {
  const peers = cluster.peers.filter(({ role }) => role !== 'leader').map(({ id }) => id);
  const nodes = Array.from(view.nodes.values(), ({ metadata }) => metadata.name);
  const leader = cluster.peers.find(({ role }) => role === 'leader')?.id;
  return [...new Set([...nodes, ...peers])].flatMap((subject): Finding[] => {
    const isNode = view.nodes.get(subject)?.status.state === 'ready';
    const [aheadMs] = [isNode ? states.times.aheadMs(subject) : undefined, peerAheadMs(subject)]
      .filter((one) => one !== undefined)
      .toSorted((a, b) => Math.abs(b) - Math.abs(a));
    if (aheadMs === undefined) return [{ kind: 'unknown', alert, subject }];
    if (Math.abs(aheadMs) <= alertLimits.skewMs) return [];
    const skew = `${secondsText(Math.round(Math.abs(aheadMs) / 1_000))} ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
    const summary = `The clock of ${subject} is ${skew} that of the leader ${leader}. Run \`timedatectl set-ntp true\` on the machine that is wrong.`;
    return [{ kind: 'problem', alert, subject, severity: 'warning', summary, forMs: builtInDelayMs.clock }];
  });
}
