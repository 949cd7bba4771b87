// A simulated node with synchronous volumes: their devices, a program that syncs each row, and reports and orders that may be late.

import { present } from '../../../../src/lib/assert.ts';
import type { VolumeClaim } from '../../../../src/model/services/volume-schema.ts';
import type { AgentDown, Assigned } from '../../../../src/protocol/agent/agent.ts';
import { drawFrom } from '../../faults.ts';
import type { AgentVolumes } from '../agent.ts';
import type { Program } from '../box.ts';
import { NodeVolumes, type NodeVolumesOptions } from '../volumes/node-volumes.ts';
import { SimDevice } from './device.ts';
import type { SyncLedger } from './ledger.ts';

/** Each write flushes the mirror, so only a pause shows that a resync has not. */
const pauseMs = { from: 500, to: 4_000 };

interface SyncNodeOptions extends NodeVolumesOptions {
  readonly writes: SyncLedger;
}

export class SyncNode extends NodeVolumes {
  readonly facts = { arch: 'x64', gpus: [], disks: [], runtimes: [], sync: {} };
  /** By uid. */
  readonly devices = new Map<string, SimDevice>();
  /** Messages about volumes keep their order, and end with their session. */
  readonly lagMs = { reports: 0, orders: 0 };
  #queues: Record<'reports' | 'orders', { sentMs: number; deliver: () => void }[]> = {
    reports: [],
    orders: [],
  };
  readonly #options: SyncNodeOptions;
  #hasAgent = false;

  constructor(options: SyncNodeOptions) {
    super({ ...options, devices: () => [...this.devices.values()].flatMap((one) => one.report() ?? []) });
    this.#options = options;
  }

  override start(agent: Parameters<AgentVolumes['start']>[0]): void {
    this.#hasAgent = true;
    super.start({ ...agent, send: (message) => this.#delay('reports', () => agent.send(message)) });
  }

  override stop(): void {
    super.stop();
    this.#hasAgent = false;
    this.#queues = { reports: [], orders: [] };
    for (const device of this.devices.values()) device.onAgentEnd();
  }

  override onWelcome(): void {
    this.#queues = { reports: [], orders: [] };
    super.onWelcome();
  }

  override onMessage(message: AgentDown): void {
    if (message.type !== 'volumes.orders') return;
    this.#delay('orders', () => {
      super.onMessage(message);
      const { devices: orders = [] } = message;
      for (const order of orders.filter(({ uid }) => !this.devices.has(uid)))
        this.devices.set(order.uid, new SimDevice(order, { ...this.#options, disk: this.place.disk }));
      for (const [uid, device] of this.devices) device.onOrder(orders.find((one) => one.uid === uid));
    });
  }

  override mayStart(assigned: Assigned): boolean {
    const isReady = ({ uid, isSync }: VolumeClaim): boolean =>
      this.place.disk.directories.get(uid)?.device === (isSync && 'readable');
    return super.mayStart(assigned) && (assigned.volumes ?? []).every(isReady);
  }

  override onStart(program: Program): void {
    for (const claim of program.assigned.volumes ?? []) this.#use(program, claim);
  }

  /** `reached`: the nodes that its devices can reach. */
  tick(reached: readonly SyncNode[]): void {
    const { time, prng } = this.#options;
    for (const kind of ['reports', 'orders'] as const) {
      const queue = this.#queues[kind];
      while ((queue[0]?.sentMs ?? Infinity) + this.lagMs[kind] <= time.now) queue.shift()?.deliver();
    }
    for (const [uid, device] of this.devices) {
      device.kernel?.tick(
        time.now,
        reached.flatMap(({ devices }) => devices.get(uid)?.kernel ?? []),
      );
      if (this.#hasAgent && prng.chance(0.7)) device.advance();
      const directory = this.place.disk.directories.get(uid);
      if (directory?.device !== undefined) directory.device = device.isReadable ? 'readable' : 'unreadable';
    }
  }

  #delay(kind: 'reports' | 'orders', deliver: () => void): void {
    this.#queues[kind].push({ sentMs: this.#options.time.now, deliver });
  }

  #use(program: Program, claim: VolumeClaim): void {
    const { box, time, prng, writes, guard } = this.#options;
    const directory = present(this.place.disk.directories.get(claim.uid), 'it may start');
    const { image, kernel } = (claim.isSync && this.devices.get(claim.uid)) ?? {};
    if (image !== undefined) directory.rows.splice(0, Infinity, ...image.rows);
    guard(() => writes.started(box.name, claim, directory.rows));
    const runs = (): boolean => box.programs.get(program.assigned.assignmentId) === program;
    const write = (): void => {
      if (!runs()) return;
      const row = writes.nextRow();
      const onSynced = (): void => {
        if (!runs()) return;
        directory.rows.push(row);
        guard(() => writes.acknowledged(box.name, claim, row));
        time.after(prng.chance(0.03) ? drawFrom(prng, pauseMs) : 60, write);
      };
      if (kernel === undefined) onSynced();
      else kernel.write(row, onSynced);
    };
    write();
  }
}
