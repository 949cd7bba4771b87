// Protects an app in a sandbox, and asks the verdict on survival about the result.

import { OrionError } from '../../lib/errors.ts';
import { appsProtectedWith } from '../../model/volumes/protected-apps.ts';
import type { AppView } from '../../protocol/api/apps.ts';
import type { ProtectionForecast, ProtectionPlanBody } from '../../protocol/api/plans.ts';
import { planLoss } from '../../server/control/scheduler/loss.ts';
import type { PlanningFacts } from '../../server/control/scheduler/scheduler.ts';
import { protectApps } from '../../server/state/protect-app.ts';
import type { Sandbox } from '../../server/state/sandbox.ts';
import { blockerAmong } from '../../views/apps/survival.ts';
import type { SurvivalFacts } from '../apps/control/facts.ts';
import { surveyApps } from '../apps/control/survival.ts';
import { convertAtOnce } from '../volumes/apply-operations.ts';

/** Throws NOT_FOUND, and the refusal of the conversion. */
export function* planProtection(
  { app, conversion }: ProtectionPlanBody,
  sandbox: Sandbox,
  facts: SurvivalFacts & PlanningFacts,
): Generator<void, ProtectionForecast> {
  const { view } = sandbox;
  function* survey(): Generator<void, AppView> {
    const [found] = yield* surveyApps(
      { ...facts, view, planLoss: (node, failovers) => planLoss(view, node, { ...facts, failovers }) },
      app,
    );
    if (found === undefined) throw new OrionError('NOT_FOUND', `There is no app "${app}".`);
    return found;
  }
  const { node: to = '', volumes = [] } = conversion ?? {};
  if (volumes.length > 0)
    sandbox.apply((overlay) =>
      convertAtOnce(overlay, { kind: 'volume.convert', id: 'plan', app, to, volumes }),
    );
  const converted = yield* survey();
  // The fence of an automatic failover stops an app without a quorum, which is no use if it cannot run elsewhere.
  if (blockerAmong(converted.status.obstacles) !== undefined) return { protects: [], app: converted };
  const isShared = volumes.some(({ sharedWith }) => sharedWith !== undefined);
  const group = isShared
    ? appsProtectedWith(app, [...view.services.values()], [...view.table('volume').values()])
    : [];
  const protects = [...new Set([app, ...group])];
  sandbox.apply((overlay) => {
    protectApps(overlay, protects);
    return { kind: 'done' };
  });
  return { protects, app: yield* survey() };
}
