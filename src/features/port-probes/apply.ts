// Sets and removes the condition of a node with blocked ports.

import type { ApplyResult } from '../../model/command.ts';
import { reachableType } from '../../model/scheduling/node.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import { withConditions } from '../../server/state/conditions.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import type { PortCommand } from './schema.ts';

export const portProbeState = { appliers: { 'node.ports': recordPorts } } satisfies FeatureState<PortCommand>;

function recordPorts(overlay: Overlay, { node: name, blockage }: CommandOf<'node.ports'>): ApplyResult {
  const node = overlay.get('node', name);
  if (node === undefined) return stale(`node "${name}" is gone`);
  const conditions =
    blockage === undefined
      ? node.status.conditions.filter(({ type }) => type !== reachableType)
      : withConditions(
          node.status.conditions,
          [{ type: reachableType, status: 'False', ...blockage }],
          overlay.time,
        );
  overlay.put('node', { ...node, status: { ...node.status, conditions } });
  if (blockage !== undefined) {
    recordEvent(overlay, {
      type: 'Warning',
      reason: 'PortBlocked',
      message: blockage.message,
      regarding: { kind: 'Node', name, uid: node.metadata.uid },
      source: 'node',
    });
  }
  return { kind: 'done' };
}
