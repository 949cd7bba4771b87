// Sets and removes the condition of a node on which original containers run.

import type { ApplyResult } from '../../model/command.ts';
import { originalsType } from '../../model/scheduling/node.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import { withConditions } from '../../server/state/conditions.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import type { OriginalCommand } from './schema.ts';

export const originalState = {
  appliers: { 'node.originals': recordOriginals },
} satisfies FeatureState<OriginalCommand>;

function recordOriginals(
  overlay: Overlay,
  { node: name, message }: CommandOf<'node.originals'>,
): ApplyResult {
  const node = overlay.get('node', name);
  if (node === undefined) return stale(`node "${name}" is gone`);
  const conditions =
    message === undefined
      ? node.status.conditions.filter(({ type }) => type !== originalsType)
      : withConditions(
          node.status.conditions,
          [{ type: originalsType, status: 'False', reason: 'OriginalRunning', message }],
          overlay.time,
        );
  overlay.put('node', { ...node, status: { ...node.status, conditions } });
  if (message !== undefined) {
    const regarding = { kind: 'Node', name, uid: node.metadata.uid } as const;
    recordEvent(overlay, { type: 'Warning', reason: 'OriginalRunning', message, regarding, source: 'node' });
  }
  return { kind: 'done' };
}
