// Keeps each service and job at one writer on an exclusive volume (src/model/volumes/writers.ts).
//
// W1. A request is refused if it gives a service or job more such writers than one, and more than it had.
// W2. A revert cannot be refused, so it lowers the number of replicas instead.
// W3. `orion scale` does not put a second replica on a writable directory of the node. A manifest may, with a warning:
//     a directory has no `manyWriters`, and may hold logs or uploads.
// W4. An address in a LAN is as exclusive (lan.ts).

import type { ApplyResult, Manifest } from '../../../model/command.ts';
import { programsIn } from '../../../model/jobs/jobs.ts';
import { hasLan } from '../../../model/network/lan.ts';
import type { Job, Service, ServiceSpec, Volume } from '../../../model/objects.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import { imageMountsOf } from '../../../model/services/image-volumes.ts';
import { isHeld, isLive } from '../../../model/services/replica.ts';
import { writesVolume } from '../../../model/services/volumes.ts';
import { exclusiveVolumesOf, sharedDirectoryOf, writersOf } from '../../../model/volumes/writers.ts';
import type { Overlay } from '../overlay.ts';
import { refusedLans } from './lan.ts';
import { rootOf } from './outcome.ts';
import { refused } from './validate.ts';

const volumesOf =
  (overlay: Overlay) =>
  (name: string): Volume | undefined =>
    overlay.get('volume', name);

/** W1. Called after the writes of a request, which a refusal discards. `manifests`: those of the request, to locate the issue. */
export function refusedWriters(
  overlay: Overlay,
  manifests: readonly Manifest[] = [],
): ApplyResult | undefined {
  const ofLan = refusedLans(overlay);
  if (ofLan !== undefined || overlay.volumes().length === 0) return ofLan;
  for (const owner of [...overlay.services(), ...overlay.jobs()]) {
    const volume = exclusiveVolumesOf(owner.spec, volumesOf(overlay)).find((one) =>
      gainsWriters(overlay, owner, one),
    );
    if (volume === undefined) continue;
    const { name } = owner.metadata;
    const { field } = writersOf(owner);
    const issues = pathsOf(owner, manifests).map((path) => ({
      path: `${path}.${field}`,
      message: `it allows several writers on the volume "${volume}", which does not have manyWriters`,
    }));
    const path = imageMountsOf(owner.spec).find((one) => one.volume === volume)?.target;
    if (path !== undefined) return refused('CONFLICT', ['many-image-writers', name, volume, path], issues);
    return refused('CONFLICT', ['many-writers', owner.kind, name, volume], issues);
  }
  return undefined;
}

function gainsWriters(overlay: Overlay, owner: Service | Job, volume: string): boolean {
  const before = overlay.before(owner.kind === 'Job' ? 'job' : 'service', owner.metadata.name);
  const wasExclusive =
    before !== undefined &&
    exclusiveVolumesOf(before.spec, (name) => overlay.before('volume', name)).includes(volume);
  const had = wasExclusive ? writersOf(before) : { asked: 1, limit: 1 };
  const { asked, limit } = writersOf(owner);
  return asked > Math.max(1, had.asked) || limit > Math.max(1, had.limit);
}

const pathsOf = ({ kind, metadata }: Service | Job, manifests: readonly Manifest[]): readonly string[] =>
  manifests.flatMap((manifest, number) =>
    programsIn(manifest)
      .filter(({ name, path }) => name === metadata.name && (path[1] === 'jobs') === (kind === 'Job'))
      .map(({ path: [, list, at] }) => `${rootOf(manifests, number)}spec.${list}[${at}]`),
  );

/** W2. `spec`, with no more replicas than `service` has writers on each of its exclusive volumes. */
export function withinWriters(overlay: Overlay, service: Service, spec: ServiceSpec): ServiceSpec {
  const replicas = overlay
    .assignmentsOfService(service.metadata.name)
    .filter((one) => isLive(one) && !isHeld(one));
  const writersOn = (volume: string): number =>
    writesVolume(service.spec, volume)
      ? service.spec.replicas
      : replicas.filter((one) => writesVolume(one.spec.workload, volume)).length;
  const writers = hasLan(spec) ? [1] : exclusiveVolumesOf(spec, volumesOf(overlay)).map(writersOn);
  const most = Math.max(1, Math.min(...writers));
  const { scale } = spec;
  const exceeds = scale !== undefined && scale.min + (scale.warm ?? 0) > most;
  return {
    ...spec,
    replicas: Math.min(spec.replicas, most),
    ...(exceeds && { scale: { ...scale, min: most, warm: 0 } }),
  };
}

/** W3. Only if they cannot avoid each other: otherwise each replica gets the directory of its own node. */
export function refusedSharing(
  overlay: Overlay,
  service: Service,
  replicas: number,
): ApplyResult | undefined {
  const { metadata, spec } = service;
  const directory = sharedDirectoryOf(spec);
  if (directory === undefined || spec.replicas > 1) return undefined;
  const usable = workersOf(overlay.nodes()).filter(
    (node) => node.status.state === 'ready' && node.spec.schedulable !== false,
  );
  const nodes = (spec.app ?? spec.volumes) === undefined ? usable.length : 1;
  if (replicas <= Math.max(1, nodes)) return undefined;
  return refused('CONFLICT', ['directory-shared', metadata.name, directory]);
}
