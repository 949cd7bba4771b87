// Level 4 (release 0.4.0): nodes have a trust, and placement follows the paths that their agents report.

import { agentSupports } from '../../../model/capabilities.ts';
import { inheritTrust } from '../apply/trust.ts';
import type { Overlay } from '../overlay.ts';

export function migrateToLevel4(overlay: Overlay): void {
  inheritTrust(overlay);
  for (const node of overlay.nodes().filter((one) => agentSupports(one, 'level4')))
    overlay.put('node', { ...node, status: { ...node.status, paths: [] } });
}
