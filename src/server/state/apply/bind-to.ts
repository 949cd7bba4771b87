// `bindTo` of an apply: the writable directories of new services and jobs are on that node.
//
// T1. It binds only a service or job that has no binding, and has not run with its directories. So it never moves data away, and
//     repeating it changes nothing.
// T2. It is refused if it would bind a service whose volumes, or those of its app, are on another node.
// T3. It is refused if it adds a directory to a service that stays on another node, where that directory would start empty.

import type { ApplyResult, Manifest } from '../../../model/command.ts';
import { jobNameOf, serviceNameOf } from '../../../model/jobs/jobs.ts';
import type { Service } from '../../../model/objects.ts';
import { activeBindings, normalPath, sharesMount } from '../../../model/services/binding.ts';
import { bindableMountsOf } from '../../../model/services/node-mounts.ts';
import { volumeNamesOf } from '../../../model/services/volumes.ts';
import type { Overlay } from '../overlay.ts';
import { ownerOf, rebind } from './binding.ts';
import { type CommandOf, notFound, refused } from './validate.ts';

/** The services, and the jobs as `job/NAME`, that have directories. With `everyNode`, each replica has its node anyway. */
export const namesWithData = (manifests: readonly Manifest[]): readonly string[] =>
  manifests
    .flatMap(({ services, jobs = [] }) => [
      ...services.filter(({ spec }) => spec.everyNode !== true),
      ...jobs.map(({ name, spec }) => ({ name: serviceNameOf(name), spec })),
    ])
    .filter(({ spec }) => bindableMountsOf(spec).length > 0)
    .map(({ name }) => name);

/** Called after the other writes of the request. Returns the refusal, if any. */
export function bindNew(
  overlay: Overlay,
  { manifests, bindTo: node }: CommandOf<'manifest.apply'>,
): ApplyResult | undefined {
  if (node === undefined) return undefined;
  if (overlay.get('node', node) === undefined) return notFound('Node', node);
  for (const name of namesWithData(manifests)) {
    const owner = ownerOf(overlay, name);
    if (owner === undefined) continue;
    if (owner.status.bindings !== undefined || hasRun(overlay, owner)) {
      const refusal = refusedDirectory(overlay, owner, node);
      if (refusal !== undefined) return refusal;
      continue; // T1
    }
    const members = owner.spec.app === undefined ? [owner] : overlay.membersOf(owner.spec.app);
    for (const volume of members.flatMap(({ spec }) => volumeNamesOf(spec))) {
      const status = overlay.get('volume', volume)?.status;
      if (status?.phase === 'ready' && status.node !== undefined && status.node !== node)
        return refused('CONFLICT', ['bound-away-from-volume', name, node, volume, status.node]); // T2
    }
    rebind(overlay, owner, { chosen: [], node });
  }
  return undefined;
}

/** The refusal of a new directory that would start empty on the service's node (T3). */
function refusedDirectory(overlay: Overlay, owner: Service, node: string): ApplyResult | undefined {
  const { name } = owner.metadata;
  const job = jobNameOf(name);
  const before = job === undefined ? overlay.before('service', name) : overlay.before('job', job);
  if (before === undefined) return undefined;
  const had = new Set(before.spec.mounts?.map(({ source }) => normalPath(source)));
  const added = bindableMountsOf(owner.spec).find((source) => !had.has(source));
  const places =
    owner.status.bindings === undefined
      ? overlay.assignmentsOfService(name).map(({ spec }) => spec)
      : activeBindings(owner);
  const home = places[0]?.node;
  if (added === undefined || home === undefined || places.some((one) => one.node === node)) return undefined;
  return refused('CONFLICT', ['bound-away-from-directory', name, node, added, home]);
}

/** Such a service has no binding while it starts, if it was stopped before level 3, or if its mounts turned out to be sockets. */
function hasRun(overlay: Overlay, { metadata: { name }, spec }: Service): boolean {
  const data = { mounts: bindableMountsOf(spec) };
  return (
    overlay.assignmentsOfService(name).some((one) => sharesMount(one.spec.workload, data)) ||
    overlay.revisionsOf(name).some((one) => one.result === 'complete' && sharesMount(one.spec, data))
  );
}
