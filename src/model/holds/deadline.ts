// The time limits of each step of a hold (hold.ts). The leader's controllers end a hold that exceeds one, and
// clients show them. Loads without zod.

import { unreachable } from '../../lib/assert.ts';
import type { AppMembers } from '../apps.ts';
import type { Service } from '../objects.ts';
import { dependenciesOf } from '../services/dependencies.ts';
import { rolloutDefaults } from '../services/rollout-policy.ts';
import { dependentsOf, stopMsOf, stopOrderLimits } from '../services/stop-order.ts';
import type { UpdateRun } from '../services/update-schema.ts';
import type { VolumeOperation } from '../volumes/status-schema.ts';
import type { Hold } from './hold.ts';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;

/** The limits of one step. */
export interface Deadline {
  /** The longest time since the step began. */
  readonly totalMs?: number;
  /** The longest time without progress. */
  readonly silenceMs?: number;
}

export const updateDeadlines = {
  /** For the pulls, the copies and the trial, each of which has a shorter limit of its own. */
  preparingMs: 12 * hourMs,
  /** Added for each group of volumes, whose data is copied in advance while the app runs. */
  draftMs: 24 * hourMs,
  /** In addition to the grace periods of the services. */
  stoppingSlackMs: 2 * minuteMs,
  /** For each group of volumes. Its node has an hour, and may be asked twice. */
  keepingMs: 2 * hourMs,
  /** The rollouts have deadlines of their own. This ends a wait for the service of another app. */
  startingMs: 6 * hourMs,
} as const;

export const operationDeadlines = {
  /** How long the transfer of the data may stall, while the services still run. */
  preparingSilenceMs: 10 * minuteMs,
  /** How long a replica may take to stop, beyond its grace period. */
  stoppingSlackMs: 30_000,
  /** The limits of the last copy of a move. */
  move: { silenceMs: minuteMs, totalMs: 5 * minuteMs },
  /** The same for a conversion. Its last copy scans the originals without a cache, and a retry would take as long. */
  conversion: { silenceMs: 10 * minuteMs, totalMs: hourMs },
} as const;

export const deadlineOf = (hold: Hold, app: AppMembers): Deadline =>
  'run' in hold ? deadlineOfUpdate(hold.step, app) : deadlineOfOperation(hold, app);

export function deadlineOfUpdate(step: UpdateRun['step'], { services, jobs }: AppMembers): Deadline {
  // An upper bound: each member has at most one group, and members that run together share theirs.
  const groups = new Set(
    [...services, ...jobs].flatMap(({ metadata, spec }) =>
      spec.volumes === undefined ? [] : (spec.app ?? metadata.uid),
    ),
  ).size;
  switch (step) {
    case 'preparing':
      return { totalMs: updateDeadlines.preparingMs + groups * updateDeadlines.draftMs };
    case 'stopping': {
      const graceMs = [...services, ...jobs].reduce(
        (sum, { spec }) => sum + stopMsOf({ ports: [], ...spec }),
        0,
      );
      return { totalMs: graceMs + updateDeadlines.stoppingSlackMs };
    }
    case 'keeping':
      return { totalMs: Math.max(1, groups) * updateDeadlines.keepingMs };
    case 'restoring':
      return {}; // It waits for a limited number of restores, which have their own.
    case 'starting': {
      const names = new Set(services.map(({ metadata }) => metadata.name));
      const needsOtherApp = services.some(({ spec }) =>
        dependenciesOf(spec).some(({ name }) => !names.has(name)),
      );
      const seconds = services.map(
        ({ spec }) => spec.rollout?.deadlineSeconds ?? rolloutDefaults.deadlineSeconds,
      );
      return {
        totalMs: updateDeadlines.startingMs,
        ...(!needsOtherApp && { silenceMs: Math.max(0, ...seconds) * 1_000 }),
      };
    }
    default:
      return unreachable(step);
  }
}

function deadlineOfOperation(
  { kind, step }: Pick<VolumeOperation, 'kind' | 'step'>,
  { services, jobs }: AppMembers,
): Deadline {
  switch (step) {
    case 'preparing':
      return { silenceMs: operationDeadlines.preparingSilenceMs };
    case 'stopping': {
      const serviceOf = (name: string): Service | undefined =>
        services.find((one) => one.metadata.name === name);
      const limits = [...services, ...jobs].map(({ metadata, spec }) =>
        stopLimitMs(stopMsOf({ ports: [], ...spec }), dependentsOf(metadata.name, services, serviceOf)),
      );
      return { totalMs: Math.max(0, ...limits) };
    }
    case 'finishing':
      return deadlineOfLastCopy(kind);
    default:
      return unreachable(step);
  }
}

export const deadlineOfLastCopy = (kind: VolumeOperation['kind']): Required<Deadline> =>
  kind === 'move' ? operationDeadlines.move : operationDeadlines.conversion;

/** How long an operation waits for a replica that needs `ownMs` to stop, and does so after its dependents. */
export function stopLimitMs(ownMs: number, dependents: readonly Service[]): number {
  const waitMs = dependents.reduce((sum, one) => sum + stopMsOf(one.spec), 0);
  return Math.min(waitMs, stopOrderLimits.waitMsMax) + ownMs + operationDeadlines.stoppingSlackMs;
}
