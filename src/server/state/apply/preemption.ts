// Tells an update that an action has preempted it (src/model/holds/admission.ts). Its controller then ends it, and the app resumes.
// An operation on volumes needs no message: a new epoch ends it, and its controller watches its users.

import { type Action, verdictUnder } from '../../../model/holds/admission.ts';
import { type HoldScope, holdsOn } from '../../../model/holds/hold.ts';
import { activeUpdate } from '../../../model/services/updates.ts';
import type { Overlay } from '../overlay.ts';

/** `reason` becomes part of the update's result. */
export function preemptUpdates(overlay: Overlay, action: Action, scope: HoldScope, reason: string): void {
  const ids = holdsOn({ ...scope, volumes: [] })
    .filter((hold) => verdictUnder(hold, action) === 'preempt')
    .map(({ id }) => id);
  if (ids.length === 0) return;
  for (const service of overlay.services()) {
    const [run, { status }] = [activeUpdate(service), service];
    if (run === undefined || !ids.includes(run.id)) continue;
    const update = { ...status.update, run: { interruption: reason, ...run } };
    overlay.put('service', { ...service, status: { ...status, update } });
  }
}
