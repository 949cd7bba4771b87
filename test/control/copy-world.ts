// The real state, orders and controllers of volumes, with a model of the agents' disks.

import { expect } from 'vitest';
import { VolumeController } from '../../src/features/volumes/control/controller.ts';
import { chooseManually } from '../../src/features/volumes/control/failover.ts';
import { groupIn } from '../../src/features/volumes/control/groups.ts';
import { withLiveStatus } from '../../src/features/volumes/control/live-status.ts';
import { ordersByNode } from '../../src/features/volumes/control/orders.ts';
import { VolumeStates } from '../../src/features/volumes/control/states.ts';
import { mayBeCreated } from '../../src/features/volumes/control/survivors.ts';
import { assert, present } from '../../src/lib/assert.ts';
import type { CommandBody, CommandResult } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import type { Volume } from '../../src/model/objects.ts';
import type { VolumeEpoch } from '../../src/model/services/volume-schema.ts';
import type { FailoverBody } from '../../src/model/volumes/copy-commands.ts';
import type { GroupOrder, VolumeState } from '../../src/protocol/agent/volume-orders.ts';
import type { PeerView } from '../../src/protocol/api/api.ts';
import { hashOfRows, rowsOf } from '../state/lab.ts';
import { appText, type Members } from './app-world.ts';
import { DataWorld, nodes } from './data-world.ts';
import { drained, type World } from './world.ts';

export const mounting = (...names: readonly string[]): object => ({
  mounts: names.map((volume) => ({ volume, target: `/${volume}` })),
});

/** Directories and copies are by the name of their volume. */
class Disk {
  readonly directories = new Map<string, VolumeState['directories'][number]>();
  readonly copies = new Map<string, VolumeState['copies'][number]>();
  readonly setAside: VolumeEpoch[] = [];
  readonly kept: VolumeState['kept'] = [];
}

interface App {
  readonly services?: Members;
  readonly jobs?: Members;
  readonly volumes?: readonly object[];
  readonly together?: boolean;
  readonly prune?: boolean;
}

