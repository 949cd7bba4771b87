// Records an isolation stop in the row of its node, and as an event of each service and job.

import type { ApplyResult } from '../../model/command.ts';
import { jobNameOf } from '../../model/jobs/jobs.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import type { IsolationCommand } from './schema.ts';

export const isolationStopState = {
  appliers: { 'node.isolated': recordIsolation },
} satisfies FeatureState<IsolationCommand>;

function recordIsolation(
  overlay: Overlay,
  { node: name, id, services }: CommandOf<'node.isolated'>,
): ApplyResult {
  const node = overlay.get('node', name);
  if (node === undefined) return stale(`node "${name}" is gone`);
  const earlier = node.status.isolations ?? [];
  if (earlier.some((one) => one.id === id)) return { kind: 'done' };
  const isolations = [...earlier.slice(-1), { id, at: overlay.time }];
  overlay.put('node', { ...node, status: { ...node.status, isolations } });
  for (const service of services) {
    const row = overlay.get('service', service) ?? overlay.get('job', jobNameOf(service) ?? '');
    if (row === undefined) continue;
    recordEvent(overlay, {
      regarding: { kind: row.kind, name: row.metadata.name, uid: row.metadata.uid },
      type: 'Warning',
      reason: 'LeaseExpired',
      message: `it was stopped on ${name}, because that node had no contact with the leader until its lease expired`,
      source: 'agent',
    });
  }
  return { kind: 'done' };
}
