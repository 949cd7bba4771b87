// Adds and removes the named disks of a node. Neither changes a file.

import { isWithin } from '../../lib/posix-path.ts';
import { agentSupports } from '../../model/capabilities.ts';
import type { ApplyResult } from '../../model/command.ts';
import type { Node } from '../../model/objects.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import { containerMounts } from '../../model/security/privileges.ts';
import { isReserving } from '../../model/services/replica.ts';
import { type NamedDisk, placesMax } from '../../model/volumes/place-schema.ts';
import { diskDirectory, hasNamedDisk, placeProblem } from '../../model/volumes/places.ts';
import { type CommandOf, notFound, refused } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { same } from '../../server/state/same.ts';
import { withField } from '../../server/state/with-field.ts';

const overlap = (a: string, b: string): boolean => isWithin(a, [b]) || isWithin(b, [a]);

export function addDisk(overlay: Overlay, { name, disk }: CommandOf<'node.addDisk'>): ApplyResult {
  const node = overlay.get('node', name);
  if (node === undefined) return notFound('Node', name);
  const { disks = [] } = node.spec;
  if (disks.some((one) => same(one, disk))) return { kind: 'done' };
  const obstacle = obstacleToAdd(overlay, node, disk);
  if (obstacle !== undefined) return refused('CONFLICT', ['disk-not-added', obstacle]);
  overlay.put('node', { ...node, spec: { ...node.spec, disks: [...disks, disk] } });
  return { kind: 'done' };
}

function obstacleToAdd(overlay: Overlay, node: Node, { name, path }: NamedDisk): Reason | undefined {
  const { disks = [] } = node.spec;
  if (!agentSupports(node, 'level4')) return ['agent-too-old', node.metadata.name];
  if (disks.length + 1 >= placesMax) return ['too-many-disks', placesMax - 1];
  const other = disks.find((one) => one.name === name || overlap(one.path, path));
  if (other !== undefined) return ['disk-overlaps', other.name, other.path];
  // The agent verifies the mounts that are open to developers only when a container starts.
  for (const { spec } of overlay.assignmentsOfNode(node.metadata.name).filter(isReserving)) {
    const exposing = containerMounts(spec.workload).find(
      ({ source }) =>
        isWithin(source, spec.mountRules?.directories ?? []) && overlap(source, `${path}/${diskDirectory}`),
    );
    if (exposing !== undefined) return ['disk-exposed', spec.service, exposing.source];
  }
  return undefined;
}

/** The route has checked the data that the node reports. A holder or a mirror may give up a disk that has failed. */
export function removeDisk(overlay: Overlay, { name, disk }: CommandOf<'node.removeDisk'>): ApplyResult {
  const node = overlay.get('node', name);
  if (node === undefined) return notFound('Node', name);
  if (!hasNamedDisk(node, disk)) return refused('NOT_FOUND', ['no-such-disk', name, disk]);
  const user = overlay.volumes().find(({ spec, status }) => {
    const others = [...(status.holders ?? []), status.mirror?.node, status.device?.stale?.node];
    const holders = placeProblem(node, disk) === undefined ? others : [];
    return spec.disk === disk && [status.node, status.operation?.to, ...holders].includes(name);
  });
  if (user !== undefined) return refused('CONFLICT', ['disk-in-use', name, disk, user.metadata.name]);
  const isOther = (one: { readonly name: string }): boolean => one.name !== disk;
  overlay.put('node', {
    ...node,
    spec: withField(node.spec, 'disks', node.spec.disks?.filter(isOther)),
    status: withField(node.status, 'places', node.status.places?.filter(isOther)),
  });
  return { kind: 'done' };
}
