// Selects the fields of a spec that become text for a model. The assistant reads the state as `readonly` does, without values or quoted
// output, and gets output only from agents that mask it on request (logs.ts).

import type { OrionObject } from '../../model/objects.ts';

const shownFields = new Set(
  `replicas stopped runtime image ports resources scale placement dependsOn waitFor restartWith restart app model schedule job service node index revision
   desired host hosts path models public drain metric above below forSeconds severity alert subject until`.split(
    /\s+/,
  ),
);

export const shownSpec = ({ spec }: OrionObject): object =>
  Object.fromEntries(Object.entries(spec).filter(([field]) => shownFields.has(field)));
