// Succession: a replica that still runs next to its successor, which has taken its slot.
// U1. An assignment names its `successor`, which names it in `replaces`. A successor can have a successor in
//     turn; the last of such a chain holds the slot.
// U2. An assignment that stops or is lost leaves the chain, and its neighbours are linked. So a replica whose
//     successor is gone holds its slot again.

import type { Assignment } from '../../../model/objects.ts';
import type { Overlay } from '../overlay.ts';

/** U1. Links the new `successor` to the assignment that it names in `replaces`. */
export function succeed(overlay: Overlay, successor: Assignment): void {
  const { replaces } = successor.spec;
  if (replaces !== undefined) link(overlay, replaces, { successor: successor.metadata.name });
}

/** U2. Unlinks the assignment and returns it. The caller writes its row. */
export function withdrawn(overlay: Overlay, { metadata, ...known }: Assignment): Assignment {
  const assignment = overlay.get('assignment', metadata.name) ?? { metadata, ...known }; // a neighbour may have been unlinked in this entry
  const { replaces, successor, ...spec } = assignment.spec;
  if (replaces === undefined && successor === undefined) return assignment;
  if (replaces !== undefined) link(overlay, replaces, { successor });
  if (successor !== undefined) link(overlay, successor, { replaces });
  return { ...assignment, spec };
}

type Neighbour = { readonly [Side in 'replaces' | 'successor']?: string | undefined };

function link(overlay: Overlay, name: string, neighbour: Neighbour): void {
  const assignment = overlay.get('assignment', name);
  if (assignment === undefined) return;
  const { replaces, successor, ...rest } = { ...assignment.spec, ...neighbour };
  const spec = {
    ...rest,
    ...(replaces !== undefined && { replaces }),
    ...(successor !== undefined && { successor }),
  };
  overlay.put('assignment', { ...assignment, spec });
}
