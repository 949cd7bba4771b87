// Reduces an assignment to what an older agent supports (src/model/scheduling/field-capabilities.ts, F1).

import type { Capability } from '../../model/capabilities.ts';
import type { Workload } from '../../model/objects.ts';
import { capabilities, essentialIn, outerFields } from '../../model/scheduling/field-capabilities.ts';
import type { Assigned } from './agent.ts';

/** The fields of an assignment that an agent with the `known` capabilities supports. */
export function supportedPart(known: ReadonlySet<Capability>, assigned: Assigned): Assigned {
  const taken = { ...assigned };
  for (const field of outerFields) if (!known.has(capabilities[field])) delete taken[field];
  const workload = known.has('level3') ? assigned.workload : belowLevel3(assigned.workload);
  const { limits, ...resources } = workload.resources;
  if (limits === undefined || known.has('level2')) return { ...taken, workload };
  return { ...taken, workload: { ...workload, resources } };
}

function belowLevel3({ level: _level, ...workload }: Workload): Workload {
  const mounts = workload.mounts?.map(({ shared: _shared, ...mount }) => mount);
  return mounts === undefined ? workload : { ...workload, mounts };
}

/** False for a replica that an agent with the `known` capabilities must not run at all: it would lack its secrets, run another program, or start too early. */
export const mayReceive = (
  known: ReadonlySet<Capability>,
  { workload, held, storedImage }: Assigned,
): boolean =>
  (storedImage === undefined || known.has('level3')) &&
  (held === undefined || known.has('level3')) &&
  (workload.usedSecrets === undefined || known.has('level2')) &&
  essentialIn(workload).every((field) => known.has(capabilities[field]));