export class CopyWorld extends DataWorld {
  readonly states = new VolumeStates({ monotonicMs: () => this.now, wallMs: () => this.lab.time });
  readonly facts = { view: this.lab.state, states: this.states, memory: this.memory };
  readonly spareBytes = new Map<string, number>();
  /** The members of the cluster, as the controller of volumes sees them. */
  peers: readonly PeerView[] = [];
  readonly #controller = new VolumeController({
    ...this.facts,
    peers: () => this.peers,
    propose: (term, body) => this.propose(term, body),
    spareBytesOf: (node) => this.spareBytes.get(node),
    nowMs: () => this.now,
    onError: (error) => this.errors.push(error),
  });
  readonly #disks = new Map<string, Disk>();
  /** Nodes whose agent is connected, but does nothing about volumes. */
  readonly stalled = new Set<string>();
  /** Nodes that get no new generation. */
  readonly lagging = new Set<string>();
  /** By node. */
  readonly agentWarnings = new Map<string, VolumeState['warnings']>();
  #generations = 0;

  /** The app runs on n1, and its holders have their copies. */
  static async with(app: App = {}): Promise<CopyWorld> {
    const world = new CopyWorld();
    const validate = world.onChanges;
    world.onChanges = (changes) => {
      validate(changes);
      world.states.onChanges(changes);
      world.#controller.onChanges(changes);
    };
    world.#controller.start(1);
    world.applyApp(app);
    await world.pass(5);
    return world;
  }

  applyApp({
    services = { db: mounting('data') },
    jobs = {},
    volumes,
    together = false,
    prune = false,
  }: App): CommandResult {
    const document = JSON.parse(appText(services, { jobs, together })) as { spec: object };
    const text = JSON.stringify({ ...document, spec: { ...document.spec, volumes } });
    return this.run({ kind: 'manifest.apply', manifests: parseManifests(text, 'json'), prune });
  }

  disk(node: string): Disk {
    const disk = this.#disks.get(node) ?? new Disk();
    this.#disks.set(node, disk);
    return disk;
  }

  wipe(node: string): void {
    this.#disks.delete(node);
    this.processesOf(node).clear();
  }

  row(name = 'data'): Volume {
    return present(this.lab.state.table('volume').get(name), 'the volume exists');
  }

  /** As a read on the leader shows it. */
  status(name = 'data'): Volume['status'] {
    return withLiveStatus(this.row(name), this.facts).status;
  }

  /** The nodes whose disk has a copy. */
  copies(name = 'data'): string[] {
    return [...this.#disks].flatMap(([node, { copies }]) => (copies.has(name) ? node : [])).sort();
  }

  /** `service@node` of each process on a connected node. */
  where(): string[] {
    return [...this.lab.state.assignments.values()]
      .filter(
        ({ metadata, spec }) =>
          this.control.liveNodes.has(spec.node) && this.processesOf(spec.node).has(metadata.name),
      )
      .map(({ spec }) => `${spec.service}@${spec.node}`)
      .sort();
  }

  events(reason: string): string[] {
    return [...this.lab.state.events.values()].flatMap(({ spec }) =>
      spec.reason === reason ? spec.message : [],
    );
  }

  /** Its processes keep running. */
  cut(node: string): void {
    this.control.sessionClosed(node);
    this.states.onDisconnected(node);
  }

  kill(node: string): void {
    this.cut(node);
    this.processesOf(node).clear();
  }

  /** Returns why it was refused. */
  failOver(body: FailoverBody = {}, name = 'data'): string | undefined {
    const choice = chooseManually(groupIn(this.lab.state, this.row(name)), { ...body, name }, this.facts);
    if (choice.kind !== 'chosen') return choice.reason;
    const result = this.run({ kind: 'volume.failover', ...choice.failover });
    return result.kind === 'refused' ? result.message : undefined;
  }

  override newTerm(connected: Parameters<World['newTerm']>[0] = [...this.control.liveNodes]): void {
    super.newTerm(connected);
    this.states.reset();
    this.#controller.start(this.lab.term);
  }

  /** Returns a function that restores this moment's state into a new cluster, to which the agents of `connected` come. */
  backUp(): (connected?: readonly string[]) => void {
    const rows = rowsOf(this.lab.state);
    return (connected = nodes) => {
      const { state } = this.lab;
      Array.from(
        state.replace({
          applied: state.appliedIndex,
          clusterId: 'f'.repeat(32),
          rows,
          hash: hashOfRows(rows),
        }),
      );
      this.newTerm([]);
      for (const node of connected) this.connect(node);
    };
  }

  async pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      for (const node of this.control.liveNodes) this.states.onContact(node);
      this.#serveVolumes();
      await this.tick(1_000);
      this.#controller.tick();
      await drained();
      do while (await this.commit());
      while (this.#runReplicas());
    }
    expect(this.errors).toEqual([]);
  }

  /** The dispatcher's part, and the creation of directories. */
  override run(body: CommandBody): CommandResult {
    if (body.kind !== 'volume.report') return super.run(body);
    const { directories } = this.disk(body.node);
    for (const one of body.created)
      if (!directories.has(one.name)) directories.set(one.name, { ...one, isNew: true });
    const created = body.created.filter(
      ({ name, uid }) => directories.get(name)?.uid === uid && mayBeCreated(this.row(name), this.facts),
    );
    return created.length + body.removed.length === 0 ? { kind: 'done' } : super.run({ ...body, created });
  }

  /** A replica starts only on the directories that it claims. Returns whether the state has changed. */
  #runReplicas(): boolean {
    const before = this.lab.log.length;
    for (const node of this.control.liveNodes) {
      const { directories } = this.disk(node);
      const claims = this.lab.state
        .assignmentsOfNode(node)
        .flatMap(({ spec }) => (spec.desired === 'running' ? (spec.volumes ?? []) : []))
        .filter(({ isNew }) => isNew !== true);
      const isThere = ({ name, uid, epoch }: VolumeEpoch): boolean =>
        directories.get(name)?.uid === uid && directories.get(name)?.epoch === epoch;
      if (!claims.every(isThere)) continue;
      for (const { name, uid, epoch } of claims) directories.set(name, { name, uid, epoch, sizeBytes: 1e9 });
      this.agent(node);
    }
    return this.lab.log.length > before;
  }

  #serveVolumes(): void {
    const active = [...this.control.liveNodes].filter((node) => !this.stalled.has(node));
    const orders = ordersByNode(this.facts);
    for (const node of active) {
      const { groups = [], discard = [] } = orders.get(node) ?? {};
      const { copies } = this.disk(node);
      for (const { name, uid, epoch } of discard) {
        const copy = copies.get(name);
        if (copy?.uid === uid && copy.generation.epoch <= epoch) copies.delete(name);
      }
      for (const volume of [
        ...discard,
        ...groups.flatMap(({ owner, volumes }) => (owner === node ? [] : volumes)),
      ])
        this.#setAside(node, volume);
      for (const group of groups.filter(({ owner }) => owner === node)) this.#own(group, active);
    }
    for (const node of active)
      this.#reportState(node, orders.get(node)?.groups.filter(({ owner }) => owner === node) ?? []);
  }

  #setAside(node: string, { name, uid, epoch }: VolumeEpoch): void {
    const { directories, setAside } = this.disk(node);
    const directory = directories.get(name);
    if (directory?.uid !== uid || directory.epoch >= epoch) return;
    setAside.push(directory);
    directories.delete(name);
  }

  #has(node: string, { name, uid, epoch }: VolumeEpoch): boolean {
    const directory = this.disk(node).directories.get(name);
    return directory?.uid === uid && directory.epoch === epoch;
  }

  #own({ owner, volumes, holders }: GroupOrder, active: readonly string[]): void {
    const { directories, copies } = this.disk(owner);
    for (const volume of volumes.filter((one) => !this.#has(owner, one))) {
      const { name, uid, epoch, origin } = volume;
      const hasOrigin =
        origin?.kind === 'copy'
          ? copies.get(name)?.uid === uid
          : origin?.kind === 'directory' && directories.get(name)?.epoch === origin.epoch;
      if (!hasOrigin) continue;
      if (origin?.kind === 'copy') {
        this.#setAside(owner, volume);
        copies.delete(name);
      }
      assert(
        (directories.get(name)?.uid ?? uid) === uid || directories.get(name)?.isNew === true,
        'no other data is replaced',
      );
      directories.set(name, { name, uid, epoch });
    }
    if (!volumes.every((one) => this.#has(owner, one))) return;
    this.#generations += 1;
    const time = new Date(this.lab.time).toISOString();
    for (const { node } of holders.filter(
      (one) => active.includes(one.node) && !this.lagging.has(one.node),
    )) {
      for (const { name, uid, epoch } of volumes.filter(({ isCopied }) => isCopied)) {
        const held = this.disk(node).copies;
        if ((held.get(name)?.generation.epoch ?? 0) <= epoch)
          held.set(name, { name, uid, generation: { epoch, number: this.#generations, time } });
      }
    }
  }

  #reportState(node: string, owned: readonly GroupOrder[]): void {
    const { directories, copies, kept } = this.disk(node);
    this.states.onReport(node, {
      port: 7_000,
      directories: [...directories.values()],
      copies: [...copies.values()],
      missing: owned.flatMap(({ volumes }) => volumes).filter((one) => !this.#has(node, one)),
      fences: owned.flatMap(({ fence }) => fence ?? []),
      results: owned.flatMap(({ copyTasks, volumes }) =>
        copyTasks.flatMap((id) => volumes.map(({ uid }) => ({ uid, id }))),
      ),
      kept: [...kept],
      progress: [],
      warnings: this.agentWarnings.get(node) ?? [],
    });
  }
}
