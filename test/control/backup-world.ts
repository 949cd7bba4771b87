// The real state, orders and controller of backups, with a model of the agents' restic.

import { expect } from 'vitest';
import { RepositoryChecks } from '../../src/features/volume-backups/checks.ts';
import { BackupController } from '../../src/features/volume-backups/controller.ts';
import { BackupLists } from '../../src/features/volume-backups/lists.ts';
import { backupOrdersFor } from '../../src/features/volume-backups/orders.ts';
import { TargetReview } from '../../src/features/volume-backups/target-review.ts';
import type { BackupTargets } from '../../src/features/volume-backups/targets.ts';
import type { CommandBody, CommandResult } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import {
  type BackupOrder,
  type BackupOrders,
  backupOrdersSchema,
  type TestOrder,
} from '../../src/protocol/agent/backup-orders.ts';
import type { VolumeState } from '../../src/protocol/agent/volume-orders.ts';
import type { Controller } from '../../src/server/control/leader-loop.ts';
import { fakeAgents } from '../dispatcher/fake-agents.ts';
import { CopyWorld, mounting } from './copy-world.ts';
import { TargetModel } from './target-model.ts';
import { drained } from './world.ts';

export const nas = { name: 'nas', repository: 's3:https://nas.lan/orion', password: 'key' };

export const secret = (name: string): CommandBody => ({
  kind: 'secret.put',
  sealed: { name, version: 'v1', data: '', key: '', generation: 1 },
  bytes: 1,
});

export function manifest(spec: object, name = 'shop'): CommandBody {
  const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name }, spec });
  return { kind: 'manifest.apply', manifests: parseManifests(text, 'json'), prune: false };
}

/** The service `db` on the volumes, whose backups go to `nas` unless they say otherwise. */
export const shop = (volumes: Readonly<Record<string, object>>, service: object = {}): CommandBody =>
  manifest({
    services: [{ name: 'db', image: 'db:1', ...mounting(...Object.keys(volumes)), ...service }],
    volumes: Object.entries(volumes).map(([name, spec]) =>
      Object.assign({ name, backup: { to: 'nas' } }, spec),
    ),
  });

export class BackupWorld {
  readonly world: CopyWorld;
  /** What restic finds. */
  sizeBytes = 1e6;
  error: string | undefined;
  /** It does not fit into a local copy, which fails all backups that a node has at the same time. */
  tooLarge: string | undefined;
  /** The agents do not end their backups and tests. */
  isSlow = false;
  /** `kind volume@node` of each order that an agent has ended. */
  readonly runs: string[] = [];
  readonly warnings: string[] = [];
  readonly model = new TargetModel();
  readonly lists: BackupLists;
  readonly targets: BackupTargets;
  readonly #controllers: readonly Controller[];
  readonly #results = new Map<string, VolumeState['results'][number]>();
  #ids = 0;

  private constructor(world: CopyWorld) {
    this.world = world;
    this.lists = new BackupLists({
      view: world.facts.view,
      deliver,
      agents: fakeAgents((node) =>
        world.control.liveNodes.has(node) ? { calls: this.model.callsOf(node) } : undefined,
      ),
      propose: async (body) => world.run(body),
    });
    this.targets = this.lists.targets;
    const upkeep = {
      view: world.facts.view,
      deliver,
      targets: this.targets,
      clock: { monotonicMs: () => world.now, wallMs: () => world.lab.time },
      onError: (error: unknown) => world.errors.push(error),
    };
    const controller = new BackupController({
      ...world.facts,
      deliver,
      targets: this.targets,
      propose: async (_term, body) => ({ result: world.run(body) }),
      wallMs: () => world.lab.time,
      newId: () => this.#newId(),
      onEvent: ({ reason, message }) => this.warnings.push(`${reason}: ${message}`),
      onError: (error) => world.errors.push(error),
    });
    this.#controllers = [controller, new TargetReview(upkeep), new RepositoryChecks(upkeep)];
    for (const one of this.#controllers) one.start(1);
  }

  /** A secure cluster with the target `nas`, at noon. The service runs on n1. */
  static async with(...app: Parameters<typeof shop>): Promise<BackupWorld> {
    const world = await CopyWorld.with({ services: {} });
    const authority = { certificate: '', fingerprint: '', expires: '2040-01-01T00:00:00.000Z' };
    const keys = { domain: '', authority, authorityKey: '', secret: {}, recoveryKey: '' };
    world.run({ kind: 'security.found', mode: 'locked', ...keys, machines: [] });
    world.run(secret('key'));
    const backups = new BackupWorld(world);
    await backups.at('01T12:00');
    for (const body of [manifest({ backupTargets: [nas] }, 'targets'), shop(...app)])
      expect(world.run(body)).toMatchObject({ kind: 'applied' });
    await backups.pass(5);
    return backups;
  }

  request(task: 'backup' | 'test', name = 'data'): CommandResult {
    return this.world.run({ kind: 'volume.startTask', name, id: this.#newId(), task });
  }

  orders(node: string): BackupOrders | undefined {
    return backupOrdersSchema
      .optional()
      .parse(backupOrdersFor({ ...this.world.facts, deliver, targets: this.targets }, node));
  }

  /** Sets the clock to a day and time of January 2030, such as `02T03:00`, and lets a run end. */
  async at(time: string): Promise<void> {
    this.world.lab.time = Date.parse(`2030-01-${time}Z`);
    await this.pass(4);
  }

  async pass(seconds: number): Promise<void> {
    const { world } = this;
    for (let second = 0; second < seconds; second += 1) {
      await world.pass(1);
      for (const [node, state] of world.states.current)
        world.states.onReport(node, { ...state, results: [...state.results, ...this.#resultsOf(node)] });
      for (const one of this.#controllers) one.tick();
      await drained();
    }
    expect(world.errors).toEqual([]);
  }

  #newId(): string {
    this.#ids += 1;
    return `task-${this.#ids}`;
  }

  #resultsOf(node: string): VolumeState['results'] {
    const { backups = [], tests = [] } = this.isSlow ? {} : (this.orders(node) ?? {});
    const error = backups.some(({ volume }) => volume.name === this.tooLarge) ? 'no space' : this.error;
    return [...backups, ...tests].map((order) => this.#resultOf(order, node, error));
  }

  #resultOf(
    order: BackupOrder | TestOrder,
    node: string,
    error: string | undefined,
  ): VolumeState['results'][number] {
    const { id, volume } = order;
    const known = this.#results.get(id);
    if (known !== undefined) return known;
    this.runs.push(`${'service' in order ? 'test' : 'backup'} ${volume.name}@${node}`);
    const backup = {
      snapshot: this.runs.length.toString(16).padStart(8, '0'),
      time: new Date(this.world.lab.time).toISOString(),
      sizeBytes: this.sizeBytes,
      target: 'repository' in order ? order.repository.target : 'nas',
      isSuccessor: false,
      isNewRepository: false,
    };
    this.model.at(node).snapshots.push(backup.snapshot);
    const ending = error === undefined ? !('service' in order) && { backup } : { error };
    const result = { id, uid: volume.uid, ...ending };
    this.#results.set(id, result);
    return result;
  }
}

const deliver = (
  node: string,
  { secret: name }: { secret: string },
): { version: string; data: string; key: string } => ({
  version: 'v1',
  data: name,
  key: `for-${node}`,
});
