// Level 2 (release 0.2.0): nodes can be cordoned, and the labels of their agents are kept apart from an operator's.

import type { Overlay } from '../overlay.ts';

export function migrateToLevel2(overlay: Overlay): void {
  for (const node of overlay.nodes()) {
    const { labels } = node.metadata;
    overlay.put('node', { ...node, spec: { schedulable: true }, status: { ...node.status, labels } });
  }
}
