// Reduces an assignment to what an older agent supports (src/model/scheduling/field-capabilities.ts, F1).

import type { Capability } from '../../model/capabilities.ts';
import { capabilities, essentialIn, outerFields } from '../../model/scheduling/field-capabilities.ts';
import type { Assigned } from './agent.ts';

/** The fields of an assignment that an agent with the `known` capabilities supports. */
export function supportedPart(known: ReadonlySet<Capability>, assigned: Assigned): Assigned {
  const taken = { ...assigned };
  for (const field of outerFields) if (!known.has(capabilities[field])) delete taken[field];
  const workload = assigned.workload;
  const { limits, ...resources } = workload.resources;
  return { ...taken, workload };
}

/** False for a replica that an agent with the `known` capabilities must not run at all: it would lack its secrets, run another program, or start too early. */
export const mayReceive = (known: ReadonlySet<Capability>, { workload }: Assigned): boolean =>
  essentialIn(workload).every((field) => known.has(capabilities[field]));
