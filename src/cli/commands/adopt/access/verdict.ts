// What the proxies in front of an app mean for its row in the plan (A3 of plan.ts). Pure.

import { dependenceOnProxy } from '../../../../model/network/own-proxies.ts';
import type { Survives } from '../../../../protocol/api/apps.ts';
import { listed } from '../../../../views/apps/survival.ts';
import { isInCluster, type Subject } from '../relations.ts';
import { draftedOf, isRunning } from './programs.ts';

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
  const dependence = dependenceOnProxy(programs);
  const weaker = (dependence === undefined ? [] : fronts).filter((one) => one.item.survives !== 'yes');
  const ties = weaker
    .toSorted((a, b) => Number(b.item.survives === 'no') - Number(a.item.survives === 'no'))
    .map((one) => {
      const fate = stays(one)
        ? 'stays on this machine'
        : fates[one.item.action === 'adopt' ? one.item.survives : 'unknown'];
      return `it is ${dependence === 'whole' ? 'reached only through' : 'served by'} ${one.item.project}, which ${fate}`;
    });
  const verdicts = new Set([item, ...weaker.map((one) => one.item)].map(({ survives }) => survives));
  const left = steps.filter(
    (one) =>
      stays(one) &&
      isRunning(one.subject) &&
      one.subject.access?.proxies.some(({ name }) => name === subject.name),
  );
  const unreached = listed(
    left.map((one) => one.item.project),
    'and',
  );
  const survives = verdicts.has('no') ? 'no' : verdicts.has('manual') ? 'manual' : 'yes';
  const isDecisive = weaker.some((one) => one.item.survives === survives);
  return {
    ...item,
    survives,
    reasons: [
      ...(isDecisive ? [...ties, ...item.reasons] : [...item.reasons, ...ties]),
      ...(unreached === '' ? [] : [`from another node, it does not reach the containers of ${unreached}`]),
      ...notes,
    ],
  };
}

const fates = {
  yes: 'survives',
  manual: 'needs a manual failover',
  no: 'does not survive',
  unknown: 'may not survive',
} as const;
