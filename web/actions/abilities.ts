// Checks the user's role against particular objects. It only hides actions: the peers enforce roles.

import { appNameOf } from '../../src/model/apps.ts';
import type { Ability } from '../../src/protocol/api/restrictions.ts';
import { raisedRole } from '../../src/views/model/needed-role.ts';
import { type Ref, refOf } from '../../src/views/model/refs.ts';
import { store } from '../live/store.ts';
import { may } from '../session/session.ts';

/** Whether the user may do that to all of `refs`. Some objects need a higher role than others of their kind. */
export const mayDo = (refs: Ref | readonly Ref[], ability: Ability): boolean =>
  may(raisedRole(store.world, [refs].flat(), ability) ?? (ability === 'logs' ? 'readonly' : 'developer'));

/** An app needs the highest role of its services and jobs. */
export const mayChangeApp = (name: string): boolean => mayDo({ kind: 'App', name }, 'change');

/** The log of an app leaves out the services and jobs that the user may not read. */
export function mayReadLogsOfApp(name: string): boolean {
  const { services, objects } = store.world;
  return [...services.values(), ...objects.Job.values()].some(
    (one) => appNameOf(one) === name && mayDo(refOf(one), 'logs'),
  );
}
