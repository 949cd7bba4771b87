// Chooses the models that give way to those that are first in the queue (src/server/control/services/model-queue.ts). Pure.
// Does not own: draining and stopping them (../autoscaling/scale-to-zero.ts).
//
// S1. Idle models give way first, beginning with the one that was used longest ago.
// S2. A busy model gives way once it has served for a turn while the other waited. So neither starves, and they do not swap for
//     each request.
// S3. A model that is starting or being rolled out stays. One that has failed, or does not wake in time, gives way.

import type { Service } from '../../model/objects.ts';
import { wakeSecondsOf, wokeAt } from '../../model/services/models.ts';
import { resultOf } from '../../model/services/progress.ts';
import { isLive, isReady } from '../../model/services/replica.ts';
import { isAsleep } from '../../model/services/sleep.ts';
import { fewest } from '../../server/control/scheduler/fewest.ts';
import { fitsWithout, modelQueue, type QueuedModel } from '../../server/control/services/model-queue.ts';
import type { View } from '../../server/state/view.ts';
import type { FleetDemand } from '../autoscaling/demand.ts';
import { turnsPerWake } from './limits.ts';

interface Facts {
  readonly view: View;
  readonly demand: Pick<FleetDemand, 'of' | 'isDrained' | 'lastUsedMs'>;
  readonly wallMs: number;
}

/** The lowest gives way first. */
const costs = { asleep: 0, idle: 1, draining: 2, busy: 3 } as const;

interface Victim {
  readonly name: string;
  readonly cost: number;
  readonly lastUsedMs: number;
}

const byCost = (a: Victim, b: Victim): number => a.cost - b.cost || a.lastUsedMs - b.lastUsedMs;

/** How long a waiting model leaves a busy one alone. */
export const turnSecondsOf = ({ spec }: Service): number => wakeSecondsOf(spec) / turnsPerWake;

/** By service that must sleep: the service that gets its capacity. */
export const planSwaps = (facts: Facts): ReadonlyMap<string, string> =>
  new Map(
    modelQueue(facts.view, facts.wallMs)
      .filter(({ fits, behind }) => !fits && behind === undefined)
      .flatMap((first) => victimsFor(first, facts).map(({ name }) => [name, first.service.metadata.name])),
  );

/** Those on the node whose costliest victim is the cheapest. Empty while no node can be freed. */
function victimsFor({ service, sites }: QueuedModel, facts: Facts): readonly Victim[] {
  const choices = sites.flatMap((site) => {
    const candidates = [...new Set(site.occupants.map(({ spec }) => spec.service))].flatMap((name) => {
      const occupant = facts.view.services.get(name);
      const cost = occupant && costOf(occupant, service, facts);
      return cost === undefined ? [] : { name, cost, lastUsedMs: facts.demand.lastUsedMs(name) };
    });
    const isEnough = (victims: readonly Victim[]): boolean => {
      const gone = site.occupants.filter(({ spec }) => victims.some(({ name }) => name === spec.service));
      return fitsWithout(service, site, gone);
    };
    const victims = isEnough(candidates) ? fewest(candidates.sort(byCost), isEnough) : [];
    const costliest = victims.at(-1);
    return costliest === undefined ? [] : { victims, costliest };
  });
  return choices.sort((a, b) => byCost(a.costliest, b.costliest))[0]?.victims ?? [];
}

/** Undefined if `occupant` must not give way to `waiting` yet. */
function costOf(occupant: Service, waiting: Service, { view, demand, wallMs }: Facts): number | undefined {
  const { name } = occupant.metadata;
  const { kind } = demand.of(name);
  if (isAsleep(occupant.spec))
    return kind === 'used' && !demand.isDrained(name) ? costs.draining : costs.asleep;
  if (kind === 'unknown') return undefined;
  // A time far in the future is from a leader with a wrong clock.
  const hasPassed = (seconds: number, since = ''): boolean =>
    Math.abs(wallMs - Date.parse(since)) >= seconds * 1_000;
  const replicas = view.assignmentsOfService(name).filter(isLive);
  const ready = replicas.filter(isReady);
  const hasFailed = resultOf(occupant.status.conditions) === 'failed';
  if (!hasFailed && view.revisionsOf(name).at(-1)?.result !== 'complete') return undefined; // S3
  if (ready.length === 0) {
    const isStarting = replicas.some(
      ({ metadata, status }) =>
        status.preparation === 'progressing' ||
        !hasPassed(wakeSecondsOf(occupant.spec), status.progressAt ?? metadata.createdAt),
    );
    return isStarting && !hasFailed ? undefined : costs.idle; // S3
  }
  // Proxies do not report the use of a failed service, although its old replicas may serve.
  if (kind !== 'used' && !hasFailed) return costs.idle; // S1
  const turnSeconds = turnSecondsOf(waiting);
  const hasServed = ready.some(({ status }) => hasPassed(turnSeconds, status.readySince));
  return hasServed && hasPassed(turnSeconds, wokeAt(waiting)) ? costs.busy : undefined; // S2
}
