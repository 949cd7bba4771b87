// Data outside of volumes, which stays on a lost node (src/model/services/binding.ts).

import type { Service } from '../../../model/objects.ts';
import { activeBindings, dataMountsOf, keptVolumesOf, usesWritten } from '../../../model/services/binding.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import { protectHint } from '../../../views/apps/survival.ts';
import { isProtectable, isProtected } from './hints.ts';
import { replicasOf, type Unit } from './units.ts';

/** Whether its first start will bind it to a node, because it mounts a directory for its data. */
export const willBind = (member: Service, unit: Unit): boolean =>
  member.spec.everyNode !== true &&
  member.status.bindings === undefined &&
  dataMountsOf(member.spec).length > 0 &&
  replicasOf(member, unit).every(({ status }) => status.data === undefined);

export function directoryObstacles(unit: Unit, node: string): readonly Obstacle[] {
  return unit.members.flatMap((member) => {
    const { spec, metadata } = member;
    const bindings = activeBindings(member).filter((one) => one.node === node);
    const sources = bindings.length > 0 || willBind(member, unit) ? dataMountsOf(spec) : [];
    // The agent has left out the sources that are sockets or devices.
    const reported = sources.filter((source) => bindings.some(({ mounts }) => mounts.includes(source)));
    return [
      ...(reported.length > 0 ? reported : sources).map((source): Obstacle => ({
        kind: 'directory',
        message: `${source} is a directory of ${node}, and is not copied`,
        hint: directoryHint(member),
      })),
      ...bindings
        .flatMap((binding) => keptVolumesOf(spec, binding))
        .map((path): Obstacle => ({
          kind: 'image-volume',
          message: `the image of ${metadata.name} keeps ${path} on ${node}, and it is not copied`,
          hint: imageVolumeHint(member, path),
        })),
      ...(bindings.some((binding) => usesWritten(spec, binding)) ? [writtenObstacle(member, node)] : []),
    ];
  });
}

const importHint = 'fill it with `orion volume import`';

function imageVolumeHint(member: Service, path: string): string {
  if (member.spec.replicas > 1) return `mount a tmpfs at ${path} if its replicas need no data there`;
  return isProtectable(member) ? protectHint : `mount a volume at ${path}, and ${importHint}`;
}

const writtenObstacle = ({ metadata }: Service, node: string): Obstacle => ({
  kind: 'directory',
  message: `${metadata.name} has written files next to its source on ${node}, and they are not copied`,
  hint: 'mount a volume, and let the program keep them there',
});

function directoryHint(member: Service): string {
  if (isProtectable(member)) return protectHint;
  return isProtected(member)
    ? 'keep it on NFS or CIFS; or start the app with `--protect` again, whose plan says why it stays'
    : `mount a volume in its place, and ${importHint}; or mark the mount \`shared\` if every node has this data`;
}
