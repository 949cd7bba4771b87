// The real state and controllers of updates, with a model of the agents, the registry and the data of one app.
// Every entry is checked for the rule that no image runs on data that a later one has migrated.

import { once } from 'node:events';
import { expect } from 'vitest';
import { RehearsalController } from '../../src/features/rehearsals/controller.ts';
import { RegistryChecks } from '../../src/features/updates/checks.ts';
import { UpdateController } from '../../src/features/updates/controller.ts';
import type { PreparationParts } from '../../src/features/updates/preparation.ts';
import { UpdateWatch } from '../../src/features/updates/watch.ts';
import { VolumeController } from '../../src/features/volumes/control/controller.ts';
import { OrionError } from '../../src/lib/errors.ts';
import type { CommandResult } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import type { Assignment, Volume } from '../../src/model/objects.ts';
import { higherTags } from '../../src/model/services/tag-ranges.ts';
import type { UpdateStatus } from '../../src/model/services/update-schema.ts';
import type { MemberSummary } from '../../src/model/volumes/version-schema.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { noSuchTag, type RegistryQuestion } from '../../src/protocol/agent/updates.ts';
import type { VolumeState } from '../../src/protocol/agent/volume-orders.ts';
import type { CallOptions } from '../../src/server/dispatcher/agent-calls.ts';
import { applyingApp, appText, type Members } from './app-world.ts';
import { addMirrors } from './mirror-world.ts';
import { OperationWorld } from './operation-world.ts';
import { drained } from './world.ts';

/** The digest of version `number` of any image. */
export const digestOf = (number: number): string => `sha256:${String(number).repeat(64)}`;

/** A node that resolves a tag finds version 1. */
export const versionOf = ({ pin }: Pick<Assigned, 'pin'>): number => Number(pin?.digests[0]?.at(-1) ?? 1);

type Responder = (body: never, node: string) => object | undefined;

export class UpdateWorld extends OperationWorld {
  /** The version of each tag of `web`. */
  readonly registry = new Map([['1', 1]]);
  /** The same for each repository, or the problem that its check has. Any other has only the image that runs. */
  readonly repositories = new Map<string, ReadonlyMap<string, number> | string>([['web', this.registry]]);
  /** The highest version of `web` that has run on the data. */
  schema = 1;
  /** What the agents have recorded for all kept data. */
  keptVersion: MemberSummary | undefined;
  readonly calls: string[] = [];
  taskError = (_id: string): string | undefined => undefined;
  /** The calls with a pending response whose signal has aborted. */
  readonly cancelled: string[] = [];
  /** By request. Undefined: the agent does not respond. */
  readonly responders: Record<string, Responder> = {};
  /** By id. */
  readonly #kept = new Map<string, { readonly node: string; readonly schema: number }>();
  /** By holder. */
  readonly #copies = new Map<string, VolumeState['copies'][number] & { readonly schema: number }>();
  #volumes: VolumeController | undefined;
  #timers: { atMs: number; callback: () => void }[] = [];
  #epoch = 1;
  #restored: string | undefined;

