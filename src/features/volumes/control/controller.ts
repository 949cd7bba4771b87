// The leader's main loop for volumes. Each second, and after each change of a volume, a node or a report, it
// passes over all groups, asks the other files of this directory for their next commands, and proposes those.
// A recovery or a failover of a group goes before all routine work on it: fences, tasks, holders and mirrors.
//
// It does no I/O, and proposes nothing while nothing has to change. Moves, restores and imports have their
// own controller (operation-controller.ts).

import { OrionError } from '../../../lib/errors.ts';
import { awaitsAcknowledgement } from '../../../model/services/leases.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import type { ClusterView } from '../../../protocol/api/api.ts';
import { LeaderLoop, type Propose } from '../../../server/control/leader-loop.ts';
import type { RowChange } from '../../../server/state/view.ts';
import { copyLimits } from '../limits.ts';
import { isDown, type VolumeFacts, type VolumeStep } from './copies.ts';
import { chooseAutomatically, isFailoverDue, failureTimeMs } from './failover.ts';
import { groupsIn, unreadyIn } from './groups.ts';
import { type SpareBytesOf, HolderPlanner } from './holders.ts';
import { LagBounds } from './lag.ts';
import { mirrorSteps } from './mirrors.ts';
import { noticeSteps } from './notices.ts';
import { recoverySteps } from './recovery.ts';
import { refreshSteps } from './refresh.ts';
import { suspensionSteps } from './suspension.ts';

interface VolumeControllerOptions extends VolumeFacts {
  readonly propose: Propose;
  readonly peers: () => ClusterView['peers'];
  readonly spareBytesOf: SpareBytesOf;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  readonly onError: (error: unknown) => void;
}

export class VolumeController extends LeaderLoop {
  readonly #options: VolumeControllerOptions;
  readonly #lag: LagBounds;
  #dueMs = -Infinity;

  constructor(options: VolumeControllerOptions) {
    super(options.onError);
    this.#options = options;
    this.#lag = new LagBounds(options, options.nowMs);
    options.states.onChange(() => (this.#dueMs = -Infinity));
  }

  onChanges(changes: readonly RowChange[]): void {
    if (changes.some(({ after }) => after?.kind === 'Volume' || after?.kind === 'Node'))
      this.#dueMs = -Infinity;
  }

  protected override next(term: number): (() => Promise<unknown>) | undefined {
    const { view, nowMs, propose, peers, spareBytesOf } = this.#options;
    if (view.table('volume').size === 0 || nowMs() < this.#dueMs) return undefined;
    this.#dueMs = nowMs() + copyLimits.passMs;
    const steps = [
      ...planVolumes(this.#options, peers(), spareBytesOf),
      ...groupsIn(view).flatMap((group) => this.#lag.stepsOf(group)),
    ].slice(0, copyLimits.stepsMax);
    const take = async (step: VolumeStep): Promise<void> => {
      const { result } = await propose(
        term,
        step.kind === 'volume.startTask' ? step : { ...step, fence: { term } },
      );
      if (result.kind === 'refused' && result.code !== 'STALE')
        throw new OrionError(result.code, result.message);
    };
    return steps.length === 0
      ? undefined
      : () => Promise.all(steps.map((step) => this.attempt(() => take(step))));
  }
}

function planVolumes(
  facts: VolumeFacts,
  peers: ClusterView['peers'],
  spareBytesOf: SpareBytesOf,
): readonly VolumeStep[] {
  const groups = groupsIn(facts.view);
  const holders = new HolderPlanner(groups, facts, spareBytesOf);
  const steps = unreadyIn(facts.view).flatMap((single) => recoverySteps(single, facts));
  for (const group of groups) {
    const urgent = [...recoverySteps(group, facts), ...failoverSteps(group, facts)];
    if (urgent.length > 0) steps.push(...urgent);
    else
      steps.push(
        ...suspensionSteps(group, peers, facts),
        ...fenceSteps(group, facts),
        ...taskSteps(group, facts),
        ...holders.stepsOf(group),
        ...refreshSteps(group, facts),
        ...mirrorSteps(group, facts, spareBytesOf),
      );
    steps.push(...noticeSteps(group, facts));
  }
  return steps;
}

function failoverSteps(group: VolumeGroup, facts: VolumeFacts): readonly VolumeStep[] {
  // A restore onto another node is the user's own answer to the failure.
  const isReplaced = group.volumes.some(
    ({ status }) => status.operation !== undefined && status.operation.isSwap !== true,
  );
  if (isReplaced || !isFailoverDue(group, facts)) return [];
  const choice = chooseAutomatically(group, failureTimeMs(group, facts), facts);
  if (choice.kind !== 'chosen') return [];
  return [{ kind: 'volume.autoFailover', ...choice.failover, lostSeconds: choice.lostSeconds }];
}

function fenceSteps({ node, volumes }: VolumeGroup, { states }: VolumeFacts): readonly VolumeStep[] {
  const fence = volumes[0]?.status.fence;
  const isNews =
    fence !== undefined &&
    awaitsAcknowledgement(fence) &&
    states.current.get(node)?.fences.includes(fence.id) === true;
  return isNews ? [{ kind: 'volume.acknowledge', node, id: fence.id }] : [];
}

/** Ends requested copies and verifications. Backups and tests have a controller of their own. */
function taskSteps({ volumes }: VolumeGroup, { view, states }: VolumeFacts): readonly VolumeStep[] {
  const tasks = volumes
    .flatMap(({ status }) => status.tasks ?? [])
    .filter(({ kind }) => kind === 'copy' || kind === 'verify');
  return [...new Map(tasks.map(({ id, node }) => [id, node]))].flatMap(([id, node]): VolumeStep[] => {
    if (isDown(node, view)) return [{ kind: 'volume.endTask', id, error: `the node ${node} is down` }];
    const results = states.current.get(node)?.results.filter((one) => one.id === id) ?? [];
    const error = results.find((one) => one.error !== undefined)?.error;
    return results.length === 0
      ? []
      : [{ kind: 'volume.endTask', id, ...(error !== undefined && { error }) }];
  });
}
