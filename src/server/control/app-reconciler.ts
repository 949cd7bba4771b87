// Gives an app its node (scheduler/app-placement.ts). The reconcilers of its services and jobs then create their replicas
// there. Pure, like those.
// An app that runs moves only after trials have prepared its new node (services/trials.ts). Data on that node forces the move.

import { appOf, nodeOfApp, pinsOf } from '../../model/scheduling/app.ts';
import { isTrial } from '../../model/services/replica.ts';
import { awaitsUpdate } from '../../model/services/updates.ts';
import type { View } from '../state/view.ts';
import { stopping } from './plan.ts';
import { claimOfApp } from './scheduler/app-placement.ts';
import { preemptForApp } from './scheduler/preemption.ts';
import type { SchedulingPass, SchedulingView } from './scheduler/scheduler.ts';
import { followProxy } from './scheduler/socket-proxies.ts';
import type { ServicePlan } from './services/service-reconciler.ts';
import { preparation } from './services/trials.ts';

const prefix = 'app/';

/** The name of an app in the queue of the controllers. No service has a slash in its name. */
export const keyOfApp = (app: string): string => `${prefix}${app}`;

export const appOfKey = (key: string): string | undefined =>
  key.startsWith(prefix) ? key.slice(prefix.length) : undefined;

/** `view`: `state` with its jobs in the form of services. */
export function reconcileApp(
  name: string,
  {
    view,
    state,
    pass,
  }: { readonly view: SchedulingView; readonly state: View; readonly pass: SchedulingPass },
): ServicePlan {
  const app = appOf(name, view);
  if (app.name !== name) return { commands: [], unplaced: false }; // G6 of model/scheduling/app.ts
  const needed = pass.decisionOn(name);
  const decision = (needed.kind === 'stay' ? followProxy(app, state, pass) : undefined) ?? needed;
  if (decision.kind === 'wait') {
    const preemption = preemptForApp(app, decision.full, { view, pass });
    const claim = preemption && claimOfApp(app, preemption.node);
    return { commands: preemption?.commands ?? [], unplaced: true, claim };
  }
  // An update stops the replicas, and another app could be placed as soon as one has ended.
  const replicas = app.members.some(awaitsUpdate) ? [] : app.replicas;
  const claim = decision.node === undefined ? undefined : claimOfApp({ ...app, replicas }, decision.node);
  if (decision.kind === 'stay') {
    const trials = app.replicas.filter(isTrial);
    const commands = trials.map((one) => stopping(one, view.services.get(one.spec.service), 'unwanted'));
    return { commands, unplaced: false, claim };
  }
  const { node, reason, avoided } = decision;
  const trials =
    pinsOf(app).length > 0 ? undefined : preparation(app.members, { node, replicas: app.replicas }, state);
  if (trials !== undefined) return { commands: trials, unplaced: true, claim };
  const from = nodeOfApp(app);
  const command = {
    kind: 'app.place',
    app: name,
    node,
    ...(from !== undefined && { from }),
    ...(reason !== undefined && { reason }),
    ...(avoided !== undefined && { avoided }),
  } as const;
  return { commands: [command], unplaced: false, claim };
}
