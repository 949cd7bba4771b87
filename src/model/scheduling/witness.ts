// Witnesses: machines that only vote. Every choice of a node for work or data asks this module.
//
// W1. A witness has no replicas, volumes, copies or mirrors. A member that has any is drained first, and is no witness until then
//     (src/server/state/apply/witness.ts).
// W2. Its peer stores neither archives nor backups of the state, and leads only while no other voter can.
// W5. It serves no port and no route: it runs no proxy, its kernel carries no port, and no record or address leads to it.

import type { Node } from '../objects.ts';
import type { CredentialRow, MachineRole } from '../security/security.ts';

interface Cluster {
  readonly nodes: { get(name: string): Node | undefined };
  readonly security: { credential(role: MachineRole, name: string): CredentialRow | undefined };
}

export const isWitness = (node: Pick<Node, 'spec'> | undefined): boolean => node?.spec.witness === true;

/** The nodes that are no witnesses. */
export const workersOf = (nodes: Iterable<Node>): Node[] => [...nodes].filter((node) => !isWitness(node));

/** Whether the machine `name` is a witness. Until its agent has registered, its invitation decides. */
export function isWitnessNamed({ nodes, security }: Cluster, name: string): boolean {
  const node = nodes.get(name);
  return node === undefined ? security.credential('peer', name)?.isWitness === true : isWitness(node);
}

/** Why the node gets no data, if it is a witness. */
export const obstacleInWitness = (node: Node): string | undefined =>
  isWitness(node) ? `${node.metadata.name} is a witness, and only votes` : undefined;

/** The peers whose copies of archives and backups count: the voters, but learners in place of the witnesses among them. */
export function storingPeers<Peer extends { readonly voter: boolean; readonly witness?: true | undefined }>(
  peers: readonly Peer[],
): Peer[] {
  const witnesses = peers.filter(({ voter, witness }) => voter && witness);
  const others = peers.filter(({ witness }) => !witness);
  const learners = others.filter(({ voter }) => !voter);
  return [...others.filter(({ voter }) => voter), ...learners.slice(0, witnesses.length)];
}