  readonly #parts = {
    view: this.lab.state,
    states: this.states,
    agents: {
      isConnected: (node: string) => this.control.liveNodes.has(node),
      call: async (node: string, { request }: { request: string }, body: never, options?: CallOptions) => {
        this.calls.push(request);
        if (!this.control.liveNodes.has(node)) return undefined;
        const response = (this.responders[request] ?? this.#defaults[request])?.(body, node);
        if (!(response instanceof Promise) || options?.signal === undefined) return response;
        const cancelled = once(options.signal, 'abort').then(() => void this.cancelled.push(request));
        return Promise.race([response, cancelled]);
      },
    } as unknown as PreparationParts['agents'],
    withSecrets: (_node: string, assigned: Assigned) => assigned,
    propose: (...call: Parameters<PreparationParts['propose']>) => this.propose(...call),
    clock: {
      monotonicMs: () => this.now,
      wallMs: () => this.lab.time,
      after: (ms: number, callback: () => void) => (
        this.#timers.push({ atMs: this.now + ms, callback }),
        () => {}
      ),
    },
    newId: () => `id-${this.lab.log.length}`,
    onError: (error: unknown) => void this.errors.push(error),
  };
  readonly checks = new RegistryChecks(this.#parts);
  readonly #controllers = [
    new UpdateController(this.#parts),
    new RehearsalController(this.#parts),
    new UpdateWatch({ ...this.#parts, checks: this.checks, random: () => 0.5 }),
  ] as const;

  readonly #defaults: Record<string, Responder> = {
    'images.prefetch': () => ({}),
    'ports.probe': ({ addresses }: { addresses: unknown[] }) => ({ outcomes: addresses.map(() => 'open') }),
    'updates.try': () => ({}),
    'updates.verifyCopy': () => ({}),
    'updates.tryRunning': () => ({}),
    'updates.draft': () => ({}),
    'versions.summarize': () => ({ versions: { kept: [this.keptVersion] } }),
    'updates.keep': ({ keep }: { keep: { rollout: string } }, node) => {
      expect(this.where()).toEqual([]);
      this.#kept.set(keep.rollout, { node, schema: this.schema });
      return {};
    },
    'updates.check': ({ replica, question }: { replica: Assigned; question: RegistryQuestion }) => {
      const [name = '', own = ''] = replica.workload.image?.split(':') ?? [];
      const tags = this.repositories.get(name) ?? new Map([[own, 1]]);
      if (typeof tags === 'string') return { error: tags };
      const [latest] = question.tag === undefined ? higherTags(own, [...tags.keys()], question.range) : [];
      const tag = question.tag ?? (question.range && latest) ?? own;
      if (!tags.has(tag)) return { error: noSuchTag };
      const digest = digestOf(tags.get(tag) ?? 1);
      const search = question.range === undefined && question.dates && { higher: latest };
      return { found: { tag, digest, isCurrent: question.current.includes(digest), ...search } };
    },
  };

  static #started(): UpdateWorld {
    const world = new UpdateWorld();
    const validate = world.onChanges;
    world.onChanges = (changes) => {
      validate(changes);
      world.operations.onChanges(changes);
      world.#controllers[0].onChanges(changes);
      world.#controllers[1].onChanges(changes);
      world.states.onChanges(changes);
      world.#volumes?.onChanges(changes);
      for (const { after } of changes) if (after?.kind === 'Assignment') world.#onReplica(after);
    };
    for (const controller of [world.operations, ...world.#controllers]) controller.start(1);
    return world;
  }

  /** The app `shop` runs on n1. */
  static async running(services: Members, options = {}): Promise<UpdateWorld> {
    const world = UpdateWorld.#started();
    expect(world.run(applyingApp(services, options)).kind).toBe('applied');
    await world.pass(10);
    return world;
  }

  /** As `running`, and n2 holds a copy or the mirror of the volume, which has these settings. */
  static async copied(services: Members, volume: object): Promise<UpdateWorld> {
    const world = UpdateWorld.#started();
    addMirrors(world);
    world.#volumes = new VolumeController({
      ...world.#parts,
      peers: () => [],
      spareBytesOf: () => undefined,
      nowMs: () => world.now,
    });
    world.#volumes.start(1);
    const document = JSON.parse(appText(services)) as { spec: object };
    const text = JSON.stringify({ ...document, spec: { ...document.spec, volumes: [volume] } });
    world.run({ kind: 'manifest.apply', manifests: parseManifests(text, 'json'), prune: false });
    await world.pass(20);
    return world;
  }

  /** The node stays off until `connect`. */
  kill(node: string): void {
    this.processesOf(node).clear();
    this.control.sessionClosed(node);
    this.states.onDisconnected(node);
  }

  #onReplica({ spec, status }: Assignment): void {
    const hasRun = status.state === 'running' || status.state === 'failed';
    if (spec.service !== 'web' || spec.desired !== 'running' || !hasRun) return;
    expect(versionOf(spec), 'an image runs on data that a later one has migrated').toBeGreaterThanOrEqual(
      this.schema,
    );
    this.schema = versionOf(spec);
  }

  update(service = 'web'): UpdateStatus {
    return this.lab.service(service).status.update ?? {};
  }

  /** The version of each process of a service. */
  versions(service = 'web'): number[] {
    return this.running(service).map(({ spec }) => versionOf(spec));
  }

  start(version = 2, { tag = '1', skipsTrial = false } = {}): CommandResult {
    const targets = [{ service: 'web', image: `web:${tag}@${digestOf(version)}` }];
    return this.run({
      kind: 'update.start',
      id: this.#parts.newId(),
      name: 'shop',
      targets,
      ...(skipsTrial && { skipsTrial }),
    });
  }

  /** Returns the outcome. `each` is called before each second. */
  async finish(each: () => unknown = () => {}): Promise<string | undefined> {
    for (let seconds = 0; this.update().run !== undefined; seconds++) {
      expect(seconds, `it stays in ${this.update().run?.step}`).toBeLessThan(1_000);
      await each();
      await this.pass(1);
    }
    await this.pass(10);
    return this.update().result?.outcome;
  }

  async check(): Promise<void> {
    const checked = this.checks.check(this.lab.term, [...this.lab.state.services.values()]);
    await this.pass(1);
    await checked;
  }

  /** Its proposals are lost. */
  changeLeader(): void {
    for (const { settle } of this.proposals.splice(0))
      settle(new OrionError('NO_LEADER', 'it has stepped down'));
    this.newTerm([...this.control.liveNodes]);
    this.states.reset();
    for (const controller of [this.operations, ...this.#controllers]) controller.start(this.lab.term);
    this.#volumes?.start(this.lab.term);
  }

  /** Each tick takes an update at most one step further. */
  override async pass(seconds: number, tickMs = 1_000): Promise<void> {
    for (let ms = 0; ms < seconds * 1_000; ms += tickMs) {
      this.#reportVolumes();
      await this.tick(tickMs);
      const due = this.#timers.filter(({ atMs }) => atMs <= this.now);
      this.#timers = this.#timers.filter((one) => !due.includes(one));
      for (const { callback } of due) callback();
      for (const controller of this.#controllers) controller.tick();
      this.#volumes?.tick();
      await drained();
      while (await this.commit());
      this.#promote();
      for (const node of this.control.liveNodes) this.agent(node);
      this.#reportImages();
    }
    expect(this.errors).toEqual([]);
  }

  #promote(): void {
    const { epoch = 1, origin, node = '' } = this.lab.state.table('volume').get('data')?.status ?? {};
    if (epoch > this.#epoch && origin?.kind !== 'mirror') {
      const source = origin?.kind === 'copy' ? this.#copies.get(node) : this.#kept.get(this.#restored ?? '');
      this.schema = source?.schema ?? this.schema;
      this.#copies.delete(node);
    }
    this.#epoch = Math.max(epoch, 1);
  }

  #reportImages(): void {
    for (const { metadata, spec, status } of this.lab.state.assignments.values()) {
      if (status.state !== 'running' || status.image !== undefined || spec.desired !== 'running') continue;
      const digests = [
        `docker.io/library/${spec.workload.image?.split(':')[0]}@${digestOf(versionOf(spec))}`,
      ];
      const image = { id: `id-${versionOf(spec)}`, digests };
      const data = this.data(this.lab.state.assignments.get(metadata.name) as Assignment);
      this.run(this.lab.reporting(metadata.name, 'running', { image, ready: status.ready, data }));
    }
  }

  /** A holder gets a new generation each second, as long as the owner is up. */
  #copiesOn(node: string, { metadata: { name, uid }, status }: Volume): VolumeState['copies'] {
    const generation = { epoch: status.epoch, number: this.now, time: new Date(this.lab.time).toISOString() };
    if (status.holders?.includes(node) === true && this.control.liveNodes.has(status.node ?? ''))
      this.#copies.set(node, { name, uid, generation, schema: this.schema });
    return [this.#copies.get(node) ?? []].flat();
  }

  #reportVolumes(): void {
    const version = this.keptVersion && 'kept';
    for (const node of this.control.liveNodes) {
      const lists = { directories: [], missing: [], copies: [], kept: [], results: [] };
      const state: VolumeState = { ...lists, port: 7_000, fences: [], progress: [], warnings: [] };
      for (const volume of this.lab.state.table('volume').values()) {
        const [{ name, uid }, { epoch, operation, fence, tasks = [] }] = [volume.metadata, volume.status];
        state.copies.push(...this.#copiesOn(node, volume));
        if (volume.status.node === node) {
          if (fence !== undefined) state.fences.push(fence.id);
          state.results.push(...tasks.map(({ id }) => ({ uid, id, error: this.taskError(id) })));
          state.directories.push({ name, uid, epoch });
        }
        for (const [id] of [...this.#kept].filter(([, kept]) => kept.node === node))
          state.kept.push({
            name,
            uid,
            id,
            rollout: id,
            time: id,
            reason: 'rollout',
            path: '/kept',
            version,
          });
        if (operation?.source?.kind !== 'kept' || operation.to !== node) continue;
        state.results.push({ uid, id: operation.id, step: 'preparing' });
        this.#restored = operation.source.id;
      }
      this.states.onContact(node);
      this.states.onReport(node, state);
    }
  }
}
