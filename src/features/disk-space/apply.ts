// Sets and removes the condition of a node whose disk is full.

import type { ApplyResult } from '../../model/command.ts';
import { diskSpaceType } from '../../model/scheduling/node.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import { withConditions } from '../../server/state/conditions.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import type { DiskCommand } from './schema.ts';

export const diskSpaceState = { appliers: { 'node.disk': recordDisk } } satisfies FeatureState<DiskCommand>;

function recordDisk(overlay: Overlay, { node: name, problem }: CommandOf<'node.disk'>): ApplyResult {
  const node = overlay.get('node', name);
  if (node === undefined) return stale(`node "${name}" is gone`);
  const event =
    problem === undefined
      ? ({ type: 'Normal', reason: 'DiskRecovered', message: 'its disk has space again' } as const)
      : ({ type: 'Warning', reason: 'DiskFull', message: problem } as const);
  const others = node.status.conditions.filter(({ type }) => type !== diskSpaceType);
  const conditions =
    problem === undefined
      ? others
      : withConditions(
          others,
          [{ type: diskSpaceType, status: 'False', reason: 'DiskFull', message: problem }],
          overlay.time,
        );
  overlay.put('node', { ...node, status: { ...node.status, conditions } });
  recordEvent(overlay, {
    ...event,
    regarding: { kind: 'Node', name, uid: node.metadata.uid },
    source: 'node',
  });
  return { kind: 'done' };
}
