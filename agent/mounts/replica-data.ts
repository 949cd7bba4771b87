// The data that a started replica keeps on this node. The leader binds the replica to the node for it (src/model/services/binding.ts).

import { statSync } from 'node:fs';
import { dataMountsOf } from '../../src/model/services/binding.ts';
import type { ReplicaData } from '../../src/model/services/data-schema.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { Runtime } from '../runtimes/runtime.ts';
import { isOnShare } from '../shares/shares.ts';
import { withoutSupplied } from './supplied.ts';

/** Undefined for a workload that has neither mounts nor an image. */
export function dataOf(assigned: Assigned, runtime: Runtime): ReplicaData | undefined {
  const { workload } = assigned;
  if ((workload.mounts ?? workload.image) === undefined) return undefined;
  return {
    mounts: dataMountsOf(withoutSupplied(assigned).workload).filter(mayHoldData),
    imageVolumes: [...(runtime.imageVolumesOf?.(assigned) ?? [])],
  };
}

/** False for sockets, devices and pipes. A path that cannot be inspected counts as data. */
function mayHoldData(path: string): boolean {
  if (isOnShare(path)) return true;
  try {
    const stats = statSync(path);
    return stats.isDirectory() || stats.isFile();
  } catch {
    return true;
  }
}
