// A cluster for the real CLI: the real state, controllers and routes, with agents that also move and restore volumes, and have
// disks that fail.

import { OperationController } from '../../src/features/volumes/control/operation-controller.ts';
import { present } from '../../src/lib/assert.ts';
import type { CommandBody, Origin } from '../../src/model/command.ts';
import { supportedLevel } from '../../src/model/level.ts';
import type { Volume } from '../../src/model/objects.ts';
import { placeOf } from '../../src/model/volumes/places.ts';
import type { VolumeFault, VolumeState } from '../../src/protocol/agent/volume-orders.ts';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import { planLoss } from '../../src/server/control/scheduler/loss.ts';
import { planRebalance } from '../../src/server/control/scheduler/rebalance.ts';
import type { ControlPlane } from '../../src/server/peer/control-plane.ts';
import { Sandbox } from '../../src/server/state/sandbox.ts';
import { FakeControlPlane } from '../api/fake-control-plane.ts';
import { noPlan } from '../api/no-plan.ts';
import { buildTestApi } from '../api/rig.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import { demoCluster } from '../tui/demo-cluster.ts';
import { manifest, nas, secret } from './backup-world.ts';
import { CopyWorld } from './copy-world.ts';
import { nodes } from './data-world.ts';
import { drained } from './world.ts';

/** Agents report the short id, by which the history lists a backup. */
const snapshot = 'b'.repeat(8);

const isBusy = ({ status }: Volume): boolean =>
  status.operation !== undefined || status.tasks?.some(({ kind }) => kind === 'copy') === true;

/** A healthy cluster with a voter on each of these machines. */
export function clusterWith(voters: readonly string[]): ClusterView {
  const peer = present(demoCluster.peers[0], 'the demo has a peer');
  const peers = voters.map((id) => ({ ...peer, id, api: 'http://127.0.0.1:1', raft: '127.0.0.1:2' }));
  const quorum = { voters: peers.length, need: Math.floor(peers.length / 2) + 1, have: peers.length };
  return { ...demoCluster, peers, quorum, level: { active: supportedLevel, supported: supportedLevel } };
}

export class HintWorld {
  readonly world: CopyWorld;
  readonly #operations: OperationController;
  /** By node. Only the volumes that it owns at that moment are held back, in that epoch. */
  readonly #faults = new Map<
    string,
    { readonly kind: VolumeFault['kind']; readonly volumes: readonly Volume[]; readonly isPartial?: boolean }
  >();
  #api: Promise<{ readonly url: string; readonly close: () => Promise<unknown> }> | undefined;

