// Chooses the *holders* of each group: the other nodes that keep its copies. The controller makes a
// `HolderPlanner` for each pass, and asks it for the commands of each group. Forecasts use `eventualHolders`.
//
// H1. A holder stays while it is suitable: a better node is no reason to copy everything again.
// H2. A holder is replaced if it is drained, long down or full, or cannot run the users although another node
//     can. It stays until each of its successors has a current copy.
// H3. Nothing changes while the owner is not up, because no new copy can be made then.
// H4. A node that has orders to discard its copy becomes a holder only afterwards. That copy would otherwise
//     count for H2.
// H5. A new holder is the node that would be the least full after the loss of the owner. Measurements replace
//     a holder only if the group alone has outgrown its memory, and only by a larger node, so copies never
//     move back and forth.
// H6. A holder whose copy a user moves leaves as in H2. It stays if its successor turns out to be unsuitable.

import type { Node } from '../../../model/objects.ts';
import { countForgone } from '../../../model/scheduling/devices.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { isUnconfirmed } from '../../../model/volumes/inheritance.ts';
import { obstacleToImages } from '../../../model/volumes/mirrors.ts';
import { defaultPlace, disksOf, obstacleInDisks, placeProblem } from '../../../model/volumes/places.ts';
import {
  isCrowded,
  type Load,
  plus,
  shareOf,
  stepOf,
  withoutEstimates,
} from '../../../server/control/scheduler/load.ts';
import { rowsOf } from '../../../server/state/rows.ts';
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
  isTrustedWith,
  scoreByPriority,
  type VolumeFacts,
  type VolumeStep,
} from './copies.ts';
import { loadOfGroup, loadOfNode } from './loads.ts';
import { isMixed } from './mirror-facts.ts';
import { bytesToSend, placesOf, reusesFiles, spareBytesOn, volumesOn } from './space.ts';

/** What copies may still take on a node; negative if it refuses them. Undefined if it has not reported that. */
export type SpareBytesOf = (node: string) => number | undefined;

/** While a holder is being replaced, a larger node wins over one of whose memory the group needs more than this share (H5). */
const ampleShare = 0.5;

/** Lasts for one pass over all groups. It counts its own choices, so that they spread over the nodes. */
export class HolderPlanner {
  readonly #facts: VolumeFacts;
  readonly #spareBytesOf: SpareBytesOf;
  /** By node: the groups that it holds, and by place the size of those whose copy has yet to arrive. */
  readonly #loads = new Map<string, { groups: VolumeGroup[]; comingBytes: Map<string, number> }>();
  /** By node: the load of its own replicas. */
  readonly #ownLoads = new Map<string, Load>();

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
    // A rise of `copies` ends the move of a copy without changing the holders.
    const isMoveOver =
      holders.length <= copiesWanted(group) &&
      volumes.some(({ status }) => status.leavingHolder !== undefined);
    if (!isMoveOver && volumes.every(({ status }) => same(status.holders?.toSorted() ?? [], holders)))
      return [];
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
    const isLeaving = (node: string): boolean =>
      group.volumes.some(({ status }) => status.leavingHolder === node);
    const tightness = (name: string): number => {
      const node = this.#facts.view.nodes.get(name);
      return Math.max(ampleShare, node === undefined ? 0 : shareOf(node, this.#measuredLoadOf(group)));
    };
    // The holder of a mixed group is also its mirror, which a replacement would interrupt.
    const isOutgrown = (node: string): boolean => {
      if (isMixed(group) || !this.#isTooSmall(group, node)) return false;
      const [best] = this.#ranked(group, owner, present);
      return best !== undefined && fits(best) && !this.#isTooSmall(group, best);
    };
    const outgrown = present.find(isOutgrown); // H5
    const staying = present
      .filter((node) => this.#mayStay(group, node) && !isOutranked(node) && node !== outgrown) // H1
      .toSorted(
        (a, b) =>
          Number(isLeaving(a)) - Number(isLeaving(b)) ||
          tightness(a) - tightness(b) ||
          Number(hasCopy(b)) - Number(hasCopy(a)),
      )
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
      ? obstacleToImages(node, group.volumes, rowsOf(view)) === undefined
      : group.volumes.every(({ status }) => status.mirror?.node !== name);
  }

  #measuredLoadOf(group: VolumeGroup): Load {
    return loadOfGroup(group, { ...this.#facts, memory: withoutEstimates(this.#facts.memory) });
  }

  #isTooSmall(group: VolumeGroup, name: string): boolean {
    const node = this.#facts.view.nodes.get(name);
    return node !== undefined && isCrowded(node, this.#measuredLoadOf(group));
  }

  /** The load of `node` once `group`, and the others of its owner that the node holds, have failed over to it (H5). */
  #loadAfterFailover(group: VolumeGroup, node: string): Load {
    const own = this.#ownLoads.get(node) ?? loadOfNode(node, this.#facts);
    this.#ownLoads.set(node, own);
    const held = this.#loads.get(node)?.groups.filter((one) => one.node === group.node) ?? [];
    return [...new Set([...held, group])].reduce((sum, one) => plus(sum, loadOfGroup(one, this.#facts)), own);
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
      .flatMap((node) => {
        const { name } = node.metadata;
        const { groups = [], comingBytes } = this.#loads.get(name) ?? {};
        if (!this.#hasSpace(group, name, (place) => comingBytes?.get(place) ?? 0)) return [];
        const load = this.#loadAfterFailover(group, name);
        const merits = [
          this.#fits(group, name),
          canRun(group, name, view),
          node.status.arch === owner.status.arch,
          !this.#isTooSmall(group, name),
          countForgone(group.users, node) === 0,
          !isCrowded(node, load),
          hasCurrentCopy(group, name, states),
          reusesFiles(group.volumes, name, this.#facts),
          isTrustedWith(group, name, view),
        ];
        return { name, groups: groups.length, step: stepOf(node, load), merit: scoreByPriority(merits) };
      })
      .sort((a, b) => b.merit - a.merit || a.step - b.step || a.groups - b.groups)
      .map(({ name }) => name);
  }

  #count(group: VolumeGroup, node: string): void {
    const { groups = [], comingBytes = new Map<string, number>() } = this.#loads.get(node) ?? {};
    for (const place of placesOf(group)) {
      const bytes = bytesToSend(volumesOn(place, group.volumes), node, this.#facts);
      comingBytes.set(place, (comingBytes.get(place) ?? 0) + bytes);
    }
    groups.push(group);
    this.#loads.set(node, { groups, comingBytes });
  }
}
