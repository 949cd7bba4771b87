// The message of a replica that the kernel has killed for memory.

import { mebibytes } from '../quantity.ts';

/** How the message begins if the machine's OOM killer has ended a replica. */
export const machineOutOfMemory = 'the machine had no memory left';

export function describeOomKill(
  limit: number | undefined,
  { wasAtLimit }: { readonly wasAtLimit: boolean },
): string {
  const killed = `${machineOutOfMemory}, and the kernel killed it`;
  if (limit === undefined) return killed;
  return wasAtLimit
    ? `it needed more memory than its limit of ${mebibytes(limit)}, and was killed`
    : `${killed} below its limit of ${mebibytes(limit)}`;
}
