// The work that the orders ask of a modelled agent: copies, the steps of moves, restores and backups. Each takes a moment, so that the
// user or a fault can come between. Its result is reported until the orders no longer have it.

import { createHash } from 'node:crypto';
import { activeMove } from '../../../agent/volumes/replication/schedule.ts';
import type { DataSource } from '../../../src/model/volumes/status-schema.ts';
import type { BackupOrder } from '../../../src/protocol/agent/backup-orders.ts';
import type { GroupOrder, VolumeState } from '../../../src/protocol/agent/volume-orders.ts';
import type { Copier } from './copier.ts';
import type { Contents } from './disk.ts';
import type { Node } from './node.ts';
import { versionOf } from './versions.ts';

const workMs = 1_500;

type Results = VolumeState['results'];
type Task = readonly [key: string, run: () => Results];

export class Tasks {
  readonly #node: Node;
  readonly #copier: Copier;
  #started = new Map<string, { readonly dueMs: number; results?: Results }>();

  constructor(node: Node, copier: Copier) {
    this.#node = node;
    this.#copier = copier;
  }

  get results(): Results {
    return [...this.#started.values()].flatMap(({ results = [] }) => results);
  }

  review(): void {
    const { orders, owned } = this.#node;
    const { backups = [] } = orders.restic ?? {};
    const tasks: readonly Task[] = [
      ...owned.flatMap((group) => this.#copiesOf(group)),
      ...orders.groups.flatMap((group) => this.#stagingsOf(group)),
      ...backups.map((order): Task => [`${order.id} ${order.volume.uid}`, () => this.#backUp(order)]),
    ];
    const nowMs = performance.now();
    const before = this.#started;
    this.#started = new Map();
    for (const [key, run] of tasks) {
      const started = before.get(key) ?? { dueMs: nowMs + workMs };
      if (nowMs >= started.dueMs) started.results ??= run();
      this.#started.set(key, started);
    }
  }

  #copiesOf(group: GroupOrder): readonly Task[] {
    const node = this.#node;
    const copy = (task: Pick<Results[number], 'id' | 'step'>): Results => {
      const copies = this.#copier.send(group);
      return group.volumes.map(({ name, uid }) => {
        const directory = node.disk.directories.get(name);
        if (copies === undefined) return Object.assign({ uid, error: 'a holder cannot be reached' }, task);
        if (task.step === 'finishing' && directory !== undefined) directory.handedOver = task.id;
        return Object.assign({ uid, generation: copies.find((one) => one.uid === uid)?.generation }, task);
      });
    };
    const requested = group.copyTasks.map((id): Task => [id, () => copy({ id })]);
    const move = activeMove(group);
    if (move === undefined || move.step === 'stopping') return requested;
    const { id, step } = move;
    if (step === 'finishing' && group.volumes.some(({ name }) => node.isUsed(name))) return requested;
    return [...requested, [`${id} ${step}`, () => copy({ id, step })]];
  }

  #stagingsOf({ volumes }: GroupOrder): readonly Task[] {
    const { box, disk } = this.#node;
    return volumes.flatMap(({ name, uid, operation }): Task[] => {
      if (operation?.source === undefined || operation.to !== box.name) return [];
      const { id, source } = operation;
      const stage = (): Results => {
        const data = this.#dataOf(source);
        if (data !== undefined) disk.staged.set(name, { operation: id, data });
        return [{ uid, id, step: 'preparing', ...(data === undefined && { error: 'that entry is gone' }) }];
      };
      return [[`${id} ${uid}`, stage]];
    });
  }

  #dataOf(source: DataSource): Contents | undefined {
    const { disk, surroundings } = this.#node;
    if (source.kind === 'kept') return disk.kept.find(({ id }) => id === source.id)?.data;
    if (source.kind === 'copy') return disk.copies.get(source.volume)?.data;
    if (source.kind !== 'backup') return undefined;
    return surroundings.target.find(({ snapshot }) => snapshot.snapshot === source.snapshot)?.data;
  }

  #backUp({ id, volume: { name, uid }, repository, isOnOwner }: BackupOrder): Results {
    const { disk, surroundings } = this.#node;
    const directory = disk.directories.get(name);
    const copy = isOnOwner ? directory && this.#copier.capture(directory) : disk.copies.get(name);
    if (copy === undefined) return [{ uid, id, error: 'this node has no data of the volume' }];
    const { target } = surroundings;
    const { location } = repository;
    const isNewRepository = target.every((one) => one.location !== location);
    const hash = createHash('sha256').update(String(target.length)).digest('hex');
    const snapshot = { snapshot: hash, time: copy.generation.time, isSuccessor: false };
    target.unshift({
      location,
      snapshot: { ...snapshot, uid, version: versionOf(copy.data) },
      data: copy.data,
    });
    return [
      { uid, id, backup: { ...snapshot, sizeBytes: 4_096, target: repository.target, isNewRepository } },
    ];
  }
}
