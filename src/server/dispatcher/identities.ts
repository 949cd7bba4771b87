// Sends agents the users of their replicas, and what these may connect to (../state/app-users.ts).

import type { Assignment } from '../../model/objects.ts';
import { markOf } from '../../model/preview-mark.ts';
import type { Assigned } from '../../protocol/agent/agent.ts';
import { identitiesIn, type Identity } from '../state/app-users.ts';
import { same } from '../state/same.ts';
import type { RowChange, View } from '../state/view.ts';
import { changesSegments } from './attachments.ts';

export class Identities {
  /** What agents have got, and the level at that time. Undefined while none is connected. */
  #sent: { readonly level: number; readonly byService: ReadonlyMap<string, Identity> } | undefined;

  /** The replica of a deleted service gets none, and its agent keeps the last one. */
  add(assigned: Assigned, view: View): Assigned {
    this.#sent ??= { level: view.level, byService: identitiesIn(view) };
    return { ...assigned, ...this.#sent.byService.get(assigned.service) };
  }

  /** The replicas whose identity has changed. That creates no revision, and so changes no assignment. */
  changedBy(changes: readonly RowChange[], view: View): readonly Assignment[] {
    const before = this.#sent;
    if (before === undefined || (before.level === view.level && !changes.some(mayChangeIdentities)))
      return [];
    this.#sent = { level: view.level, byService: identitiesIn(view) };
    return [...this.#sent.byService].flatMap(([service, identity]) =>
      same(identity, before.byService.get(service)) ? [] : view.assignmentsOfService(service),
    );
  }

  reset(): void {
    this.#sent = undefined;
  }
}

function mayChangeIdentities(change: RowChange): boolean {
  const { before, after } = change;
  if ((after ?? before)?.kind === 'Setting' || changesSegments(change)) return true;
  if (before?.kind === 'Service' && after?.kind === 'Service') {
    if (before.status.revision !== after.status.revision) return true;
  } else if (before?.kind !== 'Job' || after?.kind !== 'Job') return false;
  return before.metadata.owner !== after.metadata.owner || markOf(before) !== markOf(after);
}
