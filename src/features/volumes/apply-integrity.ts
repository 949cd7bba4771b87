// Requested verifications, and the events for the damage and the collapses that agents report.

import { agentSupports } from '../../model/capabilities.ts';
import type { ApplyResult } from '../../model/command.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import { groupOf, groupsOf } from '../../model/volumes/groups.ts';
import { isAlive } from '../../model/volumes/operations.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, notFound, refused, stale } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { obstacleInVolumes } from './apply-tasks.ts';
import { volumeLimits } from './limits.ts';

export const integrityAppliers = { 'volume.verify': startVerification, 'volume.announce': announce };

function startVerification(overlay: Overlay, { name, id }: CommandOf<'volume.verify'>): ApplyResult {
  if (overlay.get('volume', name) === undefined) return notFound('Volume', name);
  const group = groupOf(groupsOf(overlay), name);
  if (group === undefined) return refused('CONFLICT', ['volume-without-data', name]);
  const obstacle = obstacleOnOwner(overlay, group.node) ?? obstacleInVolumes(group.volumes, 'verify');
  if (obstacle !== undefined) return refused('CONFLICT', ['verification-blocked', name, obstacle]);
  const task = { id, kind: 'verify', node: group.node, since: overlay.time } as const;
  for (const one of group.volumes)
    overlay.put('volume', { ...one, status: { ...one.status, tasks: [...(one.status.tasks ?? []), task] } });
  return { kind: 'done' };
}

function obstacleOnOwner(overlay: Overlay, node: string): Reason | undefined {
  if (!isAlive(node, overlay)) return ['owner-down', node];
  return agentSupports(overlay.get('node', node), 'level4') ? undefined : ['agent-too-old', node];
}

function announce(overlay: Overlay, command: CommandOf<'volume.announce'>): ApplyResult {
  const { name, uid } = command.volume;
  const { id, reason } = command;
  const volume = overlay.get('volume', name);
  if (volume?.metadata.uid !== uid || volume.status.announced?.includes(id) === true)
    return stale(`volume "${name}" has changed`);
  const announced = [...(volume.status.announced ?? []), id].slice(-volumeLimits.announcedMax);
  overlay.put('volume', { ...volume, status: { ...volume.status, announced } });
  const message = command.message.slice(0, volumeLimits.errorCharsMax);
  const regarding = { kind: 'Volume', name, uid } as const;
  recordEvent(overlay, { regarding, type: 'Warning', reason, message, source: 'agent' });
  return { kind: 'done' };
}
