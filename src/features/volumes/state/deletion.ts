// Deletes a volume, for a user or with its preview (V5 of src/features/volumes/schema.ts).

import { agentSupports } from '../../../model/capabilities.ts';
import type { ApplyResult } from '../../../model/command.ts';
import type { Node } from '../../../model/objects.ts';
import type { VolumeId } from '../../../model/services/volume-schema.ts';
import { mountsVolume } from '../../../model/services/volumes.ts';
import {
  type CommandOf,
  notFound,
  refused,
  unmetPrecondition,
} from '../../../server/state/apply/validate.ts';
import type { Overlay } from '../../../server/state/overlay.ts';
import { volumeLimits } from '../limits.ts';

/** Replicas that are stopping do not count as users: the agent waits for them. */
export function deleteVolume(overlay: Overlay, command: CommandOf<'volume.delete'>): ApplyResult {
  const { name } = command;
  const volume = overlay.get('volume', name);
  if (volume === undefined) return notFound('Volume', name);
  const unmet = unmetPrecondition(command, volume);
  if (unmet !== undefined) return unmet;
  const { operation } = volume.status;
  if (operation !== undefined && volume.status.phase === 'ready')
    return refused('CONFLICT', ['volume-busy', name, operation.kind]);
  const { node: nodeName = '', usedBy } = volume.status;
  const running = overlay
    .assignmentsOfNode(nodeName)
    .filter(({ spec }) => spec.desired === 'running' && mountsVolume(spec.workload, name));
  const users = [...new Set([...usedBy, ...running.map(({ spec }) => spec.service)])];
  if (users.length > 0) return refused('CONFLICT', ['volume-mounted', name, ...users.slice(0, 10)]);
  overlay.delete(volume);
  // Former owners and holders may have data of it, too, and so may the node of an unfinished conversion.
  const wasFilled = (operation ?? volume.status.results) !== undefined;
  const mayHaveData = (node: Node): boolean =>
    node.metadata.name === nodeName ||
    ((volume.status.phase === 'ready' || wasFilled) && agentSupports(node, 'level3'));
  for (const node of overlay.nodes().filter(mayHaveData)) {
    putDeletions(overlay, node, [...(node.status.deletedVolumes ?? []), { name, uid: volume.metadata.uid }]);
  }
  return { kind: 'deleted' };
}

export function putDeletions(overlay: Overlay, node: Node, deletions: readonly VolumeId[]): void {
  const { deletedVolumes: _before, ...status } = node.status;
  const deletedVolumes = deletions.slice(-volumeLimits.deletionsMax);
  overlay.put('node', { ...node, status: deletions.length === 0 ? status : { ...status, deletedVolumes } });
}
