// Records the paths that nodes have reported.

import type { ApplyResult } from '../../model/command.ts';
import { reportedPaths } from '../../model/scheduling/paths.ts';
import type { CommandOf } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import type { PathCommand } from './schema.ts';

export const pathState = { appliers: { 'node.paths': recordPaths } } satisfies FeatureState<PathCommand>;

function recordPaths(overlay: Overlay, { paths, reports }: CommandOf<'node.paths'>): ApplyResult {
  for (const { node: name, states } of reports) {
    const node = overlay.get('node', name);
    if (node?.status.paths === undefined) continue; // It is gone, or a leader of 0.5.0 has accepted an older agent for it.
    overlay.put('node', { ...node, status: { ...node.status, paths: reportedPaths(paths, states) } });
  }
  return { kind: 'done' };
}
