// Decides whether the output of a program may contain secrets. The answer belongs to a replica or a run, whose spec never changes.
// Its service or job may have been changed, deleted or created again since.

import type { Run, Workload } from '../objects.ts';
import { fileKeysOf } from '../services/mounted-files.ts';

/** Hooks and builds write to the log of their replica, and use no other secrets than its workload lists. Encrypted files count. */
export const hasSecrets = (workload: Pick<Workload, 'usedSecrets' | 'mountedFiles'>): boolean =>
  workload.usedSecrets !== undefined || fileKeysOf(workload).length > 0;

/** Its input is the output of other runs. That may have their secrets, which its agent does not know and cannot mask. */
export const hasUpstreamInput = ({ spec }: Run): boolean =>
  spec.startedBy.kind === 'after' && spec.input !== undefined;
