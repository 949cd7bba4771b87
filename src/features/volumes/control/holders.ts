// Chooses the nodes that keep the copies of each group.
// H1. A holder stays while it is fit: a better node is no reason to copy everything again.
// H2. One that is drained, long down or full, or cannot run the users although another node can, stays until each of its successors
//     has a current copy.
// H3. Nothing changes while the owner is not up, because no new copy can be made then.
// H4. A node that has orders to discard its copy becomes a holder only afterwards. That copy would otherwise count for H2.

import type { Node } from '../../../model/objects.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { isUnconfirmed } from '../../../model/volumes/inheritance.ts';
import { obstacleToSync } from '../../../model/volumes/mirrors.ts';
import { defaultPlace, disksOf, obstacleInDisks, placeProblem } from '../../../model/volumes/places.ts';
import { same } from '../../../server/state/same.ts';
import { copyLimits } from '../limits.ts';
import {
  canCopy,
  canRun,
  copiesWanted,
  volumeEpoch,
  hasCurrentCopy,
  isDown,
  isServed,
  type VolumeFacts,
  type VolumeStep,
} from './copies.ts';
import { isMixed } from './mirror-facts.ts';
import { bytesToSend, reusesFiles, spareBytesOn, volumesOn } from './space.ts';

/** What copies may still take on a node; negative if it refuses them. Undefined if it has not reported that. */
export type SpareBytesOf = (node: string) => number | undefined;

const placesOf = ({ volumes }: VolumeGroup): readonly string[] => [
  ...new Set(volumes.map(({ spec }) => spec.disk ?? defaultPlace)),
];

/** One pass over all groups. It counts its own choices, so that they spread. */
export class HolderPass {
  readonly #facts: VolumeFacts;
  readonly #spareBytesOf: SpareBytesOf;
  /** By node: the groups that it holds, and by place the size of those whose copy has yet to arrive. */
  readonly #loads = new Map<string, { groups: number; comingBytes: Map<string, number> }>();

  constructor(groups: readonly VolumeGroup[], facts: VolumeFacts, spareBytesOf: SpareBytesOf) {
    this.#facts = facts;
    this.#spareBytesOf = spareBytesOf;
    for (const group of groups) for (const node of holdersOf(group)) this.#count(group, node);
  }

  stepsOf(group: VolumeGroup): readonly VolumeStep[] {
    const { view } = this.#facts;
    const owner = view.nodes.get(group.node);
    if (owner?.status.state !== 'ready' || !canCopy(owner)) return []; // H3
    const { volumes } = group;
    if (volumes.some((one) => one.status.operation !== undefined || isUnconfirmed(one, view.clusterId)))
      return [];
    const holders = this.#choose(group, owner).toSorted();
    if (volumes.every(({ status }) => same(status.holders?.toSorted() ?? [], holders))) return [];
    return [{ kind: 'volume.holders', volumes: volumes.map(volumeEpoch), holders }];
  }

  /** The holders that `group` will have once those that are unfit or not up have been replaced. */
  eventualHolders(group: VolumeGroup): readonly string[] {
    const { nodes } = this.#facts.view;
    const owner = nodes.get(group.node);
    if (owner === undefined || owner.status.state === 'down' || !canCopy(owner)) return []; // H3
    const up = holdersOf(group).filter((node) => node !== group.node && !isDown(node, this.#facts.view));
    return this.#select(group, owner, up);
  }

  #choose(group: VolumeGroup, owner: Node): readonly string[] {
    const { view, states } = this.#facts;
    const present = holdersOf(group).filter(
      (node) => node !== group.node && view.nodes.get(node) !== undefined,
    );
    const chosen = this.#select(group, owner, present);
    const hasCopy = (node: string): boolean => hasCurrentCopy(group, node, states);
    const areOthersDiscarded = present.length > 0 && present.every(hasCopy) && isServed(group, states);
    if (areOthersDiscarded && chosen.some((node) => !present.includes(node) && hasCopy(node))) return present; // H4
    const isComplete = chosen.length === copiesWanted(group) && chosen.every(hasCopy);
    return isComplete ? chosen : [...new Set([...chosen, ...present])]; // H2
  }

  /** Those of the `present` holders that stay, and the successors of the others. */
  #select(group: VolumeGroup, owner: Node, present: readonly string[]): readonly string[] {
    const { states } = this.#facts;
    const wanted = copiesWanted(group);
    const hasCopy = (node: string): boolean => hasCurrentCopy(group, node, states);
    const fits = (node: string): boolean => this.#fits(group, node);
    const isOutranked = (node: string): boolean => !fits(node) && this.#ranked(group, owner, []).some(fits);
    const staying = present
      .filter((node) => this.#mayStay(group, node) && !isOutranked(node)) // H1
      .toSorted((a, b) => Number(hasCopy(b)) - Number(hasCopy(a)))
      .slice(0, wanted);
    const added =
      staying.length < wanted ? this.#ranked(group, owner, present).slice(0, wanted - staying.length) : [];
    for (const node of added) this.#count(group, node);
    return [...staying, ...added];
  }

  /** Whether the node can run the users, and suits the mirrors of the group (S2 of mirrors.ts). */
  #fits(group: VolumeGroup, name: string): boolean {
    const { view } = this.#facts;
    const node = view.nodes.get(name);
    if (node === undefined || !canRun(group, name, view)) return false;
    return isMixed(group)
      ? obstacleToSync(node) === undefined
      : group.volumes.every(({ status }) => status.mirror?.node !== name);
  }

