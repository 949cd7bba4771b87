// Finds member clusters that have no link to this hub.

import type { Facts, Finding } from './finding.ts';
import { builtInDelayMs } from './limits.ts';

export function* findMembers({ view }: Facts): Generator<Finding> {
  for (const { metadata, status } of view.table('cluster').values()) {
    if (status.state !== 'away') continue;
    yield {
      kind: 'problem',
      alert: 'cluster-away',
      subject: metadata.name,
      severity: 'critical',
      summary: `Cluster ${metadata.name} is away: it is down, or cannot reach this hub`,
      sinceMs: Date.parse(status.since),
      forMs: builtInDelayMs.member,
    };
  }
}
