// The node that an app would get, for plans that change nothing (dry-run.ts, loss.ts).

import type { Assignment } from '../../../model/objects.ts';
import { appOf } from '../../../model/scheduling/app.ts';
import { waitText, chooseNode } from './app-placement.ts';
import { preemptForApp } from './preemption.ts';
import type { SchedulingPass, SchedulingView } from './scheduler.ts';

export interface Forecast {
  readonly node: string | null;
  /** Why no node fits. */
  readonly reason?: string;
  /** The replicas that would be preempted. */
  readonly stopped?: readonly Assignment[];
}

export function forecastApp(name: string, view: SchedulingView, pass: SchedulingPass): Forecast {
  const app = appOf(name, view);
  const now = pass.decisionOn(name);
  // An app with nothing to run gets its node with the first run or request.
  const decision = now.kind === 'stay' && now.node === undefined ? chooseNode(app, pass.sitesFor(app)) : now;
  if (decision.kind !== 'wait') return { node: decision.node ?? null };
  return (
    preemptForApp(app, decision.full, { view, pass }) ?? {
      node: null,
      reason: waitText(name, decision.explanation),
    }
  );
}