  #mayStay(group: VolumeGroup, name: string): boolean {
    const { view, states } = this.#facts;
    const node = view.nodes.get(name);
    if (node === undefined || !canCopy(node) || node.spec.drain !== undefined) return false;
    if (node.status.state === 'down' && states.downMs(name) > copyLimits.holderDownMs) return false;
    const sentBytes = (place: string): number =>
      (states.current.get(group.node)?.progress ?? [])
        .filter(({ uid }) => volumesOn(place, group.volumes).some(({ metadata }) => metadata.uid === uid))
        .reduce((sum, { doneBytes = 0 }) => sum + doneBytes, 0);
    return this.#hasSpace(group, name, (place) => -sentBytes(place));
  }

  /** Whether the node has each disk of the group, with space for the volumes on it and for `extraBytes`. */
  #hasSpace(group: VolumeGroup, name: string, extraBytes: (place: string) => number): boolean {
    const { view, states } = this.#facts;
    const node = view.nodes.get(name);
    if ((placeProblem(node) ?? obstacleInDisks(node, disksOf(group.volumes))) !== undefined) return false;
    return placesOf(group).every((place) => {
      const spareBytes =
        place === defaultPlace ? this.#spareBytesOf(name) : spareBytesOn(place, name, states);
      const dueBytes = bytesToSend(volumesOn(place, group.volumes), name, this.#facts) + extraBytes(place);
      return (spareBytes ?? Infinity) >= Math.max(0, dueBytes);
    });
  }

  /** The nodes that may become holders, the best first. */
  #ranked(group: VolumeGroup, owner: Node, holders: readonly string[]): readonly string[] {
    const { view, states } = this.#facts;
    return [...view.nodes.values()]
      .filter(
        ({ spec, status }) => status.state === 'ready' && status.leaving !== true && spec.drain === undefined,
      )
      .filter((node) => node !== owner && canCopy(node) && !holders.includes(node.metadata.name))
      .flatMap(({ metadata: { name }, status }) => {
        const { groups = 0, comingBytes } = this.#loads.get(name) ?? {};
        if (!this.#hasSpace(group, name, (place) => comingBytes?.get(place) ?? 0)) return [];
        const merits = [
          this.#fits(group, name),
          canRun(group, name, view),
          status.arch === owner.status.arch,
          hasCurrentCopy(group, name, states),
          reusesFiles(group.volumes, name, this.#facts),
        ];
        return { name, groups, merit: merits.reduce((sum, one) => sum * 2 + Number(one), 0) };
      })
      .sort((a, b) => b.merit - a.merit || a.groups - b.groups)
      .map(({ name }) => name);
  }

  #count(group: VolumeGroup, node: string): void {
    const { groups = 0, comingBytes = new Map<string, number>() } = this.#loads.get(node) ?? {};
    for (const place of placesOf(group)) {
      const bytes = bytesToSend(volumesOn(place, group.volumes), node, this.#facts);
      comingBytes.set(place, (comingBytes.get(place) ?? 0) + bytes);
    }
    this.#loads.set(node, { groups: groups + 1, comingBytes });
  }
}
