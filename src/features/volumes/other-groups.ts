// Keeps the data of all other groups of an app before one of its replicas runs another image, since that
// replica may change their data over the network. The replica's agent keeps its own group, and sends a
// `keep.request`. The leader then calls the owners of the other groups, and responds when they are done.
// Owns: the calls in flight. A new leader learns of them because the agents repeat their requests.

import { appNamed, appNameOf, volumesOfApp } from '../../model/apps.ts';
import { jobNameOf } from '../../model/jobs/jobs.ts';
import type { Assignment } from '../../model/objects.ts';
import { mayEntrust } from '../../model/security/node-trust.ts';
import { isLive } from '../../model/services/replica.ts';
import type { VolumeGroup } from '../../model/volumes/groups.ts';
import type { RolloutKeep } from '../../model/volumes/keep-schema.ts';
import { isCache, policyOf } from '../../model/volumes/policy.ts';
import { keepGroup, type KeepRequest } from '../../protocol/agent/keeping.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { View } from '../../server/state/view.ts';
import { isServed, type VolumeFacts } from './control/copies.ts';
import { groupsIn } from './control/groups.ts';

/** The order for one group. */
interface GroupKeep {
  readonly group: VolumeGroup;
  readonly keep: RolloutKeep;
}

export class OtherGroupKeeper {
  readonly #facts: VolumeFacts;
  readonly #agents: Pick<Agents, 'call' | 'send'>;
  /** The replicas for which calls are in flight. */
  readonly #busy = new Set<string>();

  constructor(facts: VolumeFacts, agents: Pick<Agents, 'call' | 'send'>) {
    this.#facts = facts;
    this.#agents = agents;
  }

  /** Responds at once, and again when the data is kept. Never rejects. */
  async onRequest(node: string, request: KeepRequest): Promise<void> {
    const { assignmentId, stage } = request;
    const { view } = this.#facts;
    const replica = view.assignments.get(assignmentId);
    if (replica?.spec.node !== node || replica.spec.keep?.hasOtherGroups !== true || !isLive(replica)) return;
    // A restart may pull another image. But each new time costs a copy, with which an untrusted node could fill the disks of others.
    const mayRestart = replica.spec.workload.container?.pull === 'always' && mayEntrust(view, node);
    const { rollout } = mayRestart ? request : replica.spec.keep;
    const isAlone = !view
      .assignmentsOfService(replica.spec.service)
      .some((one) => one !== replica && isLive(one) && one.status.state === 'running');
    const respond = (isDone: boolean, unavailable: string[], error?: string): void =>
      void this.#agents.send(node, {
        type: 'keep.progress',
        assignmentId,
        rollout: request.rollout,
        stage,
        isDone,
        unavailable,
        isAlone,
        error,
      });
    const orders = otherGroupsOf(replica, rollout, view);
    const unavailable = orders.filter(({ group }) => !this.#isAvailable(group));
    respond(
      false,
      unavailable.flatMap(({ keep }) => keep.volumes.map(({ name }) => name)),
    );
    if (unavailable.length > 0 || this.#busy.has(assignmentId)) return;
    this.#busy.add(assignmentId);
    const results = await Promise.all(
      orders.map(({ group, keep }) => this.#agents.call(group.node, keepGroup, { keep, stage })),
    );
    this.#busy.delete(assignmentId);
    if (!results.includes(undefined))
      respond(true, [], results.find((one) => one?.error !== undefined)?.error);
  }

  /** A volume whose node is down may return or fail over at any time, and the new image would then reach it first. */
  #isAvailable(group: VolumeGroup): boolean {
    const isPrepared = group.volumes.every(
      ({ status }) => (status.operation?.step ?? 'preparing') === 'preparing',
    );
    return isPrepared && isServed(group, this.#facts.states);
  }
}

const hasAny = ({ volumes }: VolumeGroup, wanted: readonly string[]): boolean =>
  volumes.some(({ metadata }) => wanted.includes(metadata.name));

/** As `since`, it spares the volume's oldest entry: we do not know which rollouts of that group have failed. */
const beforeAllRollouts = new Date(0).toISOString();

/** Leaves out caches. */
function otherGroupsOf({ spec }: Assignment, rollout: string, view: View): readonly GroupKeep[] {
  const member = view.services.get(spec.service) ?? view.table('job').get(jobNameOf(spec.service) ?? '');
  const app =
    member && appNamed(appNameOf(member), [...view.services.values(), ...view.table('job').values()]);
  const names = app === undefined ? [] : volumesOfApp(app);
  const own = spec.keep?.volumes.map(({ name }) => name) ?? [];
  return groupsIn(view)
    .filter((group) => hasAny(group, names) && !hasAny(group, own))
    .flatMap((group) => {
      const kept = group.volumes.filter(
        (one) => one.metadata.createdAt < rollout && policyOf(one.spec).keepBeforeRollout > 0,
      );
      if (kept.every(isCache)) return [];
      const volumes = kept.map(({ metadata: { name, uid } }) => ({ name, uid }));
      // If a user has set `keepBeforeRollout`, the new entry counts towards it. Otherwise it expires after a week.
      // Neither order names edits, so the owner removes no earlier entry at once, and at most lets it expire.
      const order: RolloutKeep = kept.some((one) => one.spec.keepBeforeRollout !== undefined)
        ? { volumes, rollout, since: beforeAllRollouts, edits: [] }
        : { volumes, rollout, since: rollout, edits: [], isExpiring: true };
      return { group, keep: { ...(ownOrderOf(group, rollout, view) ?? order), isNewImage: true } };
    });
}

/** The order of a user of the group that takes part in the same rollout. `keepBeforeRollout` may count its entry. */
const ownOrderOf = ({ users }: VolumeGroup, rollout: string, view: View): RolloutKeep | undefined =>
  users
    .flatMap(({ metadata }) => view.assignmentsOfService(metadata.name))
    .filter(isLive)
    .find(({ spec: { keep } }) => keep?.rollout === rollout && keep.isExpiring !== true)?.spec.keep;
