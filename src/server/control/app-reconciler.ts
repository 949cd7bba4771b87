// Gives an app its node (scheduler/app-placement.ts). The reconcilers of its services and jobs then create their replicas
// there. Pure, like those.

import { appOf, nodeOfApp } from '../../model/scheduling/app.ts';
import { claimOfApp } from './scheduler/app-placement.ts';
import { preemptForApp } from './scheduler/preemption.ts';
import type { SchedulingPass, SchedulingView } from './scheduler/scheduler.ts';
import type { ServicePlan } from './services/service-reconciler.ts';

const prefix = 'app/';

/** The name of an app in the queue of the controllers. No service has a slash in its name. */
export const keyOfApp = (app: string): string => `${prefix}${app}`;

export const appOfKey = (key: string): string | undefined =>
  key.startsWith(prefix) ? key.slice(prefix.length) : undefined;

export function reconcileApp(name: string, view: SchedulingView, pass: SchedulingPass): ServicePlan {
  const app = appOf(name, view);
  const decision = pass.decisionOn(name);
  if (decision.kind === 'wait') {
    const preemption = preemptForApp(app, decision.full, { view, pass });
    const claim = preemption && claimOfApp(app, preemption.node);
    return { commands: preemption?.commands ?? [], unplaced: true, claim };
  }
  const claim = decision.node === undefined ? undefined : claimOfApp(app, decision.node);
  if (decision.kind === 'stay') return { commands: [], unplaced: false, claim };
  const { node, reason, avoided } = decision;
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
