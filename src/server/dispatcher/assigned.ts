// Pure functions from assignment rows to the sets and changes of the agent protocol.
// A `lost` row is not in its node's set, because its replica runs elsewhere, or will.

import type { Assignment } from '../../model/objects.ts';
import { isolationOfReplica } from '../../model/services/leases.ts';
import type { Assigned, AgentDown } from '../../protocol/agent/agent.ts';
import type { RowChange } from '../state/view.ts';

type Assignments = Extract<AgentDown, { type: 'assignments' }>;
export type AssignedChange = NonNullable<Assignments['changes']>[number];

/** The complete set for a node, from `rows`, its assignments. */
export function assignedSet(rows: readonly Assignment[]): readonly Assigned[] {
  return rows.filter(counts).map(assigned);
}

/** The changes of an entry, by node. Changes that do not concern the node are left out. `resent`: rows to send in any case. */
export function changesByNode(
  changes: readonly RowChange[],
  resent: readonly Assignment[],
): ReadonlyMap<string, readonly AssignedChange[]> {
  const byNode = new Map<string, AssignedChange[]>();
  for (const { before, after } of [...changes, ...resent.map((row) => ({ before: undefined, after: row }))]) {
    const old = before?.kind === 'Assignment' ? before : undefined;
    const now = after?.kind === 'Assignment' ? after : undefined;
    const change = changeOf(old, now);
    const node = (now ?? old)?.spec.node;
    if (change === undefined || node === undefined) continue;
    const list = byNode.get(node) ?? [];
    list.push(change);
    byNode.set(node, list);
  }
  return byNode;
}

/** Other changes come from the agent's own reports, or do not concern the agent. */
function changeOf(before: Assignment | undefined, after: Assignment | undefined): AssignedChange | undefined {
  const old = before !== undefined && counts(before) ? before : undefined;
  const now = after !== undefined && counts(after) ? after : undefined;
  if (now !== undefined) {
    const isSame = old !== undefined && desiredOf(old) === desiredOf(now) && old.spec.held === now.spec.held;
    const isChecked =
      old?.spec.health === now.spec.health &&
      old?.spec.onIsolation === now.spec.onIsolation &&
      old?.spec.leaseSeconds === now.spec.leaseSeconds &&
      old?.spec.shareLease === now.spec.shareLease;
    const startsAlike =
      old?.spec.pin === now.spec.pin &&
      old?.spec.mustNotRestart === now.spec.mustNotRestart &&
      old?.spec.storedImage === now.spec.storedImage &&
      old?.spec.buildFailure === now.spec.buildFailure &&
      old?.spec.volumes === now.spec.volumes &&
      old?.spec.workload.volumes === now.spec.workload.volumes &&
      old?.spec.asksForVolumes === now.spec.asksForVolumes;
    if (isSame && isChecked && startsAlike) return undefined;
    return { type: 'put', assignment: assigned(now) };
  }
  return old === undefined ? undefined : { type: 'delete', assignmentId: old.metadata.name };
}

const counts = (row: Assignment): boolean => row.status.state !== 'lost';

/** An evicted replica is still wanted, but not on its node. */
const desiredOf = ({ spec }: Assignment): Assigned['desired'] =>
  spec.evicted === true ? 'stopped' : spec.desired;

function assigned(assignment: Assignment): Assigned {
  const { metadata, spec } = assignment;
  const { service, index, revision, workload, health, fence, hooks, gpus, held, knownData } = spec;
  const { pin, storedImage, buildFailure, pullsImage, mountRules, volumes, asksForVolumes, keep } = spec;
  return {
    assignmentId: metadata.name,
    service,
    index,
    revision,
    desired: desiredOf(assignment),
    workload,
    ...(health !== undefined && { health }),
    ...isolationOfReplica(assignment),
    ...(fence !== undefined && { fence }),
    ...(hooks !== undefined && { hooks }),
    ...(gpus !== undefined && { gpus }),
    ...(pin !== undefined && { pin }),
    ...(storedImage !== undefined && { storedImage }),
    ...(buildFailure !== undefined && { buildFailure }),
    ...(pullsImage !== undefined && { pullsImage }),
    ...(spec.fallbackImage !== undefined && { fallbackImage: spec.fallbackImage }),
    ...(spec.needsExactImage !== undefined && { needsExactImage: spec.needsExactImage }),
    ...(spec.knownTag !== undefined && { knownTag: spec.knownTag }),
    ...(spec.mustNotRestart !== undefined && { mustNotRestart: spec.mustNotRestart }),
    ...(held !== undefined && { held }),
    ...(knownData !== undefined && { knownData }),
    ...(mountRules !== undefined && { mountRules }),
    ...(volumes !== undefined && { volumes }),
    ...(asksForVolumes !== undefined && { asksForVolumes }),
    ...(keep !== undefined && { keep }),
  };
}
