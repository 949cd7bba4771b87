// `bindTo` of an apply, from level 4 on: the writable directories of new services and jobs are on that node.
//
// T1. It binds only a service or job that has no binding, and has not run with its directories. So it never moves data away, and
//     repeating it changes nothing.
// T2. It is refused if it would bind a service whose volumes, or those of its app, are on another node.

import type { ApplyResult, Manifest } from '../../../model/command.ts';
import { serviceNameOf } from '../../../model/jobs/jobs.ts';
import type { Service } from '../../../model/objects.ts';
import { sharesMount } from '../../../model/services/binding.ts';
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
    if (owner === undefined || owner.status.bindings !== undefined || hasRun(overlay, owner)) continue; // T1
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

/** Such a service has no binding while it starts, if it was stopped before level 3, or if its mounts turned out to be sockets. */
function hasRun(overlay: Overlay, { metadata: { name }, spec }: Service): boolean {
  const data = { mounts: bindableMountsOf(spec) };
  return (
    overlay.assignmentsOfService(name).some((one) => sharesMount(one.spec.workload, data)) ||
    overlay.revisionsOf(name).some((one) => one.result === 'complete' && sharesMount(one.spec, data))
  );
}
