// Turns a node into a witness, and back (src/model/scheduling/witness.ts).
// W3. A node with work or data is drained, and becomes a witness in the entry that finds it empty. Ending the drain gives that up.
// W4. A request is refused if the drain could not keep every copy, or would leave data behind.

import type { ApplyResult } from '../../../model/command.ts';
import type { Node, Volume } from '../../../model/objects.ts';
import type { Reason } from '../../../model/refusals/reason.ts';
import { drainedType } from '../../../model/scheduling/node.ts';
import { isWitness, workersOf } from '../../../model/scheduling/witness.ts';
import { activeBindings } from '../../../model/services/binding.ts';
import { isReserving } from '../../../model/services/replica.ts';
import { policyOf } from '../../../model/volumes/policy.ts';
import type { Overlay } from '../overlay.ts';
import { withField } from '../with-field.ts';
import { type CommandOf, notFound, refused, unmetPrecondition } from './validate.ts';

export function setWitness(overlay: Overlay, command: CommandOf<'node.witness'>): ApplyResult {
  const node = overlay.get('node', command.name);
  if (node === undefined) return notFound('Node', command.name);
  const unmet = unmetPrecondition(command, node);
  if (unmet !== undefined) return unmet;
  const obstacle = command.witness && !isWitness(node) ? obstacleToWitness(overlay, command.name) : undefined;
  if (obstacle !== undefined) return refused('CONFLICT', obstacle);
  const changed = command.witness ? towardsWitness(overlay, node) : asWorker(overlay, node);
  overlay.put('node', changed);
  return { kind: 'object', created: false, object: changed };
}

/** The node as a witness, or with the drain that leads there (W3). */
export function towardsWitness(overlay: Overlay, node: Node): Node {
  if (isWitness(node)) return node;
  if (isEmpty(overlay, node.metadata.name))
    return { ...node, ...withoutDrain(node, { ...node.spec, witness: true }) };
  if (node.spec.drain?.forWitness === true) return node;
  const drain = { since: overlay.time, ...node.spec.drain, forWitness: true } as const;
  return { ...node, spec: { ...node.spec, schedulable: false, drain }, status: withoutProgress(node) };
}

function asWorker({ security }: Overlay, node: Node): Node {
  const credential = security.credential('peer', node.metadata.name);
  if (credential?.isWitness === true) security.put(withField(credential, 'isWitness', undefined));
  const spec = withField(node.spec, 'witness', undefined);
  return { ...node, ...(spec.drain?.forWitness === true ? withoutDrain(node, spec) : { spec }) };
}

const withoutDrain = (node: Node, spec: Node['spec']): Pick<Node, 'spec' | 'status'> => ({
  spec: { ...withField(spec, 'drain', undefined), schedulable: true },
  status: withField(withoutProgress(node), 'resumable', undefined),
});

const withoutProgress = ({ status }: Node): Node['status'] => ({
  ...status,
  conditions: status.conditions.filter(({ type }) => type !== drainedType),
});

/** Whether `node` is the owner, a holder or the mirror of the volume, or the target of its operation. */
export const hasRoleIn = ({ status }: Volume, node: string): boolean =>
  [status.node, status.mirror?.node, status.operation?.to, ...(status.holders ?? [])].includes(node);

/** Replicas of services with `everyNode` do not count: they stop once the node is a witness. */
const isEmpty = (overlay: Overlay, name: string): boolean =>
  !overlay.volumes().some((volume) => hasRoleIn(volume, name)) &&
  overlay
    .assignmentsOfNode(name)
    .every((one) => !isReserving(one) || overlay.get('service', one.spec.service)?.spec.everyNode === true);

/** The machines that a volume needs, with its copies or its mirror. */
const placesOf = ({ spec }: Volume): number => 1 + Math.max(policyOf(spec).copies, spec.sync ? 1 : 0);

/** Why the node cannot become a witness, such as data that a drain would leave behind (W4). */
function obstacleToWitness(overlay: Overlay, name: string): Reason | undefined {
  const { security } = overlay;
  if (security.cluster?.mode === 'locked' && security.credential('peer', name) === undefined)
    return ['witness-without-peer', name];
  const others = workersOf(overlay.nodes()).filter(
    ({ metadata, spec }) => metadata.name !== name && spec.drain?.forWitness !== true,
  );
  if (others.length === 0) return ['witness-last-node', name];
  const volume = overlay.volumes().find((one) => hasRoleIn(one, name) && placesOf(one) > others.length);
  if (volume !== undefined)
    return ['witness-needed-for-copy', name, volume.metadata.name, placesOf(volume), others.length];
  const bound = overlay
    .services()
    .find((one) => one.spec.everyNode !== true && activeBindings(one).some(({ node }) => node === name));
  return bound && ['witness-has-data', name, bound.metadata.name];
}
