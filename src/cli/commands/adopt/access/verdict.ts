// What the proxies in front of an app mean for its row in the plan (A3 of plan.ts). Pure.

import { needsProxy } from '../../../../model/network/own-proxies.ts';
import type { Survives } from '../../../../protocol/api/apps.ts';
import { listed } from '../../../../views/apps/survival.ts';
import { isInCluster, type Subject } from '../relations.ts';
import { draftedOf } from './programs.ts';

interface Item {
  readonly project: string;
  readonly action: 'adopt' | 'leave';
  readonly survives: Survives;
  readonly reasons: readonly string[];
}

interface Step {
  readonly subject: Subject;
  readonly item: Item;
}

/** `hasRouter`: another node serves routes. */
export function withAccess<Whole extends Step>(
  steps: readonly Whole[],
  hasRouter: boolean,
): readonly Whole[] {
  return steps.map((step) =>
    step.item.action === 'adopt' ? { ...step, item: itemOf(step, steps, hasRouter) } : step,
  );
}

function itemOf({ subject, item }: Step, steps: readonly Step[], hasRouter: boolean): Item {
  const { proxies = [], notes = [] } = subject.access ?? {};
  const programs = draftedOf(subject).map((one) =>
    hasRouter ? one : Object.assign({}, one, { hasRoute: false }),
  );
  const fronts = steps.filter((one) => proxies.some(({ name }) => name === one.subject.name));
  const stays = (one: Step): boolean => one.item.action === 'leave' && !isInCluster(one.subject);
  const ties = (needsProxy(programs) ? fronts : [])
    .filter((one) => one.item.survives !== 'yes')
    .map((one) => {
      const fate = stays(one)
        ? 'stays on this machine'
        : one.item.action === 'adopt'
          ? 'does not survive'
          : 'may not survive';
      return `it is reached only through ${one.item.project}, which ${fate}`;
    });
  const staying = listed(
    fronts.filter(stays).map((one) => one.item.project),
    'and',
  );
  const hasRoutes = programs.some(({ hasRoute }) => hasRoute);
  const move = `while it runs on another node, ${staying} cannot reach it by name or labels${hasRoutes ? ', and only the routes of the other nodes serve its sites' : ''}`;
  return {
    ...item,
    survives: ties.length > 0 ? 'no' : item.survives,
    reasons: [...ties, ...item.reasons, ...(staying === '' ? [] : [move]), ...notes],
  };
}
