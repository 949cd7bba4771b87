// Decides whether the output of a program may contain secrets. The answer belongs to a replica or a run, whose spec never changes.
// Its service or job may have been changed, deleted or created again since.

import type { Run, Workload } from '../objects.ts';

/** Hooks and builds write to the log of their replica, and use no other secrets than its workload lists. */
export const hasSecrets = ({ usedSecrets }: Pick<Workload, 'usedSecrets'>): boolean =>
  usedSecrets !== undefined;

/** Its input is the output of other runs. That may have their secrets, which its agent does not know and cannot mask. */
export const hasUpstreamInput = ({ spec }: Run): boolean =>
  spec.startedBy.kind === 'after' && spec.input !== undefined;