  private constructor(world: CopyWorld) {
    this.world = world;
    const { states, onChanges, nodeFault } = world;
    this.#operations = new OperationController({
      ...world.facts,
      propose: async (_term, body) => ({ result: world.run(body) }),
      fetchImage: async () => ({}),
      nowMs: () => world.now,
      onError: (error) => world.errors.push(error),
    });
    this.#operations.start(1);
    world.onChanges = (changes) => {
      onChanges(changes);
      this.#operations.onChanges(changes);
    };
    const onReport = states.onReport.bind(states);
    states.onReport = (node, state) => onReport(node, this.#complete(node, state));
    world.nodeFault = (replica) => {
      const { node, volumes = [] } = replica.spec;
      const isFaulty = volumes.some((claim) => this.#faultsOf(node).some(({ uid }) => uid === claim.uid));
      return isFaulty ? { reason: 'VOLUME_MISSING', message: 'its disk' } : nodeFault(replica);
    };
  }

  /** With the backup target `nas` and no app. */
  static async start(): Promise<HintWorld> {
    const world = await CopyWorld.with({ services: {} });
    const authority = { certificate: '', fingerprint: '', expires: '2040-01-01T00:00:00.000Z' };
    const keys = { domain: '', authority, authorityKey: '', secret: {}, recoveryKey: '' };
    world.run({ kind: 'security.found', mode: 'locked', ...keys, machines: [] });
    world.run(secret('key'));
    world.run(manifest({ backupTargets: [nas] }, 'targets'));
    return new HintWorld(world);
  }

  get volumes(): readonly Volume[] {
    return [...this.world.lab.state.table('volume').values()];
  }

  async pass(seconds: number): Promise<void> {
    const { world } = this;
    for (let second = 0; second < seconds; second += 1) {
      this.#operations.tick();
      for (const [node, { kind }] of this.#faults) {
        if (kind === 'heldBack' || placeOf(world.lab.state.nodes.get(node))?.isGivenUp !== true) continue;
        this.#faults.delete(node);
        world.wipe(node);
        world.run({
          kind: 'node.places',
          fence: world.lab.fence,
          node,
          places: [{ name: 'default', id: 'new' }],
        });
      }
      // Agents try again, and stop replicas even while other volumes are missing.
      for (const one of world.lab.state.assignments.values()) {
        if (one.status.reason === 'VOLUME_MISSING' && world.nodeFault(one) === undefined)
          world.run(world.lab.reporting(one.metadata.name, 'starting'));
        if (one.spec.desired === 'stopped' && world.control.liveNodes.has(one.spec.node)) {
          world.processesOf(one.spec.node).delete(one.metadata.name);
          world.run(world.lab.reporting(one.metadata.name, 'exited', { reason: 'STOPPED' }));
        }
      }
      await world.pass(1);
    }
  }

  /** Records a backup of each volume that has a target. */
  backUp(): void {
    const { world } = this;
    for (const { metadata, spec } of this.volumes.filter(({ spec }) => spec.backup !== undefined)) {
      const { name } = metadata;
      const backup = { time: metadata.createdAt, snapshot, sizeBytes: 1, target: spec.backup?.to ?? '' };
      world.run({ kind: 'volume.startTask', name, id: name, task: 'backup' });
      world.run({ kind: 'volume.endTask', fence: world.lab.fence, id: name, backup });
    }
  }

  /** The agent of `node` stays connected. */
  breakDisk(node: string, kind: VolumeFault['kind']): void {
    const { world } = this;
    this.#faults.set(node, { kind, volumes: this.volumes.filter(({ status }) => status.node === node) });
    world.processesOf(node).clear();
    if (kind === 'heldBack') return;
    const places = [{ name: 'default', id: node, problem: { kind, message: 'it is broken' } }];
    world.run({ kind: 'node.places', fence: world.lab.fence, node, places });
  }

  /** As `breakDisk`, but the other volumes of the node are on a disk that works. */
  loseVolumes(node: string, kind: VolumeFault['kind'], names: readonly string[]): void {
    this.#faults.set(node, { kind, volumes: names.map((name) => this.world.row(name)), isPartial: true });
    this.world.processesOf(node).clear();
  }

  /** Returns after the work that the command has begun. */
  async orion(...words: readonly string[]): Promise<Outcome> {
    return orion([...words, '--peers', await this.url()]);
  }

  /** Of its API. */
  async url(): Promise<string> {
    this.#api ??= this.#serve();
    return (await this.#api).url;
  }

  async close(): Promise<void> {
    await (await this.#api)?.close();
  }

  async #serve(): Promise<{ url: string; close: () => Promise<unknown> }> {
    const { world } = this;
    const { view, memory } = world.facts;
    const controlPlane = Object.assign(new FakeControlPlane(), {
      view,
      cluster: () => clusterWith(nodes),
      propose: async (body: CommandBody, origin?: Origin) => {
        const { result, changes } = world.lab.entry(body, origin);
        world.control.onChanges(changes);
        world.onChanges(changes);
        const index = view.appliedIndex;
        for (let second = 0; second < 20 && this.volumes.some(isBusy); second += 1) await this.pass(1);
        // No time passes while the CLI waits, so it would wait forever.
        for (const { metadata, status } of this.volumes) {
          if (status.operation === undefined) continue;
          const about = { name: metadata.name, id: status.operation.id, fence: world.lab.fence };
          world.run({ kind: 'volume.abort', ...about, error: 'it did not end' });
        }
        await drained();
        return { index, result };
      },
    }) as unknown as ControlPlane;
    const list = async ({ metadata: { uid }, status: { backup } }: Volume) =>
      backup === undefined ? [] : [{ ...backup, uid, isSuccessor: false, reader: 'n1' }];
    const { app } = buildTestApi({
      controlPlane,
      states: world.states,
      backups: { list },
      planner: {
        ...noPlan,
        memory,
        facts: () => ({ liveNodes: world.control.liveNodes, wallMs: world.lab.time, memory }),
        sandbox: () => Sandbox.of(world.lab.state, world.lab.time),
        rebalance: () => planRebalance(view, { liveNodes: undefined, wallMs: world.lab.time, memory }),
        loss: (node, failovers) =>
          planLoss(view, node, { liveNodes: undefined, wallMs: world.lab.time, memory, failovers }),
      },
    });
    return { url: await app.listen({ host: '127.0.0.1', port: 0 }), close: () => app.close() };
  }

  #faultsOf(node: string): VolumeFault[] {
    const { kind, volumes = [], isPartial = kind === 'heldBack' } = this.#faults.get(node) ?? {};
    return this.volumes.flatMap(({ metadata: { name, uid }, status: { epoch, node: owner } }) => {
      const isHit =
        !isPartial || volumes.some((one) => one.metadata.uid === uid && one.status.epoch === epoch);
      return kind !== undefined && owner === node && isHit
        ? [{ name, uid, epoch, kind, message: 'it is broken', isSettled: true as const }]
        : [];
    });
  }

  /** Does the agent's part of each operation at once, and adds that and the faults to its report. */
  #complete(node: string, state: VolumeState): VolumeState {
    const { world } = this;
    const { directories, setAside } = world.disk(node);
    const results = [...state.results];
    for (const { metadata, status } of this.volumes) {
      const { name, uid } = metadata;
      const { epoch, operation, origin } = status;
      const directory = directories.get(name);
      if (origin?.kind === 'staged' && status.node === node && directory?.epoch !== epoch) {
        if (directory !== undefined) setAside.push(directory);
        directories.set(name, { name, uid, epoch });
      }
      if (operation === undefined || (operation.kind === 'move' ? status.node : operation.to) !== node)
        continue;
      const { id, step, kind, to } = operation;
      const generation = { epoch, number: 1, time: new Date(world.lab.time).toISOString() };
      if (kind !== 'move') results.push({ uid, id, step, ...(operation.conversion && { generation }) });
      else if (directory?.epoch !== epoch || this.#faultsOf(node).some((one) => one.uid === uid))
        results.push({ uid, id, step, error: 'it cannot be read' });
      else {
        const { copies } = world.disk(to);
        if (copies.get(name)?.generation.epoch !== epoch) copies.set(name, { name, uid, generation });
        results.push({ uid, id, step, generation: present(copies.get(name), 'it was just set').generation });
      }
    }
    const faults = this.#faultsOf(node);
    const isGone = this.#faults.get(node)?.kind === 'missing';
    const isThere = ({ name, epoch }: VolumeState['missing'][number]): boolean =>
      directories.get(name)?.epoch === epoch;
    return {
      ...state,
      directories: isGone ? [] : [...directories.values()],
      copies: isGone ? [] : state.copies,
      missing: [...state.missing.filter((one) => !isThere(one)), ...faults],
      faults,
      results,
    };
  }
}
