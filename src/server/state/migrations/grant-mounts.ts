// From level 6, developers may mount only from the directories of `orion-mounts`. Each service and job keeps the other mounts
// that they could give it before (src/model/security/privileges.ts, P3 and P4).

import { isWithin } from '../../../lib/posix-path.ts';
import { serviceNameOf } from '../../../model/jobs/jobs.ts';
import {
  containerMounts,
  covers,
  guardedDirectories,
  inheritanceOf,
  listedDirectories,
  type Program,
} from '../../../model/security/privileges.ts';
import { isGood } from '../../../model/services/revert.ts';
import { annotated, mountsTextIn } from '../apply/privileges.ts';
import type { Overlay } from '../overlay.ts';
import type { Owner } from '../privileged.ts';
import { timestamp } from '../timestamp.ts';

export function grantMounts(overlay: Overlay): void {
  if (overlay.security.cluster?.mode !== 'locked') return;
  const setting = mountsTextIn(overlay);
  const [guarded, listed] = [guardedDirectories(setting), listedDirectories(setting)];
  for (const owner of [...overlay.services(), ...overlay.jobs()]) {
    const had = programsOf(overlay, owner)
      .flatMap(containerMounts)
      .filter(({ source }) => isWithin(source, guarded));
    if (had.length === 0) continue;
    // A link that leads out of the guarded directories must not become valid now, so `at` does not advance.
    const { at, mounts } = inheritanceOf(owner.metadata) ?? { at: timestamp(0), mounts: [] };
    for (const mount of had)
      if (!isWithin(mount.source, listed) && !mounts.some((one) => covers(one, mount)))
        mounts.push({ source: mount.source, readOnly: mount.readOnly });
    const metadata = annotated(owner.metadata, { at, grantedAt: overlay.time, mounts });
    overlay.put(owner.kind === 'Job' ? 'job' : 'service', { ...owner, metadata });
  }
}

/** All that counts for its privileges, also in the middle of a rollout (privileged.ts, P3). */
function programsOf(overlay: Overlay, { kind, metadata: { name }, spec }: Owner): readonly Program[] {
  const replicas = overlay.assignmentsOfService(kind === 'Job' ? serviceNameOf(name) : name);
  const fallback = kind === 'Job' ? undefined : overlay.revisionsOf(name).findLast(isGood);
  return [spec, fallback?.spec ?? spec, ...replicas.map((one) => one.spec.workload)];
}
