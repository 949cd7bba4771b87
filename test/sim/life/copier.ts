// A model of the copier of a machine. A copy takes no time; the agent's own rules say when one is due, and what a holder keeps.

import { causeToKeep } from '../../../agent/volumes/copier/succession.ts';
import { keptRecordOf } from '../../../agent/volumes/layout.ts';
import {
  type Attempt,
  nextCopyDueMs,
  isCopiedRegularly,
  planCopy,
} from '../../../agent/volumes/replication/schedule.ts';
import { present } from '../../../src/lib/assert.ts';
import type { VolumeEpoch } from '../../../src/model/services/volume-schema.ts';
import { emptyLineage, withOffer } from '../../../src/model/volumes/lineage.ts';
import type { GroupOrder } from '../../../src/protocol/agent/volume-orders.ts';
import type { Copy } from './disk.ts';
import type { Node } from './node.ts';

export class Copier {
  readonly #node: Node;
  /** By the uids and epochs of a group. */
  readonly #attempts = new Map<string, Attempt>();

  constructor(node: Node) {
    this.#node = node;
  }

  review(): void {
    const nowMs = performance.now();
    for (const group of this.#node.owned.filter(isCopiedRegularly)) {
      const key = group.volumes.map(({ uid, epoch }) => `${uid}.${epoch}`).join();
      const last = this.#attempts.get(key);
      if (nowMs < nextCopyDueMs(group, last)) continue;
      const failures = this.send(group) === undefined ? (last?.failures ?? 0) + 1 : 0;
      const tried = group.holders.filter(({ port }) => port !== undefined).map(({ node }) => node);
      this.#attempts.set(key, { beganMs: nowMs, endedMs: nowMs, costMs: 0, failures, isEmpty: false, tried });
    }
  }

  /** Undefined if this machine lacks the directory. */
  capture(volume: VolumeEpoch): Copy | undefined {
    const { disk } = this.#node;
    const directory = disk.directories.get(volume.name);
    if (directory === undefined || !disk.has(volume)) return undefined;
    const { name, uid, epoch, data, captured } = directory;
    const number = (captured?.generation.number ?? 0) + Number(captured?.data !== data);
    directory.captured = { name, uid, generation: { epoch, number, time: new Date().toISOString() }, data };
    return directory.captured;
  }

  /** Returns the copies if all holders, or the target of a move, have taken them. */
  send(group: GroupOrder): readonly Copy[] | undefined {
    const { volumes, holders } = planCopy(group);
    const copies = volumes.flatMap((volume) => this.capture(volume) ?? []);
    if (copies.length < volumes.length) return undefined;
    const taken = holders.map(({ node }) => this.#sendTo(node, copies));
    return taken.every(Boolean) ? copies : undefined;
  }

  #sendTo(name: string, copies: readonly Copy[]): boolean {
    const { box, disk, surroundings } = this.#node;
    const holder = surroundings.reach(name);
    const ordered =
      holder?.orders.groups.flatMap(({ owner, volumes }) => (owner === box.name ? volumes : [])) ?? [];
    const orders = copies.flatMap((copy) =>
      ordered
        .filter(({ uid, epoch }) => uid === copy.uid && epoch === copy.generation.epoch)
        .map((order) => ({ copy, order })),
    );
    if (holder === undefined || orders.length < copies.length) return false;
    for (const { copy, order } of orders) {
      const { epoch, origin, uid } = order;
      this.#offer(name, copy);
      const before = holder.disk.copies.get(copy.name);
      holder.disk.copies.set(copy.name, copy);
      if (before === undefined) continue;
      const { generation, data } = before;
      const replaced = disk.kept.find((one) => one.uid === uid && one.epoch !== undefined);
      const replacedEpoch = origin?.kind === 'staged' ? replaced?.epoch : undefined;
      const cause = causeToKeep({ epoch: generation.epoch, generation }, { epoch, origin, replacedEpoch });
      if (cause !== undefined) holder.disk.keep(name, keptRecordOf(before, cause, generation.time), data);
    }
    return true;
  }

  #offer(holder: string, { name, generation }: Copy): void {
    const directory = present(this.#node.disk.directories.get(name), 'a copy is made of a directory');
    directory.lineage = withOffer(directory.lineage ?? emptyLineage, [holder], generation.number);
  }
}
